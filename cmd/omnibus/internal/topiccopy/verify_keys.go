package topiccopy

import (
	"context"
	"fmt"
	"maps"
	"math/bits"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

// keysMax limits the keys that a job compares at once. With more, it reads both topics once for each share of them.
var keysMax = 1 << 20

// keyEntry is what both sides have of one key in one partition of the target. The records without a key count as one.
type keyEntry struct {
	// want and got cover the key's records in their order, or its last value. That is 0 after a tombstone.
	want, got           uint64
	wantCount, gotCount int64
	// offset and from are the place of the key's last record in the source, or else in the target.
	offset          int64
	from, partition int32
	// first is the sum of the key's first record in the source, and firstLater that of its first one after the copy's position.
	first, firstLater uint64
	// firstRepeats is set if another record of the source equals the first. hasLater is set if firstLater is.
	firstRepeats, hasLater bool
	// isAhead is set once the target's records have reached firstLater, as beside a running copy.
	isAhead bool
	// mayBeDeleted is set if the key's last record in the target may be one that the source has deleted.
	mayBeDeleted bool
	// unread counts the target's records that the second reading has yet to pass.
	unread int64
}

// keyShare is the keys whose ids begin with some bits.
type keyShare struct {
	prefix uint64
	length int
}

func (s keyShare) has(id uint64) bool { return bits.LeadingZeros64(id^s.prefix) >= s.length }

// halve returns the two halves of a share.
func (s keyShare) halve() (keyShare, keyShare) {
	return keyShare{prefix: s.prefix, length: s.length + 1}, keyShare{prefix: s.prefix | 1<<(63-s.length), length: s.length + 1}
}

// keyComparison compares two sides key by key.
type keyComparison struct {
	*verification
	source, target []fetch.Span
	byLastValue    bool
	entriesMax     int
	// mayHaveOlder is set if the target may have records from before the source's first ones.
	mayHaveOlder bool
	// newest is the highest timestamp of the source's records.
	newest time.Time

	share   keyShare
	waiting []keyShare
	entries map[uint64]keyEntry
	// firstDifference has the offset of each partition's difference so far.
	firstDifference map[int32]int64
}

// compareKeys compares spans whose records may have moved between partitions, or were compacted.
func (v *verification) compareKeys(ctx context.Context, source, target []fetch.Span) error {
	k := &keyComparison{
		verification: v, source: source, target: target, byLastValue: v.isCompacted(), waiting: []keyShare{{}},
		entriesMax: max(keysMax/min(len(v.job.topics), comparedAtOnce), 1), entries: make(map[uint64]keyEntry),
		mayHaveOlder: v.olderRecordsMax(source) > 0, firstDifference: make(map[int32]int64),
	}

	for isFirst := true; len(k.waiting) > 0; isFirst = false {
		k.share = k.waiting[0]
		k.waiting = k.waiting[1:]
		clear(k.entries)

		if err := k.readSource(ctx, isFirst); err != nil {
			return err
		}
		if err := k.readTarget(ctx); err != nil {
			return err
		}
		for _, entry := range k.entries {
			k.judge(&entry)
		}
	}
	return nil
}

// idOf returns the id of a record's entry.
func (k *keyComparison) idOf(record *item) uint64 {
	const odd = 0x9e3779b97f4a7c15
	place := uint64(record.targetPartition) * odd

	switch {
	case record.hasKey:
		return record.key + place
	case k.isUnordered(record) && k.mayHaveOlder: // the deleted ones may lie anywhere between the others
		return record.sum + place
	}
	return ^(record.key + place)
}

// isUnordered reports whether a record shares its entry with those of other partitions of the source.
func (k *keyComparison) isUnordered(record *item) bool {
	return !record.hasKey && len(k.targetEnds) < len(k.sourceEnds)
}

// store keeps an entry of the current share. If there are too many, half of that share is left to another round.
func (k *keyComparison) store(id uint64, entry keyEntry) {
	k.entries[id] = entry
	if len(k.entries) <= k.entriesMax {
		return
	}

	kept, postponed := k.share.halve()
	k.share = kept
	k.waiting = append(k.waiting, postponed)
	maps.DeleteFunc(k.entries, func(id uint64, _ keyEntry) bool { return !kept.has(id) })
}

// fold returns what covers a key's records after one more.
func (k *keyComparison) fold(before uint64, record *item) uint64 {
	const odd = 0x100000001b3

	switch {
	case k.byLastValue && record.isTombstone:
		return 0
	case k.byLastValue:
		return record.sum
	case k.isUnordered(record):
		return before + record.sum
	}
	return before*odd + record.sum
}

// readSource adds the expected records. Those that are left out are counted in the first round.
func (k *keyComparison) readSource(ctx context.Context, isFirstRound bool) error {
	source := k.expectedItems(k.source, func(expired *item) {
		if isFirstRound {
			k.verdict.Partitions[expired.targetPartition].Expired++
		}
	})
	defer source.close()

	for {
		record, err := source.next(ctx)
		if record == nil {
			k.newest = source.newest
			return err
		}
		if isFirstRound && k.isLater(record) {
			k.verdict.Partitions[record.targetPartition].Later++
		}

		if id := k.idOf(record); k.share.has(id) {
			k.store(id, k.withSourceRecord(k.entries[id], record))
		}
	}
}

func (k *keyComparison) withSourceRecord(entry keyEntry, record *item) keyEntry {
	entry.partition = record.targetPartition
	if k.isLater(record) {
		if !entry.hasLater {
			entry.hasLater = true
			entry.firstLater = record.sum
		}
		return entry
	}

	if entry.wantCount == 0 {
		entry.first = record.sum
	} else if record.sum == entry.first {
		entry.firstRepeats = true
	}

	entry.want = k.fold(entry.want, record)
	entry.wantCount++
	entry.from = record.partition
	entry.offset = record.offset
	return entry
}

// readTarget adds the target's records. If the source may have deleted a key's first ones, these are left out in a second reading.
func (k *keyComparison) readTarget(ctx context.Context) error {
	err := k.eachTargetRecord(ctx, k.addTargetRecord)
	if err != nil || k.byLastValue || !k.mayHaveOlder {
		return err
	}

	for id, entry := range k.entries {
		entry.got = 0
		entry.unread = entry.gotCount
		k.entries[id] = entry
	}
	return k.eachTargetRecord(ctx, k.addUnlessDeleted)
}

func (k *keyComparison) addTargetRecord(entry *keyEntry, record *item) {
	reachesLater := entry.hasLater && entry.gotCount >= entry.wantCount && record.sum == entry.firstLater
	entry.isAhead = entry.isAhead || reachesLater
	if entry.isAhead {
		return
	}

	entry.got = k.fold(entry.got, record)
	entry.gotCount++
	entry.mayBeDeleted = k.mayBeDeleted(entry, record)
}

func (k *keyComparison) addUnlessDeleted(entry *keyEntry, record *item) {
	if entry.unread == 0 { // the rest is ahead of the copy's position
		return
	}
	isSurplus := entry.unread > entry.wantCount
	entry.unread--

	if isSurplus && k.mayBeDeleted(entry, record) {
		entry.gotCount--
		k.verdict.Partitions[entry.partition].Deleted++
		return
	}
	entry.got = k.fold(entry.got, record)
}

// mayBeDeleted reports whether a surplus record of the target may be one from before the source's first. A duplicate is not, and neither
// is the record of a producer that has switched. Only their timestamps tell these apart.
func (k *keyComparison) mayBeDeleted(entry *keyEntry, record *item) bool {
	if !k.comparesTimestamps {
		return k.mayHaveOlder
	}

	isDuplicate := entry.wantCount > 0 && record.sum == entry.first && !entry.firstRepeats
	isNewerThanSource := !k.config.append && !k.newest.IsZero() && record.timestamp.After(k.newest)
	return k.mayHaveOlder && !isDuplicate && !isNewerThanSource
}

// eachTargetRecord lets a function change the entry of each record in the current share.
func (k *keyComparison) eachTargetRecord(ctx context.Context, change func(*keyEntry, *item)) error {
	target := k.targetItems(k.target)
	defer target.close()

	var entry keyEntry
	for {
		record, err := target.next(ctx)
		if record == nil {
			return err
		}
		id := k.idOf(record)
		if !k.share.has(id) {
			continue
		}

		entry = k.entries[id]
		if entry.wantCount == 0 {
			entry.partition = record.partition
			entry.offset = record.offset
		}
		change(&entry, record)
		k.store(id, entry)
	}
}

// judge adds a key to the verdict of its partition.
func (k *keyComparison) judge(entry *keyEntry) {
	verdict := &k.verdict.Partitions[entry.partition]
	isEqual := entry.want == entry.got && (k.byLastValue || entry.wantCount == entry.gotCount)

	switch {
	case k.byLastValue && entry.hasLater: // the cleaner may have removed the value that was copied
	case isEqual && !k.byLastValue:
		verdict.Equal += entry.wantCount
	case isEqual && entry.want != 0:
		verdict.Equal++
	case isEqual: // the key is deleted on both sides
	case k.byLastValue && entry.wantCount == 0 && entry.mayBeDeleted:
		verdict.Deleted++
	default:
		if first, isKnown := k.firstDifference[entry.partition]; !isKnown || entry.offset < first {
			k.firstDifference[entry.partition] = entry.offset
			verdict.Difference = k.describe(entry)
		}
	}
}

func (k *keyComparison) describe(entry *keyEntry) string {
	if entry.wantCount == 0 {
		return fmt.Sprintf("the source lacks the key at offset %d of the target", entry.offset)
	}

	key := fmt.Sprintf("the key at offset %d of the source's partition %d", entry.offset, entry.from)
	switch {
	case entry.gotCount == 0:
		return "the target lacks " + key
	case k.byLastValue:
		return key + " ends on another record in the target"
	case entry.gotCount != entry.wantCount:
		return fmt.Sprintf("%s has %d records, and %d in the target", key, entry.wantCount, entry.gotCount)
	}
	return key + " has other records in the target, or another order"
}
