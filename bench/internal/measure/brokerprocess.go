package measure

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/omnibus-kafka/omnibus/bench/internal/line"
	"github.com/omnibus-kafka/omnibus/bench/internal/nullack"
)

// BrokerCommand is the argument with which this program is a broker. The next argument is its BrokerConfig as JSON.
const BrokerCommand = "nullack"

// BrokerConfig is the configuration of a broker process.
type BrokerConfig struct {
	nullack.Config
	// Line, unless it is zero, lies between a single node and its clients.
	Line line.Config
}

// With these lines of input, a broker process cuts its line and joins it again.
const (
	askCut  = "cut"
	askJoin = "join"
)

// hello is the first line of output of a broker process. For each line of input the process then writes a line of
// nullack.Counts. It ends when its input ends, so that it does not outlive a run that was killed.
type hello struct {
	Addresses   []string `json:"addresses"`
	Certificate []byte   `json:"certificate,omitempty"`
}

// ServeBroker runs the broker process.
func ServeBroker(config BrokerConfig, in io.Reader, out io.Writer) (err error) {
	var between *line.Line
	if config.Line != (line.Config{}) {
		if between, err = line.Open(config.Line); err != nil {
			return err
		}
		defer between.Close()
		config.Host, config.AdvertisedHost = line.Near, line.Far
	}
	broker, err := nullack.Listen(config.Config)
	if err != nil {
		return err
	}
	defer broker.Close()
	if between != nil {
		between.LeadsTo(broker.Port(0))
	}
	answers := json.NewEncoder(out)
	if err := answers.Encode(hello{broker.Addresses(), broker.Certificate()}); err != nil {
		return err
	}
	for questions := bufio.NewScanner(in); questions.Scan(); {
		if q := questions.Text(); between != nil && (q == askCut || q == askJoin) {
			between.Cut(q == askCut)
		}
		if err := answers.Encode(broker.Counts()); err != nil {
			return err
		}
	}
	return nil
}

// brokerProcess is a running broker process.
type brokerProcess struct {
	hello
	cmd *exec.Cmd
	in  io.WriteCloser
	out *json.Decoder
}

// startBroker starts this program as a broker.
func startBroker(ctx context.Context, config BrokerConfig) (*brokerProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	wanted, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}
	b := &brokerProcess{cmd: exec.CommandContext(ctx, self, BrokerCommand, string(wanted))}
	b.cmd.Stderr = os.Stderr
	out, err := b.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if b.in, err = b.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := b.cmd.Start(); err != nil {
		return nil, err
	}
	b.out = json.NewDecoder(out)
	if err := b.out.Decode(&b.hello); err != nil {
		return nil, errors.Join(fmt.Errorf("the null-ack broker did not start: %w", err), b.stop())
	}
	return b, nil
}

// ask sends a line of input, and returns what the broker has received so far.
func (b *brokerProcess) ask(question string) (c nullack.Counts, err error) {
	if _, err := io.WriteString(b.in, question+"\n"); err != nil {
		return c, err
	}
	err = b.out.Decode(&c)
	return c, err
}

// stop ends the broker process and waits for it.
func (b *brokerProcess) stop() error {
	return errors.Join(b.in.Close(), b.cmd.Wait())
}
