package fetch

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// watchInterval is how often AwaitReplacement asks for the topic.
const watchInterval = 2 * time.Second

// ErrDeleted means that a topic has been missing for longer than a broker's metadata lags.
var ErrDeleted = errors.New("it was deleted")

// absence is the time since which a topic is missing. It is zero while the topic is there.
type absence struct{ since time.Time }

// judge returns ErrDeleted or ErrReplaced if the result of a request shows that the topic is no longer the known one.
func (a *absence) judge(known Identity, now Metadata, err error) error {
	if !errors.Is(err, ErrMissing) {
		a.since = time.Time{}
		if err == nil && !now.Is(known) {
			return ErrReplaced
		}
		return nil
	}

	if a.since.IsZero() {
		a.since = time.Now()
	}
	if time.Since(a.since) >= missingMax {
		return ErrDeleted
	}
	return nil
}

// AwaitReplacement returns ErrDeleted or ErrReplaced once the topic is no longer the known one, or nil when ctx ends.
func (t *Topic) AwaitReplacement(ctx context.Context, known Identity) error {
	var absent absence
	for {
		select {
		case <-time.After(watchInterval):
		case <-ctx.Done():
			return nil
		}

		now, err := t.requestMetadata(ctx)
		if err := absent.judge(known, now, err); err != nil {
			return err
		}
	}
}

// Confirm returns nil if the topic is still the known one.
func (t *Topic) Confirm(ctx context.Context, known Identity) error {
	var absent absence
	var verdict error
	err := t.retry(ctx, func() error {
		now, err := t.requestMetadata(ctx)
		verdict = absent.judge(known, now, err)

		switch {
		case verdict != nil:
			return nil
		case errors.Is(err, ErrMissing):
			return kerr.UnknownTopicOrPartition // another attempt follows
		}
		return err
	})
	if err != nil {
		return err
	}
	return verdict
}
