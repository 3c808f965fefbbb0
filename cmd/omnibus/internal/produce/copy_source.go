package produce

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/registry"
)

// A record's tag is its partition and its offset in the source.
const (
	tagOffsetBits     = 48
	tagPartitionCount = 1 << (64 - tagOffsetBits)
)

func tagOf(partition int32, offset int64) uint64 {
	return uint64(partition)<<tagOffsetBits | uint64(offset)
}

// fetchMemory is what the responses of the source take, with the garbage that they leave.
const fetchMemory = 40 << 20

// topicSource reads the committed records of a topic: `omnibus copy`.
type topicSource struct {
	run                    *run
	flags                  *copyOptions
	sourceName, targetName string

	positions positionStore
	// waitsForClusters makes requests wait for the end of any outage.
	waitsForClusters bool
	// createsTarget is false if a missing target is only reported.
	createsTarget bool

	origin     *connect.Target // nil if the source is on the target's cluster
	from, to   *fetch.Topic
	sourceMeta fetch.Metadata
	targetMeta fetch.Metadata // without partitions while it is missing
	// state has the position of the first record that was neither accepted nor skipped, for each partition.
	state *fetch.State
	spans []fetch.Span
	// continues is set if an earlier run has begun the copy.
	continues bool

	sizes       sizeCheck
	record      omnibus.Record
	headers     []omnibus.Header // of the records of the current pieces
	count       uint64
	done, total atomic.Int64 // offsets; total is -1 without an end
	result      CopySummary
	created     bool
}

// positionStore keeps the state of a copy from one run to the next.
type positionStore interface {
	// restore returns the state of the last run, or nil. It is called once, before the sink is opened. The error carries the exit code.
	restore(ctx context.Context) (*fetch.State, error)
	// track gives the store the state that it saves.
	track(state *fetch.State) error
	// store saves the state with the records that were sent since its last call. Until then the sink may refer to their memory.
	// It reports whether to continue.
	store(ctx context.Context) bool
	// save saves a state that has changed without any record.
	save(ctx context.Context) error
	// abandon undoes restore for a run that does not begin.
	abandon()
}

// noPositions is the store of a copy without --resume.
type noPositions struct{}

func (noPositions) restore(context.Context) (*fetch.State, error) { return nil, nil }
func (noPositions) track(*fetch.State) error                      { return nil }
func (noPositions) store(context.Context) bool                    { return true }
func (noPositions) save(context.Context) error                    { return nil }
func (noPositions) abandon()                                      {}

func newTopicSource(r *run) *topicSource {
	r.sourceMemory = fetchMemory
	return &topicSource{run: r, flags: r.Copy, sourceName: r.Copy.Topic, targetName: r.Topic, positions: noPositions{}, createsTarget: true}
}

func (t *topicSource) read(ctx context.Context) {
	reader := t.from.Read(t.sourceMeta, fetch.ReadOptions{
		Spans: t.spans, Follow: t.run.Follow, OnLoss: t.reportLoss, OnTruncation: t.resolveTruncation, OnOpenTransaction: t.reportOpenTransaction,
	})
	defer reader.Close()

	for {
		pieces, err := reader.Next(ctx)
		if errors.Is(err, io.EOF) || ctx.Err() != nil {
			return
		}
		if errors.Is(err, fetch.ErrReplaced) {
			err = t.explainDoubt(err, replacedSourceRemedy)
		}
		if err != nil {
			t.fail(t.sourceError(err))
			return
		}

		more := t.sendPieces(ctx, pieces)
		if stored := t.positions.store(ctx); !more || !stored {
			return
		}
	}
}

// fail makes the run a failure, and prints why.
func (t *topicSource) fail(err error) {
	t.run.tally.fatal = true
	t.run.errors.printLine("gave up: " + err.Error())
}

// sendPieces sends the records of some pieces, and reports whether to continue.
func (t *topicSource) sendPieces(ctx context.Context, pieces []fetch.Piece) bool {
	t.headers = t.headers[:0]
	for _, piece := range pieces {
		if err := t.addPartitions(ctx, int(piece.Partition)+1); err != nil {
			if ctx.Err() == nil {
				t.fail(err)
			}
			return false
		}

		position := &t.state.Positions[piece.Partition]
		from := position.Offset
		for _, fetched := range piece.Records {
			*position = fetch.Position{Offset: fetched.Offset, Epoch: fetched.LeaderEpoch}
			if t.run.stop.Load() || !t.sendRecord(ctx, fetched) {
				return false
			}
		}
		*position = piece.Next
		t.done.Add(position.Offset - from)
	}
	return true
}

// largeRecordRemedy has two parts, because a topic's limit counts compressed bytes, and the producer's does not.
const largeRecordRemedy = "raise the limit with -X max.request.size=BYTES; if the source has the record compressed, add --compression zstd as well"

// sendRecord sends one record, and reports whether to continue.
func (t *topicSource) sendRecord(ctx context.Context, fetched *kgo.Record) bool {
	record := t.convert(fetched)
	if t.flags.translator != nil {
		if err := t.translate(ctx, record); err != nil {
			return t.handleTranslationError(ctx, record, err)
		}
	}
	t.count++
	if err := t.sizes.check(record); err != nil {
		return t.run.skipInvalid(record, fmt.Errorf("%w: %s", err, largeRecordRemedy))
	}
	return t.run.sink.send(ctx, record)
}

// convert returns the record for the target. It is valid until the next call, and its slices as long as the piece.
func (t *topicSource) convert(fetched *kgo.Record) *omnibus.Record {
	record := &t.record
	*record = omnibus.Record{Topic: t.targetName, Key: fetched.Key, Value: fetched.Value, Tag: tagOf(fetched.Partition, fetched.Offset)}
	if t.state.KeepsPartitions {
		record.Partition = omnibus.At(fetched.Partition)
	}
	if hasTimestamp := fetched.Timestamp.Unix() >= 0; hasTimestamp && !t.flags.RenewTimestamps {
		record.Timestamp = fetched.Timestamp
	}

	if len(fetched.Headers) > 0 {
		first := len(t.headers)
		for _, header := range fetched.Headers {
			t.headers = append(t.headers, omnibus.Header(header))
		}
		record.Headers = slices.Clip(t.headers[first:])
	}
	return record
}

// translate replaces the schema ids of a record. A service waits for a registry that does not respond.
func (t *topicSource) translate(ctx context.Context, record *omnibus.Record) error {
	for attempt := 0; ; attempt++ {
		err := t.flags.translator.Translate(ctx, record)
		if !t.run.Follow || !errors.Is(err, registry.ErrUnreachable) || ctx.Err() != nil {
			return err
		}
		if attempt == 0 {
			t.run.errors.printLine("reading is paused: " + err.Error())
		}
	}
}

// handleTranslationError reports whether to continue after a record whose ids cannot be translated.
func (t *topicSource) handleTranslationError(ctx context.Context, record *omnibus.Record, err error) bool {
	switch {
	case ctx.Err() != nil:
	case errors.Is(err, translate.ErrBadRecord):
		t.count++
		return t.run.handleBadInput(t.run.newDeadLetter(record, err.Error(), classBadInput), fmt.Errorf("%s: %w", t.LocationOf(record.Tag), err))
	default:
		t.run.failAt(record.Tag, err.Error())
	}
	return false
}

func (t *topicSource) reportLoss(loss fetch.Loss) {
	t.result.Lost += loss.ToOffset - loss.FromOffset + 1
	t.result.Losses = append(t.result.Losses, loss)
	t.run.service.OnDataLost(omnibus.DataLoss{Topic: t.sourceName, Partition: loss.Partition, FromOffset: loss.FromOffset, ToOffset: loss.ToOffset})
	t.run.errors.print(fmt.Errorf("source %s, partition %d: the offsets %d to %d were deleted before they were read, so their records are lost",
		t.sourceName, loss.Partition, loss.FromOffset, loss.ToOffset))
}

func (t *topicSource) reportOpenTransaction(partition int32, offset int64) {
	t.run.errors.printLine(fmt.Sprintf("source %s, partition %d: waiting for the end of the transaction that began at offset %d; "+
		"`omnibus transactions list --open` shows its owner", t.sourceName, partition, offset))
}

// CopySummary is the part of a summary that only a copy has.
type CopySummary struct {
	// Source is the name of the topic that was read.
	Source string `json:"source"`
	// Lost is the number of offsets that were deleted before they were read. Losses has their ranges.
	Lost   int64        `json:"lost"`
	Losses []fetch.Loss `json:"losses,omitempty"`
	// Registered has the subject of each schema that was added to the target's registry.
	Registered []string `json:"registered,omitempty"`

	stoppedAtBadInput bool
}

func (t *topicSource) finish(s *Summary) error {
	t.result.Source = t.sourceName
	if t.flags.translator != nil {
		t.result.Registered = t.flags.translator.Registered()
	}
	s.CopySummary = &t.result
	s.journal.isPartial = !s.Complete
	s.status.badInput = s.status.badInput || t.result.Lost > 0
	if t.created {
		s.Created = []string{t.targetName}
	}

	// The usual advice after a stop is to correct a line, which a topic does not allow.
	t.result.stoppedAtBadInput = s.status.stopped
	s.status.stopped = false
	return nil
}

func (t *topicSource) close() {
	for _, topic := range []*fetch.Topic{t.from, t.to} {
		if topic != nil {
			topic.Close()
		}
	}
	if t.origin == nil {
		return
	}
	if err := t.origin.Close(); err != nil {
		t.run.errors.printLine(err.Error())
	}
}

// Count implements inputState, like the methods that follow.
func (t *topicSource) Count() uint64 { return t.count }

func (t *topicSource) LocationOf(tag uint64) input.RecordLocation {
	return input.LocationInTopic(t.sourceName, int32(tag>>tagOffsetBits), tag&(1<<tagOffsetBits-1))
}

func (t *topicSource) Progress() (done, total int64) { return t.done.Load(), t.total.Load() }
func (*topicSource) Warnings() []input.Warning       { return nil }
func (*topicSource) IsTerminal() bool                { return false }
