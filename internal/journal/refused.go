package journal

import "slices"

// RefusedDir is the folder within a log's folder for rejected records. It is a log as well.
const RefusedDir = "refused"

// reasonHeader is the last header of a record in RefusedDir. Its value is the reason.
const reasonHeader = "omnibus.error"

// WithReason returns the record as RefusedDir stores it.
func (r Record) WithReason(reason string) *Record {
	r.Headers = append(slices.Clip(r.Headers), Header{Key: reasonHeader, Value: []byte(reason)})
	return &r
}

// Reason returns why a record of RefusedDir was rejected, or "", and the record's own headers.
func (r *Record) Reason() (reason string, headers []Header) {
	if last := len(r.Headers) - 1; last >= 0 && r.Headers[last].Key == reasonHeader {
		return string(r.Headers[last].Value), r.Headers[:last]
	}
	return "", r.Headers
}
