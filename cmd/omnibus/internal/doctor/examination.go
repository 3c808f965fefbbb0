package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// examination holds the task and the results so far. Only one goroutine uses it.
type examination struct {
	// These fields are immutable.
	values  map[string]string // the producer's settings, by their Java names
	notes   []omnibus.Note
	network *broker.Config
	client  broker.Principal // this client's principal on the brokers
	config  omnibus.Config
	topic   string // empty for none
	group   string // empty for none
	timeout time.Duration

	// These fields are set by the groups bootstrap and brokers.
	old       bool                    // a broker is older than Kafka 3.7
	conns     map[string]*broker.Conn // working connections, by address
	answering []string                // the addresses that answered, in this order
	roundTrip time.Duration           // the longest time until an answer; 0 if there was none
	fastest   time.Duration           // the shortest such time

	// cluster is set by the group cluster. It is nil until a broker has sent the metadata.
	cluster *kmsg.MetadataResponse
	// brokerSettings is set by the group brokers. It has the settings of one broker, if this client may read them.
	brokerSettings map[string]string
	// These fields are set by the group topic. found is nil if the topic does not exist, and topicSettings is nil if this
	// client may not read the settings.
	found         *kmsg.MetadataResponseTopic
	topicSettings map[string]string
}

func newExamination(config omnibus.Config, o *Options) (*examination, error) {
	values := admin.Effective(config)
	encryption, mechanism, err := config.Security()
	if err != nil {
		return nil, err
	}
	e := &examination{
		values: values, notes: config.Notes(), config: config, topic: o.Topic, group: o.Group, timeout: o.Timeout,
		network: &broker.Config{
			ClientID: values["client.id"], SoftwareVersion: omnibus.Version, Dial: config.Dial,
			ConnectTimeout: o.Timeout, ConnectTimeoutMax: o.Timeout, RequestTimeout: o.Timeout,
			Logger: slog.New(slog.DiscardHandler), SASL: mechanism, CommonNames: true,
		},
		client: broker.PrincipalOf(mechanism, nil), conns: make(map[string]*broker.Conn),
	}
	if encryption != nil {
		e.network.TLS = func() *tls.Config { return encryption }
		e.client = broker.PrincipalOf(mechanism, encryption.Certificates)
	}
	return e, nil
}

// groups returns the groups of the examination in their order.
func (e *examination) groups() []func(context.Context) []Finding {
	return []func(context.Context) []Finding{
		e.examineSettings,
		e.examineBootstrap,
		e.examineCluster,
		e.examineBrokers,
		e.examineTopic,
		e.examineSizes,
		e.examineSocketBuffer,
		e.examineTimeouts,
		e.examineIdempotence,
		e.examineExactlyOnce,
		e.examineTransactions,
	}
}

// close closes the connections.
func (e *examination) close() {
	for _, conn := range e.conns {
		conn.Close(nil)
	}
}

// bootstrap returns the bootstrap addresses.
func (e *examination) bootstrap() []string { return strings.Split(e.values["bootstrap.servers"], ",") }

// number returns a numeric setting. ok is false if the setting is unknown.
func number(settings map[string]string, name string) (n int64, ok bool) {
	n, err := strconv.ParseInt(settings[name], 10, 64)
	return n, err == nil
}

// millis is like number, for a time in milliseconds.
func millis(settings map[string]string, name string) (d time.Duration, ok bool) {
	n, ok := number(settings, name)
	return time.Duration(n) * time.Millisecond, ok
}

// connect returns a connection to the address, and opens it if necessary. Later groups use the same connection.
func (e *examination) connect(ctx context.Context, address string) (*broker.Conn, error) {
	if conn := e.conns[address]; conn != nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	conn, err := broker.Connect(ctx, e.network, address)
	if err != nil {
		return nil, err
	}
	conn.Start(nil)
	e.conns[address] = conn
	if !slices.Contains(e.answering, address) {
		e.answering = append(e.answering, address)
	}
	return conn, nil
}

// drop closes the connection to the address, if there is one.
func (e *examination) drop(address string) {
	if conn := e.conns[address]; conn != nil {
		conn.Close(nil)
		delete(e.conns, address)
	}
}

// ask sends a request and measures the time until the answer. The error is a connection error or a timeout.
func (e *examination) ask(ctx context.Context, conn *broker.Conn, request kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	began := time.Now()
	response, err := conn.Do(ctx, request)
	if err == nil {
		took := time.Since(began)
		e.roundTrip, e.fastest = max(e.roundTrip, took), min(cmp.Or(e.fastest, took), took)
	}
	return response, err
}

// inquire sends a request that a producer does not need. Some brokers close the connection when they do not know a request,
// or not in the version that they advertised. So inquire retries with lower versions, each over a new connection. In the
// end there is an open connection again.
func (e *examination) inquire(ctx context.Context, address string, request kmsg.Request) (kmsg.Response, error) {
	for highest := request.MaxVersion(); ; highest = min(highest, request.GetVersion()) - 1 {
		conn, err := e.connect(ctx, address)
		if err != nil || highest < 0 {
			return nil, cmp.Or(err, io.EOF)
		}
		response, err := e.ask(ctx, conn, broker.AtMost(request, highest))
		if !closed(err) {
			return response, err
		}
		e.drop(address)
	}
}

// anyAddress returns an address with an open connection, or "" if there is none.
func (e *examination) anyAddress() string {
	for _, address := range e.answering {
		if e.conns[address] != nil {
			return address
		}
	}
	return ""
}
