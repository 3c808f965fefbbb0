package broker

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// acks0RejectWindow is how long after a request the broker's closing of the connection may still be a response to it. A connection that
// is closed for being idle has been idle for longer.
const acks0RejectWindow = 5 * time.Second

// unconfirmedWrite is the last acks=0 request that was written, unless the broker is known to have accepted it. A broker that rejects such
// a request closes the connection, because there is no response that could carry the error (KafkaApis.handleProduceRequest).
type unconfirmedWrite struct {
	seq uint64
	at  time.Time // zero if there is none
}

// confirmUpTo handles the response to the call seq. Brokers process the requests of a connection in order, so all requests before
// it were accepted.
func (u *unconfirmedWrite) confirmUpTo(seq uint64) {
	if u.seq < seq {
		*u = unconfirmedWrite{}
	}
}

// isRecent reports whether the end of the connection may mean that the broker rejected the request.
func (u *unconfirmedWrite) isRecent(now time.Time) bool {
	return !u.at.IsZero() && now.Sub(u.at) < acks0RejectWindow
}

// lacksReceipt reports whether an unanswered call has records with acks=0 that count as sent without the response that it asked for.
func (c *call) lacksReceipt() bool {
	return c.produce != nil && c.produce.OneWay && c.expectsResponse && c.maybeSent
}

// ConfirmAcks0 waits until the outcome of the last acks=0 requests is known, or until ctx ends. It sends a request after them, and the
// broker either responds to it or has closed the connection.
func (c *Conn) ConfirmAcks0(ctx context.Context) {
	c.mu.Lock()
	open := c.mu.unconfirmed.isRecent(time.Now())
	c.mu.Unlock()
	if open {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics = []kmsg.MetadataRequestTopic{} // no topics; nil would request all
		_, _ = c.Do(ctx, request)
	}
}
