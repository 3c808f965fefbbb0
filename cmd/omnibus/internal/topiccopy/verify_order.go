package topiccopy

import (
	"context"
	"fmt"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

// compareOrder compares a partition record by record. The source's first record tells where the target's deleted ones end. If it is
// one of several identical records, only their numbers can tell.
func (v *verification) compareOrder(ctx context.Context, verdict *PartitionVerdict, source, target []fetch.Span) error {
	olderMax := v.olderRecordsMax(source)
	err := v.compareAfter(ctx, verdict, source, target, 0)
	if err != nil || verdict.Difference == "" || olderMax == 0 {
		return err
	}

	wanted, firstRepeats, err := v.countExpected(ctx, source)
	if err != nil || (v.comparesTimestamps && !firstRepeats) {
		return err
	}
	present, err := v.countTarget(ctx, target)
	surplus := present - wanted
	if err != nil || surplus <= verdict.Deleted || surplus > olderMax {
		return err
	}

	second := PartitionVerdict{Partition: verdict.Partition}
	err = v.compareAfter(ctx, &second, source, target, surplus)
	if second.Difference == "" {
		*verdict = second
	}
	return err
}

// countExpected returns how many records the target must have, and whether a later one of them equals the first.
func (v *verification) countExpected(ctx context.Context, spans []fetch.Span) (count int64, firstRepeats bool, _ error) {
	source := v.expectedItems(spans, func(*item) {})
	defer source.close()

	var first uint64
	for ; ; count++ {
		record, err := source.next(ctx)
		switch {
		case record == nil || v.isLater(record):
			return count, firstRepeats, err
		case count == 0:
			first = record.sum
		case record.sum == first:
			firstRepeats = true
		}
	}
}

func (v *verification) countTarget(ctx context.Context, spans []fetch.Span) (count int64, _ error) {
	target := v.targetItems(spans)
	defer target.close()

	for ; ; count++ {
		if record, err := target.next(ctx); record == nil {
			return count, err
		}
	}
}

// compareAfter compares a partition whose target begins with at least olderMin records that the source has deleted.
func (v *verification) compareAfter(ctx context.Context, verdict *PartitionVerdict, sourceSpans, targetSpans []fetch.Span, olderMin int64) error {
	source := v.expectedItems(sourceSpans, func(*item) { verdict.Expired++ })
	defer source.close()
	target := v.targetItems(targetSpans)
	defer target.close()

	want, err := source.next(ctx)
	if err != nil {
		return err
	}
	got, err := skipOlder(ctx, target, want, olderMin, v.olderRecordsMax(sourceSpans), &verdict.Deleted)
	if err != nil {
		return err
	}

	for want != nil && got != nil && want.sum == got.sum {
		verdict.Equal++
		if want, err = source.next(ctx); err != nil {
			return err
		}
		if got, err = target.next(ctx); err != nil {
			return err
		}
	}

	if got != nil || (want != nil && !v.isLater(want)) {
		verdict.Difference = describeDifference(want, got)
		return v.checkNoKeyMoves(ctx, source)
	}
	for ; want != nil; want, err = source.next(ctx) {
		verdict.Later++
	}
	return err
}

// skipOlder returns the target's first record that equals want, among those that least to most records precede. want may be nil.
func skipOlder(ctx context.Context, target *items, want *item, least, most int64, skipped *int64) (*item, error) {
	for {
		got, err := target.next(ctx)
		if got == nil || *skipped == most {
			return got, err
		}
		if *skipped >= least && want != nil && got.sum == want.sum {
			return got, nil
		}
		*skipped++
	}
}

// checkNoKeyMoves reads the rest of a source whose keys may be translated. Moved keys would explain a difference.
func (v *verification) checkNoKeyMoves(ctx context.Context, source *expected) error {
	for v.translator.HasOtherRegistry() {
		if next, err := source.next(ctx); next == nil {
			return err
		}
	}
	return nil
}

func describeDifference(want, got *item) string {
	switch {
	case got == nil:
		return fmt.Sprintf("the target lacks the record at offset %d of the source", want.offset)
	case want == nil:
		return fmt.Sprintf("the source lacks the record at offset %d of the target", got.offset)
	case want.key != got.key:
		return fmt.Sprintf("offset %d of the target has another key than offset %d of the source", got.offset, want.offset)
	}
	return fmt.Sprintf("offset %d of the target has another value, header or timestamp than offset %d of the source", got.offset, want.offset)
}
