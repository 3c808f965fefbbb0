package consume

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
)

const (
	// lookupTimeout limits the time to find the cluster and the topic's offsets.
	lookupTimeout = 30 * time.Second
	// stallTimeout is how long --exit-at-end waits for a record that must exist.
	stallTimeout = 30 * time.Second
	// outputBytes is the size of the output buffer. It is flushed earlier if no more records are decoded.
	outputBytes = 256 << 10
)

// reader reads the partitions of one topic from their start to their end.
type reader struct {
	options *Options
	cluster *fetch.Cluster
	pieces  *fetch.Reader
	monitor *clusterMonitor
	// pending has the end offsets of the partitions that --exit-at-end has not finished. It is nil without that flag.
	pending map[int32]int64
	// decoder decodes keys and values to JSON. Nil means no decoding.
	decoder *schema.Decoder
	// longCells is the number of csv cells that are too long for some spreadsheets. reformattedCells is the number of csv cells with
	// numbers that spreadsheets save in another form.
	longCells, reformattedCells int
}

// openReader requests the topic's partitions and offsets and begins to read. warn prints a line.
func openReader(ctx context.Context, config omnibus.Config, o *Options, monitor *clusterMonitor, warn func(string)) (*reader, error) {
	cluster, err := fetch.Open(config, kgo.ClientID("omnibus-consume"), kgo.WithHooks(monitor))
	if err != nil {
		return nil, err
	}

	r := &reader{options: o, cluster: cluster, monitor: monitor}
	if err := r.assignPartitions(ctx, warn); err != nil {
		cluster.Close()
		return nil, err
	}
	return r, nil
}

// assignPartitions sets the start of each partition, and with --exit-at-end its end.
func (r *reader) assignPartitions(ctx context.Context, warn func(string)) error {
	o := r.options
	topic, err := r.lookUp(ctx)
	if err != nil {
		return err
	}
	starts, err := topic.chooseStarts(ctx, o)
	if err != nil {
		return err
	}

	if o.ExitAtEnd {
		r.pending = make(map[int32]int64)
	}
	spans := make([]fetch.Span, topic.meta.Partitions())
	for partition, start := range starts {
		end := topic.ends[partition]
		if !o.ExitAtEnd {
			end = fetch.NoEnd
		} else if start < end {
			r.pending[partition] = end
		}
		spans[partition] = fetch.Between(start, end)
	}

	r.pieces = r.cluster.NewReader(fetch.FullSpeed)
	r.pieces.Add(topic.meta, fetch.ReadOptions{
		Spans: spans, Follow: !o.ExitAtEnd && len(o.Partitions) == 0,
		OnOpenTransaction: func(partition int32, offset int64) {
			warn(fmt.Sprintf("partition %d: waiting for the end of the transaction that began at offset %d", partition, offset))
		},
	})
	return nil
}

func (r *reader) lookUp(ctx context.Context) (*topicOffsets, error) {
	late := fmt.Errorf("no response from the cluster for %v", lookupTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, lookupTimeout, late)
	defer cancel()

	topic, err := lookUpOffsets(ctx, r.cluster, r.options)
	switch {
	case errors.Is(err, late):
		return nil, r.monitor.addLastError(err)
	case errors.Is(err, fetch.ErrMissing):
		return nil, errors.New("the topic does not exist")
	}
	return topic, err
}

// copyTo prints records until the end. A closed standard output is a normal end too.
func (r *reader) copyTo(ctx context.Context, out io.Writer) error {
	buffered := bufio.NewWriterSize(out, outputBytes)
	err := r.print(ctx, buffered)
	err = cmp.Or(buffered.Flush(), err)
	if cli.IsOutputClosed(err) {
		return nil
	}
	return err
}

func (r *reader) print(ctx context.Context, out *bufio.Writer) error {
	printer := newPrinter(r.options, out)
	defer func() { r.longCells, r.reformattedCells = printer.rows.LongCells, printer.rows.ReformattedCells }()

	printed := int64(0)
	for {
		pieces, err := r.nextPieces(ctx)
		if err != nil {
			return err
		}

		for i := range pieces {
			piece := &pieces[i]
			if isAtEnd, err := r.track(piece); isAtEnd || err != nil {
				return err
			}

			for _, record := range piece.Records {
				decoded, err := r.decoder.Decode(ctx, record)
				if err != nil {
					return err
				}
				if err := printer.print(record, decoded); err != nil {
					return err
				}
				if printed++; printed == r.options.Max {
					return nil
				}
			}
		}

		if err := out.Flush(); err != nil {
			return err
		}
	}
}

// nextPieces waits for more records. With --exit-at-end it waits at most stallTimeout.
func (r *reader) nextPieces(ctx context.Context) ([]fetch.Piece, error) {
	for began := time.Now(); r.pending == nil || time.Since(began) < stallTimeout; {
		if pieces, err := r.pieces.Next(ctx); len(pieces) > 0 || err != nil {
			return pieces, err
		}
	}

	var missing []string
	for _, partition := range slices.Sorted(maps.Keys(r.pending)) {
		missing = append(missing, fmt.Sprintf("partition %d up to offset %d", partition, r.pending[partition]))
	}
	return nil, r.monitor.addLastError(fmt.Errorf("no record arrived for %v, and these were not read to the end: %s; if an open transaction blocks them, "+
		"`omnibus transactions list --open` shows its owner", stallTimeout, strings.Join(missing, ", ")))
}

// track removes a partition from pending when a piece reaches its end. It reports whether all are at their ends.
func (r *reader) track(piece *fetch.Piece) (isAtEnd bool, err error) {
	switch err := piece.Failure(); {
	case err == io.EOF: // a connection's own EOF is wrapped
		return true, nil
	case errors.Is(err, fetch.ErrDeleted), errors.Is(err, fetch.ErrReplaced):
		return false, errors.New("the topic was deleted; if it was recreated, start again to read the new one")
	case err != nil:
		return false, err
	}

	if piece.Next.Offset >= r.pending[piece.Partition] {
		delete(r.pending, piece.Partition)
	}
	return false, nil
}

// close ends the reading.
func (r *reader) close() {
	r.pieces.Close()
	r.cluster.Close()
}
