package omnibus_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/journal"
)

// startCluster starts a simulated Kafka cluster: one broker on a free port of this machine, with one partition per
// topic.
func startCluster() (brokers []string, stop func()) { return startClusterOf(1) }

// startClusterOf is like startCluster, with the given number of partitions per topic.
func startClusterOf(partitions int) (brokers []string, stop func()) {
	cluster, err := sim.Start(sim.Options{Loopback: true, AutoCreate: partitions})
	if err != nil {
		log.Fatal(err)
	}
	return cluster.Brokers(), cluster.Close
}

// Send sends one record and waits for its acknowledgement.
func ExampleProducer_Send() {
	brokers, stop := startCluster()
	defer stop()

	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	ack, err := p.Send(ctx, omnibus.Record{Topic: "orders", Key: []byte("42"), Value: []byte("two books")})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s, partition %d, offset %d\n", ack.Topic, ack.Partition, ack.Offset)
	// Output: orders, partition 0, offset 0
}

// Enqueue only waits for room in the buffer. It returns a Delivery, which is the future of the record: many records are
// sent together, and the program waits for their outcomes later.
func ExampleProducer_Enqueue() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	ctx := context.Background()
	var deliveries []omnibus.Delivery
	for _, text := range []string{"a book", "a pen", "a lamp"} {
		d, err := p.Enqueue(ctx, omnibus.Record{Topic: "orders", Value: []byte(text)})
		if err != nil {
			log.Fatal(err)
		}
		deliveries = append(deliveries, d)
	}
	for _, d := range deliveries {
		ack, err := d.Wait(ctx)
		fmt.Println(ack.Offset, err)
	}
	// Output:
	// 0 <nil>
	// 1 <nil>
	// 2 <nil>
}

// The program does not wait for the outcomes. Failures are still reported to Config.OnFailure, the log and Stats.
func ExampleProducer_Enqueue_oneWay() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{
		Brokers:   brokers,
		OnFailure: func(err *omnibus.RecordError) { log.Print("lost a click: ", err) },
	})
	if err != nil {
		log.Fatal(err)
	}
	for range 1000 {
		if _, err := p.Enqueue(context.Background(), omnibus.Record{Topic: "clicks", Value: []byte("click")}); err != nil {
			log.Print(err) // the record was not accepted, so OnFailure is not called
		}
	}
	if err := p.Close(); err != nil { // sends the remaining records
		log.Fatal(err)
	}
	fmt.Println(p.Stats().Acked, "clicks")
	// Output: 1000 clicks
}

// EnqueueFunc reports the outcome to a callback. One callback can serve all records, because Tag identifies the record.
func ExampleProducer_EnqueueFunc() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}

	orders := []string{"a book", "a pen", "a lamp"}
	done := func(ack omnibus.Ack, err error) {
		if err != nil {
			fmt.Printf("%s: lost: %v\n", orders[ack.Tag], err)
			return
		}
		fmt.Printf("%s: offset %d\n", orders[ack.Tag], ack.Offset)
	}
	for i, text := range orders {
		err := p.EnqueueFunc(context.Background(), omnibus.Record{Topic: "orders", Value: []byte(text), Tag: uint64(i)}, done)
		if err != nil {
			log.Fatal(err) // the record was not accepted, so done is not called
		}
	}
	p.Close() // also waits for callbacks
	// Output:
	// a book: offset 0
	// a pen: offset 1
	// a lamp: offset 2
}

// SendAll sends all records, even if some fail, and returns the outcomes in the order of the records.
func ExampleProducer_SendAll() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	results := p.SendAll(context.Background(), []omnibus.Record{
		{Topic: "orders", Value: []byte("a book")},
		{Topic: "no such name!", Value: []byte("a pen")},
		{Topic: "orders", Value: []byte("a lamp")},
	})
	for i, result := range results {
		if result.Err != nil {
			fmt.Printf("%d: refused, safe to send again: %v\n", i, omnibus.NotWritten(result.Err))
			continue
		}
		fmt.Printf("%d: offset %d\n", i, result.Ack.Offset)
	}
	// Output:
	// 0: offset 0
	// 1: refused, safe to send again: true
	// 2: offset 1
}

// Shutdown sends the accepted records until its context ends. Its error has the number of lost records.
func ExampleProducer_Shutdown() {
	brokers, stop := startCluster()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a book")}); err != nil {
		log.Fatal(err)
	}

	stop() // the cluster becomes unavailable
	if _, err := p.Enqueue(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a pen")}); err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	var unsent *omnibus.UnsentError
	if err := p.Shutdown(ctx); errors.As(err, &unsent) {
		fmt.Println("lost:", unsent.NotWritten+unsent.Unknown)
	}
	// Output: lost: 1
}

// Close is Shutdown with a timeout of Config.CloseTimeout, 30 seconds by default. It can be deferred, but its error
// should be checked.
func ExampleProducer_Close() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	var told atomic.Int64
	for range 10 {
		err := p.EnqueueFunc(context.Background(), omnibus.Record{Topic: "orders"}, func(omnibus.Ack, error) { told.Add(1) })
		if err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println(p.Close())
	fmt.Println(told.Load(), "callbacks have run")
	_, err = p.Send(context.Background(), omnibus.Record{Topic: "orders"})
	fmt.Println(errors.Is(err, omnibus.ErrClosed))
	// Output:
	// <nil>
	// 10 callbacks have run
	// true
}

// A configuration file of Java's tools also configures this producer.
func ExampleParseProperties_open() {
	brokers, stop := startCluster()
	defer stop()

	file := `
compression.type = zstd
linger.ms        = 20
acks             = all
`
	config, notes, err := omnibus.ParseProperties(strings.NewReader(file))
	if err != nil {
		log.Fatal(err) // has all errors, with their lines
	}
	config.Brokers = brokers
	p, err := omnibus.Open(context.Background(), config)
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	ack, err := p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a book")})
	fmt.Println(len(notes), "notes,", "offset", ack.Offset, err)
	// Output: 0 notes, offset 0 <nil>
}

// Ping is suitable for a readiness probe. Its deadline should be shorter than the timeout of the probe.
func ExampleProducer_Ping() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	health := func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
		defer cancel()
		if err := p.Ping(ctx); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable) // "the cluster last answered 42s ago: …"
		}
	}
	http.HandleFunc("GET /readyz", health)

	w := httptest.NewRecorder()
	health(w, httptest.NewRequest("GET", "/readyz", nil))
	fmt.Println(w.Code)
	// Output: 200
}

// EnqueueAll makes any source exactly once: its position is stored atomically with its records, so a restart continues
// where the journal ends, however the previous process ended.
func ExampleProducer_EnqueueAll() {
	brokers, stop := startCluster()
	defer stop()
	dir, err := os.MkdirTemp("", "journal")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	run := func(ctx context.Context, source []string) error {
		p, err := omnibus.Open(ctx, omnibus.Config{Brokers: brokers, Journal: journal.Dir(dir)})
		if err != nil {
			return err
		}
		defer p.Close()
		next := 0
		if value, found, err := p.Note(ctx, "next"); err != nil {
			return err
		} else if found {
			next, _ = strconv.Atoi(string(value))
		}
		for ; next < len(source); next++ {
			records := []omnibus.Record{{Topic: "orders", Value: []byte(source[next])}}
			note := omnibus.JournalNote{Name: "next", Value: []byte(strconv.Itoa(next + 1))}
			if _, err := p.EnqueueAll(ctx, records, note); err != nil {
				return err
			}
			fmt.Println("enqueued", source[next])
		}
		return nil
	}
	for _, source := range [][]string{{"placed", "paid"}, {"placed", "paid", "shipped"}} {
		if err := run(context.Background(), source); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// enqueued placed
	// enqueued paid
	// enqueued shipped
}
