package doctor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// examineBootstrap checks each bootstrap address. One working address is enough for a producer. If there is one, the
// failures of the others become warnings.
func (e *examination) examineBootstrap(ctx context.Context) []Finding {
	var findings []Finding
	for _, address := range e.bootstrap() {
		findings = append(findings, e.reach(ctx, address)...)
	}
	if len(e.conns) > 0 {
		for i := range findings {
			if findings[i].Status == Fail {
				findings[i].Status = Warn
			}
		}
	}
	return findings
}

// reach opens a connection step by step, until a step fails. The last finding shows whether it succeeded. If it did, the
// connection is in conns.
func (e *examination) reach(ctx context.Context, address string) []Finding {
	if e.conns[address] != nil {
		return []Finding{pass("api", address, "was reached before")}
	}
	var findings []Finding
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return []Finding{fault{err.Error(), "write it as host:port"}.fails("dns", address)}
	}
	addresses := []string{host}
	if net.ParseIP(host) == nil {
		finding, found := e.resolve(ctx, host)
		if findings = append(findings, finding); finding.Status == Fail {
			return findings
		}
		addresses = found
	}
	finding := e.dial(ctx, address, addresses, port)
	if findings = append(findings, finding); finding.Status == Fail {
		return findings
	}
	if e.network.TLS != nil {
		found := e.examineTLS(ctx, address)
		if findings = append(findings, found...); found[len(found)-1].Status == Fail {
			return findings
		}
	}
	return append(findings, e.shakeHands(ctx, address)...)
}

// resolve looks up the host name.
func (e *examination) resolve(ctx context.Context, host string) (finding Finding, addresses []string) {
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(ctx, host)
	if err == nil {
		return pass("dns", host, "%s", strings.Join(addresses, ", ")), addresses
	}
	what := fault{err.Error(), "check the name server of this machine (resolv.conf), or give an IP address"}
	dns, known := errors.AsType[*net.DNSError](err)
	switch {
	case known && dns.IsNotFound:
		what = fault{"no such host", "check the spelling; a name from inside Docker or Kubernetes is not known outside"}
	case known && dns.IsTimeout, ctx.Err() != nil:
		what.text = fmt.Sprintf("the name server gave no answer within %s", cli.Duration(e.timeout))
	}
	return what.fails("dns", host), nil
}

// dial tries each IP address of the name. One that accepts is enough for a producer.
func (e *examination) dial(ctx context.Context, subject string, addresses []string, port string) Finding {
	var accepted, refused []string
	var last error
	began := time.Now()
	for _, address := range addresses {
		dialer := net.Dialer{Timeout: e.timeout}
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, port))
		if err != nil {
			refused = append(refused, address)
			last = err
			continue
		}
		conn.Close()
		accepted = append(accepted, address)
	}
	switch {
	case len(accepted) == 0:
		return e.dialFault(last, port).fails("tcp", subject)
	case len(refused) > 0:
		return pass("tcp", subject, "%s accepts connections; %s does not, and is passed over", strings.Join(accepted, ", "), strings.Join(refused, ", "))
	}
	return pass("tcp", subject, "accepts connections, after %s", cli.Duration(time.Since(began)))
}

// otherPorts has ports that are often mistaken for a broker's port, and the services that use them.
var otherPorts = map[string]string{
	"2181": "ZooKeeper", "8081": "a schema registry", "8082": "a REST proxy", "8083": "Kafka Connect", "80": "web servers", "443": "web servers",
}

// dialFault returns the reason why a connection to the port failed.
func (e *examination) dialFault(err error, port string) fault {
	hint := ""
	if whose, known := otherPorts[port]; known {
		hint = fmt.Sprintf("; %s is the usual port of %s", port, whose)
	}
	timeout, isNet := errors.AsType[net.Error](err)
	switch {
	case syserr.Refused(err):
		return fault{"nothing listens there (connection refused)",
			"start the broker, or look up its port: listeners= in its server.properties, 9092 unless somebody chose another" + hint}
	case syserr.Unreachable(err):
		return fault{"no way leads there: " + plainCause(err), "check the address, and the network or VPN that leads to it"}
	case isNet && timeout.Timeout():
		return fault{fmt.Sprintf("no answer within %s", cli.Duration(e.timeout)), "check the address; a firewall on the way may drop what is sent to it" + hint}
	}
	return fault{plainCause(err), "check host and port" + hint}
}

// plainCause returns the text of a network error without the addresses, which the finding already has.
func plainCause(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Err != nil {
		return op.Err.Error()
	}
	return err.Error()
}

// shakeHands opens the connection as a producer does, including the login if one is configured. It also determines the
// broker's version.
func (e *examination) shakeHands(ctx context.Context, address string) []Finding {
	if _, err := e.connect(ctx, address); err != nil {
		if finding, told := e.notLetIn(address, err); told {
			return []Finding{finding}
		}
		return []Finding{e.handshakeFault(ctx, address, err).fails("api", address)}
	}
	findings := []Finding{pass("api", address, "speaks Kafka's protocol%s", e.version(ctx, address))}
	if e.network.SASL == nil {
		return findings
	}
	return append(findings, pass("sasl", address, "%s is enabled, and the login%s works", e.network.SASL.Name(), e.asWhom()))
}

// version returns a text with the broker's probable Kafka version, guessed from the supported requests. Brokers do not send
// their version. The text is empty if no version fits, as for brokers that are not Apache Kafka.
func (e *examination) version(ctx context.Context, address string) string {
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "omnibus", "doctor" // brokers refuse a request without them
	response, err := e.inquire(ctx, address, request)
	if err != nil {
		return ""
	}
	versions := kversion.FromApiVersionsResponse(response.(*kmsg.ApiVersionsResponse))
	newest, _ := versions.LookupMaxKeyVersion(kmsg.Produce.Int16())
	e.old = e.old || newest < 10 // KIP-951 came with Kafka 3.7
	guess := versions.VersionGuess()
	if !strings.HasPrefix(strings.TrimPrefix(guess, "at least "), "v") { // other guesses: not Apache Kafka
		return ""
	}
	return ", as Kafka " + strings.ReplaceAll(guess, "v", "") + " does"
}

const (
	fixPort = "name the port of the broker's Kafka listener: listeners= in its server.properties, 9092 unless somebody chose another"
	fixTLS  = "set security.protocol=SSL (SASL_SSL if the listener asks for a login too), or name the port of a PLAINTEXT listener"
)

// handshakeFault returns the reason why the handshake failed on a port that accepts connections.
func (e *examination) handshakeFault(ctx context.Context, address string, err error) fault {
	failure, ok := errors.AsType[*broker.ConnectError](err)
	if !ok {
		return fault{err.Error(), fixPort}
	}
	text := failure.Err.Error()
	switch {
	case failure.Phase == broker.PhaseTLS:
		return fault{text, fixTLS}
	case errors.Is(err, broker.ErrUnsupported):
		return fault{text, "connect to a broker of Kafka 2.1 or newer: not to a KRaft controller, nor through a proxy that speaks an older protocol"}
	case errors.Is(err, broker.ErrProtocol):
		return fault{text, fixPort}
	}
	if spoken := e.probeTLS(ctx, address); spoken != "" {
		return fault{"the port speaks TLS (" + spoken + "), and was spoken to without", fixTLS}
	}
	switch {
	case timedOut(err):
		return fault{fmt.Sprintf("it takes connections, and gives no answer within %s", cli.Duration(e.timeout)),
			fixPort + "; if that is the port, the broker hangs or is starting: look at its log and load"}
	case closed(err):
		return fault{"it takes connections, and closes them at the first request",
			fixPort + "; if that is the port, look at the broker's log, and at max.connections.per.ip"}
	}
	return fault{text, fixPort + "; if that is the port, look at the broker's log"}
}

// timedOut reports whether err is a timeout of any kind.
func timedOut(err error) bool {
	timeout, isNet := errors.AsType[net.Error](err)
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, broker.ErrRequestTimeout) || isNet && timeout.Timeout()
}

// closed reports whether err means that the other side closed the connection.
func closed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || syserr.Reset(err)
}
