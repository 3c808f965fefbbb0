package sqloutbox

import (
	"context"
	"hash/maphash"
	"slices"
)

// A rejected row is overtaken once a later row of its key has been sent, and Retry must then leave it. While the later row is in
// the outbox, Retry sees that. The transaction that deletes it appends a note to the rejected row's error.

const (
	// overtakenNote is stored, so it must not change. It says "may", because the relays of earlier releases made no notes.
	overtakenNote = "; later rows of its key may have been sent"
	// isOvertaken is the condition that the rejected row f has the note.
	isOvertaken = `f.error like '%` + overtakenNote + `%'`
	// noteOvertaken adds the note to the rows that its further conditions select.
	noteOvertaken = `update {_refused} as f set error = {error with note} where "key" is not null and not ` + isOvertaken
)

// keyHash stands for a topic and a key, which may be large. A rejected row without a valid topic is going to be given any other. So
// it has the topic "", and each row of its key overtakes it.
type keyHash uint64

var keySeed = maphash.MakeSeed()

func hashKey(topic string, key []byte) keyHash {
	return keyHash(maphash.Comparable(keySeed, topicKey{topic, string(key)}))
}

// noteEarlierOvertaking adds the note to all rejected rows that a relay of an earlier release has left, unless keys are held back.
func (q *queue) noteEarlierOvertaking(ctx context.Context, before *checkpointExtras) error {
	if before.notesOvertaken() || q.lease.holdsKeys {
		return nil
	}
	return q.lease.execEach(ctx, q.lease.db, noteOvertaken)
}

// notesOvertaken reports whether rejected rows without the note are known not to be overtaken.
func (e *checkpointExtras) notesOvertaken() bool { return e.NotesOvertaken || len(e.Topics) == 0 }

// findOvertaken returns the ids of the rejected rows without a note that sent rows have overtaken. q.saving must be held.
func (q *queue) findOvertaken(ctx context.Context, tx querier, sent []rowRef) (overtaken []int64, err error) {
	if len(sent) == 0 || q.rejectedKeys != nil && len(q.rejectedKeys) == 0 {
		return nil, nil
	}

	var id int64
	var topic string
	var key []byte
	columns := []any{&id, &topic, &key}
	latest := make(map[keyHash]int64)
	mayOvertake := q.rejectedKeys == nil
	err = q.lease.query(ctx, tx, func() error {
		for _, hash := range []keyHash{hashKey(topic, key), hashKey("", key)} {
			latest[hash] = max(latest[hash], id)
			mayOvertake = mayOvertake || q.rejectedKeys[hash]
		}
		return nil
	}, columns, `select id, coalesce(topic, ''), "key" from {rows} where "key" is not null and `+q.lease.dialect.idCondition(sent),
		q.lease.idListArgument(sent))
	if err != nil || !mayOvertake {
		return nil, err
	}

	rejectedKeys := make(map[keyHash]bool)
	err = q.lease.query(ctx, tx, func() error {
		if validateTopic(topic) != nil {
			topic = ""
		}
		hash := hashKey(topic, key)
		rejectedKeys[hash] = true
		if last, found := latest[hash]; found && last > id {
			overtaken = append(overtaken, id)
		}
		return nil
	}, columns, `select id, topic, f.key from {_refused} f where f.key is not null and not `+isOvertaken)
	if err == nil {
		q.rejectedKeys = rejectedKeys
	}
	return overtaken, err
}

// markOvertaken adds the note to rejected rows.
func (l *lease) markOvertaken(ctx context.Context, tx querier, ids []int64) error {
	for some := range slices.Chunk(ids, pageMax) {
		if _, err := l.exec(ctx, tx, noteOvertaken+` and id {listed}`, l.dialect.formatArray(some)); err != nil {
			return err
		}
	}
	return nil
}
