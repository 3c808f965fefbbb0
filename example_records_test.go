package omnibus_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/serde"
)

// A record can have headers. Their order is kept, and names may repeat. A nil value is a tombstone.
func ExampleRecord() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	paidAt := time.Date(2026, 3, 2, 6, 0, 40, 0, time.UTC)
	ack, err := p.Send(context.Background(), omnibus.Record{
		Topic: "orders", Key: []byte("42"), Value: []byte("paid"), Timestamp: paidAt,
		Headers: []omnibus.Header{{Key: "source", Value: []byte("shop 7")}, {Key: "trace", Value: nil}},
	})
	fmt.Println(ack.Offset, ack.Timestamp.UTC(), err)
	ack, err = p.Send(context.Background(), omnibus.Record{Topic: "orders", Key: []byte("42")}) // a tombstone for key 42
	fmt.Println(ack.Offset, err)
	// Output:
	// 0 2026-03-02 06:00:40 +0000 UTC <nil>
	// 1 <nil>
}

// A record can name its partition. The partitioner is then not called.
func ExampleAt() {
	brokers, stop := startClusterOf(4)
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	ack, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Partition: omnibus.At(3), Value: []byte("a book")})
	fmt.Println(ack.Partition, err)
	// Output: 3 <nil>
}

// JavaPartition returns the partition that the Java client, and this one, choose for a key.
func ExampleJavaPartition() {
	for _, key := range []string{"42", "alice", ""} {
		fmt.Printf("%q: %d of 12\n", key, omnibus.JavaPartition([]byte(key), 12))
	}
	// Output:
	// "42": 4 of 12
	// "alice": 9 of 12
	// "": 9 of 12
}

// SaramaHash keeps the keys of a topic that was written with sarama in their partitions.
func ExampleSaramaHash() {
	brokers, stop := startClusterOf(12)
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers, Partitioner: omnibus.SaramaHash()})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	ack, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Key: []byte("42")})
	fmt.Println("sarama's:", ack.Partition, err)
	fmt.Println("Java's:", omnibus.JavaPartition([]byte("42"), 12))
	// Output:
	// sarama's: 5 <nil>
	// Java's: 4
}

// PartitionsFor returns the partitions of a topic. It does not create the topic; here Config.Topics does.
func ExampleProducer_PartitionsFor() {
	brokers, stop := startClusterOf(2)
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers, Topics: map[string]omnibus.TopicConfig{"orders": {}}})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	partitions, err := p.PartitionsFor(context.Background(), "orders")
	if err != nil {
		log.Fatal(err)
	}
	for _, partition := range partitions {
		fmt.Printf("partition %d is led by broker %d\n", partition.Partition, partition.Leader)
	}
	// Output:
	// partition 0 is led by broker 1
	// partition 1 is led by broker 1
}

// Flush waits for the outcomes of all records that were enqueued before it. It does not report failures: these are in
// Stats, and are reported to deliveries and callbacks.
func ExampleProducer_Flush() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers, Linger: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	for i := range 1000 {
		if _, err := p.Enqueue(context.Background(), omnibus.Record{Topic: "clicks", Value: fmt.Append(nil, i)}); err != nil {
			log.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := p.Flush(ctx); err != nil { // sends them without waiting for the linger time of one minute
		log.Fatal(err)
	}
	fmt.Println(p.Stats().Acked, "acknowledged,", p.Stats().Pending, "pending")
	// Output: 1000 acknowledged, 0 pending
}

// Stats counts records by outcome, and batches by the reason why they were sent.
func ExampleProducer_Stats() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	for range 3 {
		if _, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a book")}); err != nil {
			log.Fatal(err)
		}
	}
	p.Close()
	s := p.Stats()
	fmt.Println("accepted", s.Accepted, "acked", s.Acked, "not written", s.NotWritten, "unknown", s.Unknown)
	fmt.Println("batches that left because somebody waited:", s.Batches["waiter"])
	fmt.Println("measured:", s.AckLatency.Count() > 0, s.AckLatency.Quantile(0.99) > 0)
	// Output:
	// accepted 3 acked 3 not written 0 unknown 0
	// batches that left because somebody waited: 3
	// measured: true true
}

// Trace has callbacks for events of batches. None is called once per record.
func ExampleTrace() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{
		Brokers: brokers,
		Trace: &omnibus.Trace{
			BatchLeaves: func(b omnibus.BatchLeave) {
				fmt.Println("a batch of", b.Records, "leaves", b.Topic, "because:", b.Reason)
			},
			BatchDone: func(b omnibus.BatchOutcome) {
				fmt.Println("its first record is at", b.Offset, "after", b.Attempts, "attempt")
			},
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a book")}); err != nil {
		log.Fatal(err)
	}
	p.Close()
	// Output:
	// a batch of 1 leaves orders because: waiter
	// its first record is at 0 after 1 attempt
}

// SendRecord sends a record with headers, a timestamp, a partition or a tag in addition to key and value.
func ExampleTopicProducer_SendRecord() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	orders := omnibus.ForTopic(p, "orders", serde.Int64, serde.JSON[Order])
	ack, err := orders.SendRecord(context.Background(), omnibus.TopicRecord[int64, Order]{
		Key: 42, Value: Order{"book", 2}, Tag: 7,
		Headers: []omnibus.Header{{Key: "source", Value: []byte("shop 7")}},
	})
	fmt.Println(ack.Offset, ack.Tag, err)
	// Output: 0 7 <nil>
}

// Order is the value type in the examples.
type Order struct {
	Item  string
	Count int
}

// A TopicProducer has Go types for keys and values. Delete writes a tombstone, which is null and not an empty value.
func ExampleForTopic() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	orders := omnibus.ForTopic(p, "orders", serde.String, serde.JSON[Order])
	ack, err := orders.Send(context.Background(), "42", Order{"book", 2})
	fmt.Println("written at", ack.Offset, err)
	ack, err = orders.Delete(context.Background(), "42")
	fmt.Println("deleted at", ack.Offset, err)
	// Output:
	// written at 0 <nil>
	// deleted at 1 <nil>
}

// A serializer is a function that appends to a slice. If it returns an error, the record is rejected and nothing is
// sent.
func ExampleForTopic_ownSerializer() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	asCSV := func(dst []byte, m serde.Meta, o Order) ([]byte, error) {
		if o.Count <= 0 {
			return nil, errors.New("nothing ordered")
		}
		m.Headers.Add("content-type", []byte("text/csv"))
		return fmt.Appendf(dst, "%q,%d", o.Item, o.Count), nil
	}
	orders := omnibus.ForTopic(p, "orders", serde.NoKey, asCSV)
	ack, err := orders.Send(context.Background(), struct{}{}, Order{"book", 2})
	fmt.Println(ack.Offset, err)
	_, err = orders.Send(context.Background(), struct{}{}, Order{"book", 0})
	fmt.Println(err)
	// Output:
	// 0 <nil>
	// record for topic "orders" was not written (value serializer): nothing ordered
}

// stamp is an interceptor that adds a header to every record.
type stamp struct{ key, value string }

func (s stamp) Before(_ context.Context, r *omnibus.Outgoing) (any, error) {
	r.Headers = append(r.Headers, omnibus.Header{Key: s.key, Value: []byte(s.value)})
	return nil, nil
}

func (stamp) After(any, omnibus.Ack, error) {}

// audit is an interceptor that reports the outcome of each record. The state that Before returns is passed to After.
type audit struct{}

func (audit) Before(_ context.Context, r *omnibus.Outgoing) (any, error) {
	return fmt.Sprintf("%s (%d headers)", r.Value, len(r.Headers)), nil
}

func (audit) After(state any, ack omnibus.Ack, err error) {
	fmt.Printf("%s: offset %d, error %v\n", state, ack.Offset, err)
}

// Several interceptors form a chain: Before runs in their order, After in reverse order.
func ExampleInterceptor() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{
		Brokers:      brokers,
		Interceptors: []omnibus.Interceptor{stamp{"origin", "shop 7"}, audit{}},
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, item := range []string{"a book", "a pen"} {
		if _, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte(item)}); err != nil {
			log.Fatal(err)
		}
	}
	p.Close()
	// Output:
	// a book (1 headers): offset 0, error <nil>
	// a pen (1 headers): offset 1, error <nil>
}

// vip reserves partition 0 for one customer. The keys of all others are distributed over the remaining partitions as in
// the Java client.
type vip struct{ customer string }

func (v vip) Partition(_ string, key, _ []byte, p omnibus.Partitions) (int32, error) {
	if string(key) == v.customer || p.Count() == 1 {
		return 0, nil
	}
	return 1 + omnibus.JavaPartition(key, int32(p.Count()-1)), nil
}

// An application can have its own partitioner. It is called for records that do not name a partition.
func ExamplePartitioner() {
	brokers, stop := startClusterOf(4)
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers, Partitioner: vip{"acme"}})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	for _, customer := range []string{"acme", "zenith", "acme"} {
		ack, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Key: []byte(customer)})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(customer, "has partition 0:", ack.Partition == 0)
	}
	// Output:
	// acme has partition 0: true
	// zenith has partition 0: false
	// acme has partition 0: true
}
