package recordbatch

// Begin sets up a zero Result for a single record that is in no batch yet.
func (r *Result) Begin(topic string, queue Queue, timestamp int64, labels Labels) {
	r.Origin, r.BaseTimestamp = Origin{Topic: topic, Partition: -1, Queue: queue}, timestamp
	if labels.Tag != 0 {
		r.tags = []uint64{labels.Tag}
	}
	if labels.Opaque != nil {
		r.extras = &extras{opaques: []any{labels.Opaque}}
	}
}

// End sets the record's outcome and its partition. It must be called once.
func (r *Result) End(partition int32, o Outcome) {
	r.Partition = partition
	r.fill(Span{Count: 1, Outcome: o})
}
