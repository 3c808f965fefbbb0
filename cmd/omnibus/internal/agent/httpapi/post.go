package httpapi

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

const (
	// idempotencyKeyTTL is how long an Idempotency-Key is remembered.
	idempotencyKeyTTL = 24 * time.Hour
	// hashBytes is the part of a SHA-256 that a note has.
	hashBytes = 16
)

var (
	timedOut = intake.Reason{Status: http.StatusRequestTimeout, Kafka: kerr.RequestTimedOut}
	noLength = intake.Reason{Status: http.StatusLengthRequired, Kafka: kerr.CorruptMessage}
)

// request is a POST without its body.
type request struct {
	defaults       omnibus.Record // the topic, and key and partition from the path and the query
	format         bodyFormat
	codec          recordbatch.Codec
	idempotencyKey string
	trace          []omnibus.Header
	event          []omnibus.Header // the attributes of a CloudEvent
	encoding       intake.Encoding
	async          bool // Strimzi's parameter for a response without a body
}

// handlePost stores the records of a request and responds, or returns the rejection.
func handlePost(w http.ResponseWriter, r *http.Request, store *intake.Store) error {
	if err := store.Topics.CheckAllowed(r.PathValue("topic")); err != nil {
		return err
	}
	q, err := parseRequest(r)
	if err != nil {
		return err
	}
	q.encoding = store.Schemas.NewEncoding(q.defaults.Topic, q.format.contentForm())
	q.encoding.Type = q.format.schemaType()
	receipt, records, err := q.storeRecords(r.Body, store)
	if err != nil {
		return err
	}
	if q.idempotencyKey == "" {
		store.WarnAtLeastOnce(r.UserAgent(), "send the header Idempotency-Key")
	}
	if err := receipt.WaitDurable(); err != nil {
		store.Log.Error("closed an HTTP connection: its request may not be on disk", "client", r.UserAgent(), "error", err)
		panic(http.ErrAbortHandler) // any status would claim to know the outcome
	}
	if q.async {
		w.WriteHeader(http.StatusNoContent)
	} else {
		q.format.respond(w, records, receipt.Duplicate, &q.encoding)
	}
	return nil
}

func parseRequest(r *http.Request) (q request, err error) {
	if r.ContentLength > intake.BodyBytesMax {
		return q, intake.ErrBodyTooLarge
	}
	if r.ContentLength == 0 && r.Header.Get("Content-Length") == "" { // whatever follows the header is not its body
		return q, noLength.Errorf("the request has no Content-Length: send it, with 0 for an empty value, or use chunks with HTTP/1.1")
	}
	switch encoding := strings.ToLower(strings.Join(r.Header["Content-Encoding"], ",")); encoding {
	case "", "identity":
	case "gzip":
		q.codec = recordbatch.Gzip
	default:
		return q, intake.Unsupported.Errorf("Content-Encoding is %q, want gzip or none", encoding)
	}
	switch keys := r.Header["Idempotency-Key"]; {
	case len(keys) > 1 || len(keys) == 1 && (keys[0] == "" || keys[0] == `""`):
		return q, intake.Malformed.Errorf("Idempotency-Key is %q, want one value that is not empty", keys)
	case len(keys) == 1:
		q.idempotencyKey = keys[0]
	}
	if q.format, err = formatForContentType(r.Header.Get("Content-Type")); err != nil {
		return q, err
	}
	q.defaults.Topic, q.trace = r.PathValue("topic"), traceHeaders(r.Header)
	if err := q.parseCloudEvent(r.Header); err != nil {
		return q, err
	}
	return q, q.parseParameters(r)
}

// parseCloudEvent reads the attributes of an event. Envelopes and REST Proxy's records are not the data of one.
func (q *request) parseCloudEvent(header http.Header) (err error) {
	if q.format == formatEnvelope || q.format.isREST() {
		return nil
	}

	q.event, err = cloudEventHeaders(header)
	if q.event != nil && q.format == formatNDJSON { // an event is one record
		q.format = formatRaw
	}
	return err
}

// parseParameters reads the query, and the partition of the path.
func (q *request) parseParameters(r *http.Request) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return intake.Malformed.Errorf("the query cannot be read: %v", err)
	}
	if partition := r.PathValue("partition"); partition != "" {
		query.Add("partition", partition)
	}
	for name, values := range query {
		switch {
		case len(values) > 1:
			return intake.Malformed.Errorf("the request has the parameter %q more than once", name)
		case name == "key":
			q.defaults.Key = []byte(values[0])
		case name == "partition":
			if q.defaults.Partition, err = parsePartition(values[0]); err != nil {
				return err
			}
		case name == "async" && (values[0] == "true" || values[0] == "false"):
			q.async = values[0] == "true"
		default:
			return intake.Malformed.Errorf("the query has %q, want only key, partition and async=true; "+
				"for headers and timestamps, send Content-Type: %s", name, typeEnvelope)
		}
	}
	return nil
}

func parsePartition(text string) (omnibus.Partition, error) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return omnibus.Partition{}, intake.Malformed.Errorf("partition is %.40q, want a number from 0", text)
	}
	return omnibus.At(int32(n)), nil
}

// storeRecords reads the body and adds its records to the journal. It returns their number.
func (q *request) storeRecords(from io.Reader, store *intake.Store) (receipt intake.Receipt, records int, err error) {
	body, err := store.ReadBody(from)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = timedOut.Errorf("the request did not arrive within %v", intake.TransferTimeout)
	}
	if err != nil {
		return receipt, 0, err
	}
	defer body.Release()
	topic := store.Topics.Topic(q.defaults.Topic) // it may wait, so before a workspace is taken
	err = q.encoding.Try(func() (err error) {
		receipt, records, err = q.storeBody(body.Bytes, topic, store)
		return err
	})
	return receipt, records, err
}

func (q *request) storeBody(body []byte, topic *intake.Topic, store *intake.Store) (receipt intake.Receipt, records int, err error) {
	workspace, err := store.AcquireWorkspace()
	if err != nil {
		return receipt, 0, err
	}
	defer workspace.Release()
	plain, err := q.decode(body, workspace)
	if err != nil {
		return receipt, 0, err
	}
	receipt, err = store.Put(topic, workspace, &q.encoding, q.dedupKey(plain))
	return receipt, len(workspace.Records), err
}

// decode adds the records of a body to the workspace, and returns the body without its compression.
func (q *request) decode(body []byte, w *intake.DecodeWorkspace) (plain []byte, err error) {
	defer w.RecoverDecoder(&err)
	if plain, err = w.Decompress(q.codec, body); err != nil {
		return nil, err
	}
	defaults := q.defaults
	defaults.Headers = q.event
	if q.encoding.Value.HasSchema() {
		defaults.Headers = withBinaryContentType(q.event)
	}
	if err := q.format.decode(plain, defaults, w, &q.encoding); err != nil {
		return nil, err
	}
	if len(w.Records) == 0 {
		return nil, intake.Malformed.Errorf("the body has no records")
	}
	addTrace(w, q.trace)
	return plain, nil
}

// dedupKey returns the identity of the request. Its note has a hash of all that determines the records, except for the trace context:
// a retry has a new span.
func (q *request) dedupKey(body []byte) intake.DedupKey {
	if q.idempotencyKey == "" {
		return intake.DedupKey{}
	}
	name := sha256.Sum256([]byte(q.defaults.Topic + " " + q.idempotencyKey))
	content := sha256.New()
	partition, explicit := q.defaults.Partition.Explicit()
	fmt.Fprintf(content, "%s %t %d %t %x\n", q.format, explicit, partition, q.defaults.Key != nil, q.defaults.Key)
	content.Write(body)
	withoutEvent := content.Sum(nil)[:hashBytes] // notes of releases that dropped the attributes have this
	value := withoutEvent
	if q.event != nil {
		fmt.Fprintf(content, "\n%q", q.event)
		value = content.Sum(nil)[:hashBytes]
	}
	return intake.DedupKey{Name: string(name[:hashBytes]), TTL: idempotencyKeyTTL, Next: func(previous []byte) ([]byte, error) {
		switch {
		case previous == nil:
			return value, nil
		case bytes.Equal(previous, value), bytes.Equal(previous, withoutEvent):
			return nil, nil
		}
		return nil, intake.Invalid.Errorf("Idempotency-Key %.100q was used for other records: give each request its own", q.idempotencyKey)
	}}
}
