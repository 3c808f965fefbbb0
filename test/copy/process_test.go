//go:build unix

package copy

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// number returns the value of an environment variable.
func number(t *testing.T, name string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(otherwise)))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// build builds the command. OMNIBUS_TEST_COMMAND names another build.
func build(t *testing.T) string {
	if program := os.Getenv("OMNIBUS_TEST_COMMAND"); program != "" {
		return program
	}
	program := filepath.Join(t.TempDir(), "omnibus")
	if out, err := exec.Command("go", "-C", "../..", "build", "-o", program, "./cmd/omnibus").CombinedOutput(); err != nil {
		t.Fatalf("build the command: %v\n%s", err, out)
	}
	return program
}

// cluster is one side of a copy.
type cluster struct {
	*kafkatest.Kafka
	admin *kadm.Client
}

func startCluster(t *testing.T, nodes int, opts ...kafkatest.KafkaOption) cluster {
	k := kafkatest.StartKafka(t, nodes, opts...)
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Brokers()...), kgo.MetadataMinAge(100*time.Millisecond))
	must(t, err)
	t.Cleanup(client.Close)
	return cluster{Kafka: k, admin: kadm.NewClient(client)}
}

func (c cluster) addresses() string { return strings.Join(c.Brokers(), ",") }

// size returns the sum of the topics' end offsets, or false if some partition cannot tell its own.
func (c cluster) size(ctx context.Context, topics ...string) (int, bool) {
	return sumOffsets(c.admin.ListEndOffsets(ctx, topics...))
}

func sumOffsets(offsets kadm.ListedOffsets, err error) (sum int, ok bool) {
	offsets.Each(func(o kadm.ListedOffset) { sum += int(o.Offset) })
	return sum, err == nil && offsets.Error() == nil
}

// copyCommand returns the command that copies a topic to one of the same name.
func copyCommand(t *testing.T, program string, source, target cluster, topic string, flags ...string) *exec.Cmd {
	args := []string{"copy", topic, "--from-brokers", source.addresses(), "--brokers", target.addresses()}
	return exec.CommandContext(t.Context(), program, append(args, flags...)...)
}

// process is a program that was started.
type process struct {
	*exec.Cmd
	exited chan struct{}
	stderr bytes.Buffer // may be read when it has exited
}

func start(t *testing.T, cmd *exec.Cmd) *process {
	p := &process{Cmd: cmd, exited: make(chan struct{})}
	cmd.Stderr = &p.stderr
	must(t, cmd.Start())
	go func() {
		cmd.Wait()
		close(p.exited)
	}()
	t.Cleanup(p.kill)
	return p
}

func (p *process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// kill has no effect if the process has exited.
func (p *process) kill() {
	p.Process.Kill()
	<-p.exited
}

func (p *process) wasKilled() bool { return p.ProcessState.ExitCode() == -1 }

// expectSuccess checks the exit code of a process that has exited.
func (p *process) expectSuccess(t *testing.T) {
	t.Helper()
	if !p.ProcessState.Success() {
		t.Fatalf("%s: %v\n%s", filepath.Base(p.Path), p.ProcessState, &p.stderr)
	}
}
