package httpapi

import (
	"cmp"
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// decodeEnvelopes makes a record of each line. The query has the key and partition for envelopes without them.
func decodeEnvelopes(body []byte, defaults omnibus.Record, w *intake.DecodeWorkspace) error {
	var decoder envelope.Decoder
	return forEachLine(body, func(line []byte) error {
		r, err := decoder.Decode(line)
		if err == nil && decoder.WasConsumedRecord() {
			r.Partition = omnibus.Partition{} // like its topic, it says where the record was read
		} else if err == nil {
			err = checkEnvelope(&r, defaults.Topic)
		}
		if err != nil {
			return fmt.Errorf("is not a valid envelope: %w", err)
		}
		r.Topic = defaults.Topic
		r.Key, r.Value, r.Partition = keep(w, r.Key), keep(w, r.Value), cmp.Or(r.Partition, defaults.Partition)
		if r.Key == nil {
			r.Key = defaults.Key
		}
		first := len(w.Headers)
		for _, h := range r.Headers {
			if err := addHeader(w, omnibus.Header{Key: h.Key, Value: keep(w, h.Value)}); err != nil {
				return err
			}
		}
		r.Headers = w.Headers[first:]
		return addRecord(w, r)
	})
}

// checkEnvelope finds the mistakes of a program that writes envelopes.
func checkEnvelope(r *omnibus.Record, topic string) error {
	if r.Topic != "" && r.Topic != topic {
		return fmt.Errorf(`"topic" is %.249q, but the path has %q: post it to its topic`, r.Topic, topic)
	}
	if err := timestamp.CheckMillis(float64(r.Timestamp.UnixMilli())); err != nil && !r.Timestamp.IsZero() {
		return fmt.Errorf(`"timestamp" is %d: %w`, r.Timestamp.UnixMilli(), err)
	}
	return nil
}

// keep copies bytes into the workspace. Null stays null, and empty stays empty.
func keep(w *intake.DecodeWorkspace, b []byte) []byte {
	if len(b) == 0 {
		return b
	}
	w.Bytes = append(w.Bytes, b...)
	return w.Bytes[len(w.Bytes)-len(b):]
}
