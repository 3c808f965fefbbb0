package follow

// The settings that a bookmark keeps, so that a line becomes the same record in each run.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	decoding "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// These are options that may change between runs.
const (
	// PartitionerClass and CRLFEndsLines keep the values with which the input was begun.
	PartitionerClass = "partitioner.class"
	CRLFEndsLines    = "crlf_ends_lines"
	// RawKeepsBytes does too. A job with --format raw that began without it decompresses its files.
	RawKeepsBytes = "raw_keeps_bytes"
	// RequestSize keeps its value while records have unknown outcomes, because lines that are too long get no sequences.
	RequestSize = "max.request.size"
)

// mayAdd reports whether a job that has begun without a flag may get it. Any later row or file can ask for these.
func (c *Config) mayAdd(flag string) bool {
	switch flag {
	case "--quotes":
		return c.Input.Format == "tsv"
	case "--encoding":
		return decoding.KeepsLines(c.Input.Encoding, cmp.Or(string(c.Input.Delimiter), "\n"))
	}
	return false
}

// mayAddForFirstColumn reports whether a flag is one that a row asks for if an unnamed first column has stopped counting there.
func (s *bookmarkState) mayAddForFirstColumn(c *Config, flag string) bool {
	renames := c.Input.CSVHeader && (flag == "--csv-header" || flag == "--columns")
	isAdvised := renames || flag == "--json-columns"
	return isAdvised && slices.ContainsFunc(s.Table.Rows, func(r row) bool {
		preamble := r.Progress.Preamble.Table
		return r.Stopped && preamble != nil && preamble.FirstColumn != nil && !preamble.FirstColumn.IsIndex
	})
}

// checkSameJob returns an error if the topic or the options differ from those that the job was begun with.
func (s *bookmarkState) checkSameJob(c *BookmarkConfig) error {
	if s.Topic != c.Topic {
		return fmt.Errorf("this input is being sent to topic %s, not %s", s.Topic, c.Topic)
	}
	if s.Followed && !c.Follow {
		return fmt.Errorf("%s was followed across rotations: continue with --follow", c.Files[0])
	}
	for _, name := range slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(s.Options)), maps.Keys(c.Options)))) {
		before := s.Options[name]
		now := c.Options[name]
		staysAsBegun := name == PartitionerClass || name == CRLFEndsLines || name == RawKeepsBytes
		staysForNow := name == RequestSize && !s.Settled
		isAdded := before == "" && (c.mayAdd(name) || s.mayAddForFirstColumn(&c.Config, name))

		switch {
		case before == now || staysAsBegun || staysForNow:
		case name == RequestSize, isAdded && (s.Settled || name == "--quotes"): // unsettled records are compared with the log
			s.Options[name] = now
		default:
			return fmt.Errorf("%s was %q in the earlier run, but is now %q", name, before, now)
		}
	}
	return nil
}

// Option returns the value of an option for this run.
func (b *Bookmark) Option(name string) string { return b.state.Options[name] }

// PinSetting returns the value that a setting has in this run. It is for settings that may change between runs although they affect
// the bytes of records. The earlier value stays while records have no outcome, because they are compared with the log.
func (b *Bookmark) PinSetting(name, value string) (kept string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := &b.state
	hasOpenRecords := b.begun && !s.Settled
	if before, known := s.Kept[name]; known && (before == value || hasOpenRecords) {
		return before, nil
	}
	if s.Kept == nil {
		s.Kept = make(map[string]string)
	}
	s.Kept[name] = value
	return value, b.write()
}

// BufferMemory returns the buffer.memory for this run: the one asked for, or more while records of an earlier run have no outcome. If
// this run rejected such a record, the request of the earlier run could still write it, and the records after it once more.
func (b *Bookmark) BufferMemory(asked, requestBytes int64) (int64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := &b.state
	before := s.BufferBytesMin
	if !s.Settled {
		asked = max(asked, before)
	}

	s.BufferBytesMin = min(asked, requestBytes)
	if b.begun && !s.Settled && s.BufferBytesMin > before {
		return asked, b.write() // this run may send before it saves
	}
	return asked, nil
}

// Partitioner returns the partitioning rule of the input, and the partitioner with which the input was begun. The rule is
// "" if the bookmark is from an older version.
func (b *Bookmark) Partitioner() (rule, class string) {
	return b.state.Rule, b.state.Options[PartitionerClass]
}

// ConfirmPartitioner sets the rule of a bookmark from an older version, once no record in the log is left to contradict it.
func (b *Bookmark) ConfirmPartitioner(rule string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.state.Rule = rule
}

// These are the keys of bookmarkState.Schemas.
const (
	keySchemas   = "key"
	valueSchemas = "value"
)

func keyOrValueName(key bool) string {
	if key {
		return keySchemas
	}
	return valueSchemas
}

// schemaAtPosition is a schema and the position of the first record that has it.
type schemaAtPosition struct {
	From uint64 `json:"from"`
	ID   int    `json:"id"`
}

// SchemaAt returns the id of the schema with which the key or value at a position was written, or 0 if none was saved. All
// keys have the schema of the first key, because another schema would put them in other partitions.
func (b *Bookmark) SchemaAt(key bool, position uint64) (id int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, noted := range b.state.Schemas[keyOrValueName(key)] {
		if key || noted.From <= position {
			id = noted.ID
		}
	}
	return id
}

// SaveSchema saves the schema that keys or values have from a position on. No earlier run may have sent anything after that
// position. SaveSchema returns after the schema is on the disk, because a later run must know the schema of each record
// that may be in the log.
func (b *Bookmark) SaveSchema(key bool, position uint64, id int) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	use := keyOrValueName(key)
	noted := b.state.Schemas[use]
	if key && len(noted) > 0 {
		if noted[0].ID != id {
			return fmt.Errorf("--key-schema: keys had schema %d in the earlier run and now have %d, so they would go to other partitions; %s",
				noted[0].ID, id, ResendAdvice(b.State))
		}
		return nil
	}
	if len(noted) > 0 && noted[len(noted)-1].ID == id && noted[len(noted)-1].From <= position {
		return nil
	}
	noted = slices.DeleteFunc(slices.Clone(noted), func(s schemaAtPosition) bool { return s.From >= position })
	noted = append(noted, schemaAtPosition{position, id})
	for len(noted) > 1 && noted[1].From <= b.firstNeededPosition() {
		noted = noted[1:]
	}
	if b.state.Schemas == nil {
		b.state.Schemas = make(map[string][]schemaAtPosition)
	}
	b.state.Schemas[use] = noted
	return b.write()
}

// firstNeededPosition returns the position before which nothing is read again.
func (b *Bookmark) firstNeededPosition() uint64 {
	var oldest uint64
	for _, mark := range b.state.Marks {
		if oldest == 0 || mark.From < oldest {
			oldest = mark.From
		}
	}
	return oldest
}
