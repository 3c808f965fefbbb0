package topiccopy

import (
	"errors"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
)

// Config defines a run of a copy.
type Config struct {
	Flags
	Source, Target Side
	// SourceTopic and TargetTopic are the arguments. They are empty with --topics.
	SourceTopic, TargetTopic string

	// StateDir is the folder of --resume, or empty.
	StateDir string
	// LoadState returns the state that an earlier run has saved under a name, or nil. It is called concurrently, and may be nil.
	LoadState func(name string) (*State, error)
	// Follow, Again and DryRun are --follow, --on-doubt again and --dry-run.
	Follow, Again, DryRun bool
	// IsBackup is set if the target is a folder of --embedded.
	IsBackup bool
	// KeepsCodec is set if the producer asks Job.CodecOf.
	KeepsCodec bool
	// Partitioner is the rule by which the target's producers place keys.
	Partitioner Partitioner
	// GroupMax limits the records that Next returns.
	GroupMax int

	// Warn and Inform print a line. OnTrouble gets a trouble that lasts. These and OnFailure are called concurrently.
	Warn, Inform func(text string)
	OnTrouble    func(err error, isOfSource bool)
	// OnFailure gets the error with which the run leaves a topic unfinished.
	OnFailure func(err error)
	// OnLoss is called before a state passes the loss.
	OnLoss func(fetch.Loss)
	// Recover is deferred in each goroutine.
	Recover func()
}

// savesState reports whether a later run can continue this one. Its requests then wait for the end of any outage.
func (c *Config) savesState() bool { return c.StateDir != "" && !c.DryRun && !c.Verify }

// Side is the cluster of the source or of the target.
type Side struct {
	// Cluster is its name for messages.
	Cluster string
	Config  omnibus.Config
	// Registry is nil if the side names none.
	Registry *schema.Registry
}

// explain says whose an error is, and gives it an exit code. topic may be empty.
func (s *Side) explain(role, topic string, err error) error {
	named := fmt.Errorf("%s on %s: %w", strings.TrimSpace(role+" "+topic), s.Cluster, err)
	if errors.Is(err, fetch.ErrMissing) {
		return cli.UsageError(named)
	}
	return cli.Fatal(named)
}
