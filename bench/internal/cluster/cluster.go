// Package cluster starts a real Kafka cluster for the bench command, with the program bench-kafka in the same directory.
package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
)

// Program is the name of the program.
const Program = "bench-kafka"

// Far is the argument with which the program starts one node behind an emulated link.
const Far = "far"

// Strained is the argument with which the program's nodes have workload.NodeDelay between them.
const Strained = "strained"

// ReadyMessage is the line that bench-kafka prints when the cluster is ready.
type ReadyMessage struct {
	// Version is the version of Kafka.
	Version string   `json:"version"`
	Brokers []string `json:"brokers"`
}

// Cluster is a running bench-kafka.
type Cluster struct {
	ReadyMessage
	cmd *exec.Cmd
	in  io.Closer
}

// Start starts bench-kafka and waits until the cluster is ready.
func Start(ctx context.Context, program string, args ...string) (*Cluster, error) {
	c := &Cluster{cmd: exec.CommandContext(ctx, program, args...)}
	var complaints bytes.Buffer
	c.cmd.Stderr = &complaints
	in, err := c.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	c.in = in
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	if err := json.NewDecoder(out).Decode(&c.ReadyMessage); err != nil {
		err = errors.Join(err, c.Stop())
		return nil, fmt.Errorf("%s: %w\n%s", Program, err, complaints.Bytes())
	}
	return c, nil
}

// Stop stops the cluster and waits until it has ended.
func (c *Cluster) Stop() error { return errors.Join(c.in.Close(), c.cmd.Wait()) }
