// Package measure executes one run: one client with one workload, on a null-ack broker or on a real cluster.
package measure

import (
	"context"
	"fmt"
	"os"
	"runtime/pprof"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/drive"
	"github.com/omnibus-kafka/omnibus/bench/internal/nullack"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// Run is the configuration of one run.
type Run struct {
	Contender drive.Contender
	Workload  workload.Workload
	// Records is how many records are measured; 0 for as many as the client sends in Span, limited to the number in the workload.
	Records int
	Span    time.Duration
	// Brokers are the brokers of a real cluster. Without them the run uses a null-ack broker.
	Brokers []string
	// Nodes is the number of nodes of the null-ack broker. 0 counts as 1.
	Nodes int
	// Seed determines the payloads.
	Seed uint64
	// ProfilePath is the file for a CPU profile of the measured part, "" for none.
	ProfilePath string
}

// spanOfAll is the Span with which every client sends at least all records of the workload. With a shorter Span it sends
// at least that fraction of them. So slow clients are measured at their steady rate too, which they reach late if there
// are many partitions.
const spanOfAll = 8 * time.Second

// recordCount returns how many records the run measures, given the client's rate per second.
func (r Run) recordCount(rate float64) int {
	if r.Records > 0 {
		return r.Records
	}
	if r.Workload.Network != nil || r.Workload.IsRankedByP99() {
		return r.Workload.Records
	}
	least := int(float64(r.Workload.Records) * float64(r.Span) / float64(spanOfAll))
	return min(max(int(rate*r.Span.Seconds()), least, 1), r.Workload.Records)
}

// Execute executes the run. The client is in this process or in one of its own, the broker in another.
func (r Run) Execute(ctx context.Context) (result Result, err error) {
	if why := r.Contender.UnsupportedReason(r.Workload); why != "" {
		return Result{}, fmt.Errorf("%s does not run workload %s: %s", r.Contender.Name, r.Workload.ID, why)
	}
	other, err := r.prepareBrokers(ctx)
	if err != nil {
		return Result{}, err
	}
	defer func() {
		if ended := other.end(); err == nil {
			err = ended
		}
	}()
	if r.Workload.Drive != workload.Throughput && r.Workload.Network == nil && !r.Workload.Steady { // there waking up is the cost
		sleep, err := startBusyProcess(ctx)
		if err != nil {
			return Result{}, err
		}
		defer sleep()
	}
	data := workload.NewPayloads(r.Workload, r.Seed)
	drive.ResetPeakRSS() // so that creating the payloads does not count
	driving, stop := context.WithCancel(ctx)
	defer stop()
	driver, err := r.Contender.Start(driving, client.Target{
		Brokers: other.brokers, Certificate: other.certificate, Topics: other.topics, Load: r.Workload, Data: data,
	})
	if err != nil {
		return Result{}, err
	}
	result = Result{Client: r.Contender.Name, Workload: r.Workload.ID, PayloadBytes: data.Bytes()}
	if r.Workload.Network != nil {
		// The client is not closed: it may be in the middle of its load, and would wait for the rest.
		err = r.measureOverNetwork(driving, driver, other, &result)
	} else {
		defer driver.Close()
		err = r.measure(ctx, driver, other, &result)
	}
	if err != nil {
		return Result{}, fmt.Errorf("%s, workload %s: %w", r.Contender.Name, r.Workload.ID, err)
	}
	return result, nil
}

// measure warms up, and then measures the load. The broker's counts are read before and after it.
func (r Run) measure(ctx context.Context, driver drive.Driver, other brokerTarget, result *Result) error {
	rate, err := driver.WarmUp(ctx, r.Span)
	if err != nil {
		return err
	}
	result.Records = r.recordCount(rate)
	before, err := nullack.WaitForStableCounts(other.counts)
	if err != nil {
		return err
	}
	stop, err := r.startCPUProfile()
	if err != nil {
		return err
	}
	defer stop()
	figures, err := driver.Drive(ctx, result.Records)
	if err != nil {
		return err
	}
	result.setMeasurements(figures)
	after, err := nullack.WaitForStableCounts(other.counts)
	if err != nil {
		return err
	}
	result.Wire = after.Less(before)
	if len(r.Brokers) == 0 && r.Contender.Name != client.PacerName && result.Wire.Records != int64(result.Records) {
		return fmt.Errorf("%d records were acknowledged, but the broker counted %d", result.Records, result.Wire.Records)
	}
	return nil
}

// brokerTarget has the brokers and topics of a run.
type brokerTarget struct {
	brokers     []string
	certificate []byte
	topics      []string
	ask         func(question string) (nullack.Counts, error)
	end         func() error
}

// counts returns what the brokers have received so far.
func (o brokerTarget) counts() (nullack.Counts, error) { return o.ask("") }

// prepareBrokers starts a null-ack broker, or creates topics on the real cluster.
func (r Run) prepareBrokers(ctx context.Context) (brokerTarget, error) {
	if len(r.Brokers) > 0 {
		return prepareKafkaTopics(ctx, r.Brokers, r.Workload)
	}
	if r.Workload.Kafka {
		return brokerTarget{}, fmt.Errorf("workload %s runs on real Kafka: name its brokers", r.Workload.ID)
	}
	const topic = "bench"
	config := BrokerConfig{Config: nullack.Config{Nodes: r.Nodes, TLS: r.Workload.TLS}}
	if network := r.Workload.Network; network != nil {
		config.ResponseDelay, config.Link = network.ResponseDelay, network.Link
	}
	switch strain := r.Workload.Strain; {
	case strain == nil:
	case strain.AtOnce:
		config.ResponseDelay = strain.RequestTime
	default:
		config.RequestTime = strain.RequestTime
	}
	for _, name := range r.Workload.AllTopics(topic) {
		config.Topics = append(config.Topics, nullack.Topic{Name: name, Partitions: r.Workload.Partitions})
	}
	broker, err := startBroker(ctx, config)
	if err != nil {
		return brokerTarget{}, err
	}
	return brokerTarget{
		brokers: broker.Addresses, certificate: broker.Certificate, topics: r.Workload.AllTopics(topic),
		ask: broker.queryCounts, end: broker.stop,
	}, nil
}

// startCPUProfile starts a CPU profile if ProfilePath is set.
func (r Run) startCPUProfile() (stop func(), err error) {
	if r.ProfilePath == "" {
		return func() {}, nil
	}
	file, err := os.Create(r.ProfilePath)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		file.Close()
		return nil, err
	}
	return func() {
		pprof.StopCPUProfile()
		file.Close()
	}, nil
}
