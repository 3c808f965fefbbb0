package produce

import (
	"context"
	"errors"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// checkSink is the sink of --dry-run. It checks each record, and prints each piece of bad input. It writes no bookmark, journal or
// dead letter.
type checkSink struct {
	to      *destination
	ledger  *ledger
	display *display
	// needsCluster is set if the source asks the brokers about the topic.
	needsCluster bool

	sizes sizeCheck
	valid uint64
	ended string // the file whose remaining rows are all bad for a reason that was printed
}

func newCheckSink(to *destination, l *ledger, d *display) *checkSink {
	c := &checkSink{to: to, ledger: l, display: d}
	l.printBadInput = c.printBadInput
	return c
}

func (c *checkSink) connect(ctx context.Context) (*connect.Target, error) {
	if c.needsCluster {
		return c.to.connectForSending(ctx)
	}
	config, err := c.to.flags.ProducerConfig(c.to.factory, c.to.settings...)
	if err != nil {
		return nil, cli.UsageError(err)
	}
	return &connect.Target{Config: config}, nil
}

func (c *checkSink) open(context.Context) error {
	c.sizes = newSizeCheck(c.to.config)
	return nil
}

func (*checkSink) start(_, _ context.Context) {}
func (*checkSink) close(int)                  {}

func (c *checkSink) send(_ context.Context, record *omnibus.Record) bool {
	if err := c.sizes.check(record); err != nil {
		return c.ledger.skipInvalid(record, err)
	}
	c.valid++
	return true
}

// printBadInput has no rate limit, because the list is what a dry run is for.
func (c *checkSink) printBadInput(err error) {
	if bad, ok := errors.AsType[*input.BadInputError](err); ok && bad.EndsFile {
		if bad.Origin.File == c.ended {
			return
		}
		c.ended = bad.Origin.File
	}
	c.ledger.errors.printLine(err.Error())
}

func (c *checkSink) drain(context.Context) { c.display.printNewWarnings() }

func (c *checkSink) summarize(_ context.Context, s *Summary) {
	s.Accepted = c.valid
	s.Skipped = s.Read - c.valid
}
