package omnibus_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// startClusterThat is like startCluster, but the broker answers each Produce request according to fate.
func startClusterThat(fate sim.ScriptAction) (brokers []string, stop func()) {
	cluster, err := sim.Start(sim.Options{Loopback: true, AutoCreate: 1})
	if err != nil {
		log.Fatal(err)
	}
	cluster.SetScript(sim.ScriptAll(sim.Produce, fate))
	return cluster.Brokers(), cluster.Close
}

// startSlowCluster is like startCluster, but the broker answers no Produce request until answer is called.
func startSlowCluster() (brokers []string, answer, stop func()) {
	cluster, err := sim.Start(sim.Options{Loopback: true, AutoCreate: 1})
	if err != nil {
		log.Fatal(err)
	}
	answered := make(chan struct{})
	cluster.SetScript(func(r sim.Request) sim.ScriptAction {
		if r.API == sim.Produce {
			<-answered
		}
		return sim.ScriptAction{}
	})
	return cluster.Brokers(), func() { close(answered) }, cluster.Close
}

// A record that was not acknowledged has one of two outcomes: it is certainly not in the log, or this is unknown.
func ExampleNotWritten() {
	brokers, stop := startClusterThat(sim.ScriptAction{Refusal: &sim.Rejection{Code: kerr.TopicAuthorizationFailed.Code}})
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	_, err = p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a book")})
	switch {
	case err == nil:
		fmt.Println("written")
	case omnibus.NotWritten(err):
		fmt.Println("not written: it may be sent again")
	case omnibus.Unknown(err):
		fmt.Println("nobody can tell: look before sending it again")
	}
	// Output: not written: it may be sent again
}

// The broker has written the record, but its answer never arrives. The outcome is then unknown.
func ExampleUnknown() {
	brokers, stop := startClusterThat(sim.ScriptAction{End: sim.ResponseDropped})
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{
		Brokers: brokers, Logger: slog.New(slog.DiscardHandler),
		Linger: omnibus.None, RequestTimeout: 3 * time.Second, DeliveryTimeout: 3 * time.Second,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	_, err = p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a book")})
	fmt.Println("unknown:", omnibus.Unknown(err))
	fmt.Println("because its time ran out:", errors.Is(err, omnibus.ErrDeliveryTimeout))
	// Output:
	// unknown: true
	// because its time ran out: true
}

// BrokerError has the error code and the message of the broker. The errors of franz-go have the names of the codes.
func ExampleBrokerError() {
	brokers, stop := startClusterThat(sim.ScriptAction{Refusal: &sim.Rejection{Code: kerr.PolicyViolation.Code, Message: "orders are closed on Sundays"}})
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	_, err = p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a book")})
	var refusal *omnibus.BrokerError
	fmt.Println(errors.As(err, &refusal), errors.Is(err, kerr.PolicyViolation))
	fmt.Println(refusal.Code, refusal.Message)
	// Output:
	// true true
	// 44 orders are closed on Sundays
}

// While OnFailure runs, it can read the failed record, for example to store it elsewhere.
func ExampleRecordError_Record() {
	brokers, stop := startClusterThat(sim.ScriptAction{Refusal: &sim.Rejection{Code: kerr.PolicyViolation.Code}})
	defer stop()
	keep := func(err *omnibus.RecordError) {
		if r, ok := err.Record(); ok {
			fmt.Printf("kept: %s = %s, may be in the log: %v\n", r.Key, r.Value, !err.NotWritten())
		}
	}
	p, err := omnibus.Open(context.Background(), omnibus.Config{
		Brokers: brokers, Logger: slog.New(slog.DiscardHandler), OnFailure: keep,
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, item := range []string{"a book", "a pen"} {
		r := omnibus.Record{Topic: "orders", Key: []byte("42"), Value: []byte(item)}
		if _, err := p.Enqueue(context.Background(), r); err != nil {
			log.Fatal(err)
		}
	}
	p.Close()
	// Output:
	// kept: 42 = a book, may be in the log: false
	// kept: 42 = a pen, may be in the log: false
}

// The context limits only the wait. If it ends first, delivery continues, and the caller can wait again.
func ExamplePendingError() {
	brokers, answer, stop := startSlowCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	short, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	d, err := p.Enqueue(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("a book")})
	if err != nil {
		log.Fatal(err)
	}
	_, err = d.Wait(short)
	var pending *omnibus.PendingError
	if errors.As(err, &pending) {
		answer()
		ack, err := pending.Delivery.Wait(context.Background())
		fmt.Println("in the end it is at offset", ack.Offset, err)
	}
	// Output: in the end it is at offset 0 <nil>
}

// TryEnqueue is for code that must not block. It returns an error if a record cannot be accepted immediately.
func ExampleProducer_TryEnqueue() {
	brokers, stop := startCluster()
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{Brokers: brokers})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	// The record is accepted even if no broker has responded yet.
	_, err = p.TryEnqueue(context.Background(), omnibus.Record{Topic: "clicks", Value: []byte("click")})
	if errors.Is(err, omnibus.ErrBufferFull) {
		fmt.Println("no room: drop it, or slow down")
	}
	fmt.Println("accepted:", err == nil)
	// Output:
	// accepted: true
}

// With HaltOnFailure, no record can overtake one that failed: its partition accepts no more records.
func ExampleErrHalted() {
	brokers, stop := startClusterThat(sim.ScriptAction{Refusal: &sim.Rejection{Code: kerr.PolicyViolation.Code}})
	defer stop()
	p, err := omnibus.Open(context.Background(), omnibus.Config{
		Brokers: brokers, HaltOnFailure: true, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()

	_, err = p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("open the account")})
	fmt.Println(errors.Is(err, kerr.PolicyViolation), errors.Is(err, omnibus.ErrHalted))
	_, err = p.Send(context.Background(), omnibus.Record{Topic: "orders", Value: []byte("take money from it")})
	fmt.Println(errors.Is(err, omnibus.ErrHalted))
	// Output:
	// true false
	// true
}
