package resume

import "github.com/omnibus-kafka/omnibus/internal/recovery"

// Contents returns the Contents to fill in when the partition's log is read back after its mark. It returns nil if the contents
// are not to be compared.
func (m *TopicInquiry) Contents(partition int32) *recovery.Contents {
	if !m.Compare {
		return nil
	}
	if m.contents == nil {
		m.contents = make(map[int32]*recovery.Contents)
	}
	m.contents[partition] = recovery.NewContents(m.Of[partition].Next)
	return m.contents[partition]
}

// Compare makes Recover compare the records that the log has after a mark with those of the source: see
// [Cursor.Differs]. It is called before the first Recover.
func (l *Ledger) Compare() { l.compare = true }

// Differs reports whether the log has another record in the place of the partition's next one. Then the source is an older
// copy, or it was changed after records were sent.
func (c *Cursor) Differs(partition int32, position uint64, key, value []byte) bool {
	a := c.ahead(partition)
	if a.skip == 0 || a.sent == nil || position < a.from || reaches(&a.refused, position) || reaches(&a.kept, position) {
		return false
	}
	sum := a.sent[int64(len(a.sent))-a.skip]
	return sum != 0 && sum != recovery.ContentSum(key, value)
}
