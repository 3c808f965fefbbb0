// Command bench-kafka starts three nodes of Apache Kafka for the bench command. It is a separate program so that none of
// its code is part of the measured program. It prints the version and the brokers' addresses as a line of JSON, and ends
// when its standard input is closed.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"

	"github.com/omnibus-kafka/omnibus/bench/internal/cluster"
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
	brokers, stop, err := kafkatest.Standalone(ctx, nodes, kafkatest.FullSpeed(), kafkatest.JVMFlags(jvmFlags...),
		kafkatest.Property("log.segment.delete.delay.ms", "1000"))
	if err != nil {
		return err
	}
	defer stop()
	if err := json.NewEncoder(os.Stdout).Encode(cluster.Hello{Version: kafkatest.KafkaVersion, Brokers: brokers}); err != nil {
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
