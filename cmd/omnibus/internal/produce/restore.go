package produce

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
	"github.com/omnibus-kafka/omnibus/internal/retention"
)

// restore checks that a topic can take envelopes as they are, like the target of a copy. A nil restore checks nothing.
type restore struct {
	to *destination
	// renewsTimestamps is --renew-timestamps. keepsOldTimestamps is set if records are sent however old they are.
	renewsTimestamps, keepsOldTimestamps bool
	// keepsPartitions is --keep-partition, for an input that has an end.
	keepsPartitions bool
	format          *input.Options

	limits    []topiccopy.AgeLimit
	hasLimits bool
}

// open returns an error if the producer would create a topic that lacks partitions of the input. It may replace the standard
// input of from. The error carries the exit code.
func (r *restore) open(ctx context.Context, from *input.Sources) error {
	if r == nil || !r.keepsPartitions {
		return nil
	}
	topic, isMissing := r.describeTopic(ctx)
	if !isMissing {
		return nil
	}

	name := r.to.topic
	highest, err := r.highestPartition(ctx, from)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return cli.UsageError(fmt.Errorf("the topic %s does not exist, and --keep-partition needs all partitions of the input, which cannot be read in advance (%w): "+
			"create it first, with omnibus topic create %[1]s --partitions N", name, err))
	case int(highest) >= max(topic.Partitions, 1):
		return cli.UsageError(fmt.Errorf("the topic %s does not exist, and would be created without partition %d, which --keep-partition needs: "+
			"create it first, with as many as the original has, such as omnibus topic create %[1]s --partitions %[3]d", name, highest, highest+1))
	}
	return nil
}

// describeTopic returns the topic as it is, or as the brokers would create it. What they do not tell stays empty: the producer
// reports an outage, and a user who may only write cannot know more.
func (r *restore) describeTopic(ctx context.Context) (spec fetch.Spec, isMissing bool) {
	cluster, err := fetch.Open(r.to.config)
	if err != nil {
		return spec, false
	}
	defer cluster.Close()
	cluster.Patience = max(time.Duration(r.to.setting("max.block.ms")), 1) * time.Millisecond

	topic := cluster.Topic(r.to.topic)
	_, err = topic.Describe(ctx)
	if errors.Is(err, fetch.ErrMissing) {
		spec, _ = topic.Preview(ctx, fetch.Spec{Partitions: fetch.BrokersDefault, Replicas: fetch.BrokersDefault})
		return spec, true
	}
	if err == nil {
		settings, _ := topic.Settings(ctx)
		spec.Settings = settings.All
	}
	return spec, false
}

// creationPoll is how often topicSettings looks for a new topic.
const creationPoll = 100 * time.Millisecond

// topicSettings returns the settings that the topic has or will get. If the brokers do not tell them in advance, it waits for the
// producer to create the topic.
func (r *restore) topicSettings(ctx context.Context) map[string]string {
	for began := time.Now(); ; time.Sleep(creationPoll) {
		topic, isMissing := r.describeTopic(ctx)
		isKnown := !isMissing || topic.Settings["retention.ms"] != ""
		if isKnown || time.Since(began) > creationTimeout {
			return topic.Settings
		}
	}
}

// admit returns an error if the topic would not keep a record because of its timestamp.
func (r *restore) admit(ctx context.Context, record *omnibus.Record) error {
	if r == nil {
		return nil
	}
	if r.renewsTimestamps {
		record.Timestamp = time.Time{}
	}
	if r.keepsOldTimestamps || record.Timestamp.IsZero() {
		return nil
	}

	age := time.Since(record.Timestamp)
	if age <= retention.AgeMin {
		return nil
	}
	if !r.hasLimits {
		r.limits = topiccopy.AgeLimits(r.topicSettings(ctx))
		r.hasLimits = true
	}

	for _, limit := range r.limits {
		if age > limit.Age {
			return fmt.Errorf("the input has %s: give the topic a higher %s, add --renew-timestamps, or send them all the same with --renew-timestamps=false",
				limit.Explain("the topic "+r.to.topic, record.Timestamp), limit.Setting)
		}
	}
	return nil
}

// highestPartition returns the highest partition that an envelope of the input names.
func (r *restore) highestPartition(ctx context.Context, from *input.Sources) (highest int32, err error) {
	scan := input.Sources{Files: from.Files, RecordBytesMax: int(r.to.setting("max.request.size"))}
	switch {
	case len(from.Files) == 0 || slices.Equal(from.Files, []string{"-"}):
		whole, err := readShortPipe(ctx, from.Stdin)
		if err != nil {
			return 0, err
		}
		scan.Stdin = bytes.NewReader(whole)
		from.Stdin = bytes.NewReader(whole)
	case slices.ContainsFunc(from.Files, func(name string) bool { return !isRegularFile(name) }):
		return 0, errors.New("it is not a list of files")
	}

	format := *r.format
	format.KeyEncoder = nil // the registry is not open yet
	format.ValueEncoder = nil
	reader, err := format.Open(scan)
	if err != nil {
		return 0, err
	}
	defer reader.Close()

	for {
		record, err := reader.Next(ctx)
		switch {
		case err == nil:
			partition, _ := record.Partition.Explicit()
			highest = max(highest, partition)
		case errors.Is(err, io.EOF):
			return highest, nil
		case !errors.As(err, new(*input.BadInputError)): // the run itself reports that
			return 0, err
		}
	}
}

// A pipe is short if it ends within these limits.
const (
	shortPipeBytes = 32 << 20
	shortPipeTime  = 10 * time.Second
)

// readShortPipe returns all of a pipe. After an error it must not be read again.
func readShortPipe(ctx context.Context, pipe io.Reader) ([]byte, error) {
	var whole []byte
	ended := make(chan error, 1)
	go func() {
		var err error
		whole, err = io.ReadAll(io.LimitReader(pipe, shortPipeBytes+1))
		ended <- err
	}()

	select {
	case err := <-ended:
		if err != nil || len(whole) <= shortPipeBytes {
			return whole, err
		}
	case <-time.After(shortPipeTime):
	case <-ctx.Done():
	}
	return nil, fmt.Errorf("standard input has not ended within %d MiB and %s", shortPipeBytes>>20, shortPipeTime)
}
