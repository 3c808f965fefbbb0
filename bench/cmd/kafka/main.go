// Command bench-kafka starts three nodes of Apache Kafka for the bench command. It is a separate program so that none of
// its code is part of the measured program. It prints the version and the brokers' addresses as a line of JSON, and ends
// when its standard input is closed. With the argument "far" it starts one node behind workload.RemoteLink, which needs a
// network namespace of its own. With "strained", the three nodes have workload.NodeDelay between them.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"

	"github.com/omnibus-kafka/omnibus/bench/internal/cluster"
	"github.com/omnibus-kafka/omnibus/bench/internal/netem"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const nodes = 3

// jvmFlags are those of Kafka's own start scripts, and the young generation that a production heap of 6 GB has at least.
// On few cores G1 misses its pause goal and shrinks a heap of 1 GB to 50 MB of young objects. The brokers then stand still
// for more than a hundredth of the time, and every client's 99th percentile is the length of their pauses.
var jvmFlags = []string{
	"-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent",
	"-Xmn400m", "-XX:+AlwaysPreTouch",
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := serve(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench-kafka:", err)
		os.Exit(1)
	}
}

// serve runs the cluster at full speed. The files of deleted topics are removed soon, because a run of all workloads
// writes tens of gigabytes.
func serve(ctx context.Context) error {
	start := startLocalCluster
	if slices.Contains(os.Args[1:], cluster.Far) {
		start = startRemoteNode
	}
	opts := []kafkatest.KafkaOption{kafkatest.FullSpeed(), kafkatest.JVMFlags(jvmFlags...), kafkatest.Property("log.segment.delete.delay.ms", "1000")}
	if slices.Contains(os.Args[1:], cluster.Strained) {
		opts = append(opts, kafkatest.NodeDelay(workload.NodeDelay))
	}
	brokers, stop, err := start(ctx, opts...)
	if err != nil {
		return err
	}
	defer stop()
	if err := json.NewEncoder(os.Stdout).Encode(cluster.ReadyMessage{Version: kafkatest.KafkaVersion, Brokers: brokers}); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		ended <- err
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return nil
	}
}

func startLocalCluster(ctx context.Context, opts ...kafkatest.KafkaOption) (brokers []string, stop func(), err error) {
	return kafkatest.Standalone(ctx, nodes, opts...)
}

// startRemoteNode starts one node with Kafka's default socket buffers behind an emulated link.
func startRemoteNode(ctx context.Context, opts ...kafkatest.KafkaOption) (brokers []string, stop func(), err error) {
	const port = 9092 // free, because the namespace is new
	between, err := netem.Open(workload.RemoteLink())
	if err != nil {
		return nil, nil, err
	}
	between.SetBrokerPort(port)
	near, far := fmt.Sprint(netem.Near, ":", port), fmt.Sprint(netem.Far, ":", port)
	_, stopNode, err := kafkatest.Standalone(ctx, 1, append(opts, kafkatest.ExtraListener(near, far))...)
	if err != nil {
		between.Close()
		return nil, nil, fmt.Errorf("%w; the namespace has no network, so run %s once without arguments to fetch Kafka", err, cluster.Program)
	}
	return []string{far}, func() {
		stopNode()
		between.Close()
	}, nil
}
