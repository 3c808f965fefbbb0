package live

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/advice"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/live"
)

// scene is a producer under load, with its page.
type scene struct {
	cluster  *kafkatest.Cluster
	producer *omnibus.Producer
	server   *httptest.Server
	url      string
	stopLoad func()
	advice   []advice.Advice // replaces the producer's advice, unless nil
}

// load is the load of a scene's producer.
type load struct {
	topics, partitions int
	rate               int // records per second
	config             omnibus.Config
}

// start starts the load. It stops when the test ends.
func start(t *testing.T, l load) *scene {
	t.Helper()
	if testing.Short() {
		t.Skip("it starts a browser")
	}
	options := []kafkatest.Option{kafkatest.Nodes(3)}
	for i := range l.topics {
		options = append(options, kafkatest.Topic(topicName(i), l.partitions))
	}
	s := &scene{cluster: kafkatest.Start(t, options...)}
	l.config.Brokers, l.config.Logger = s.cluster.Brokers(), slog.New(slog.DiscardHandler)
	l.config.ClientID = cmp.Or(l.config.ClientID, "<i>checkout</i>")
	p, err := omnibus.Open(t.Context(), l.config)
	if err != nil {
		t.Fatal(err)
	}
	s.producer = p
	s.stopLoad = l.run(t, p)
	mux := http.NewServeMux()
	handler := live.Handler(p)
	mux.Handle("/debug/omnibus/", handler)
	mux.HandleFunc("/debug/omnibus/advice", func(w http.ResponseWriter, r *http.Request) {
		if s.advice == nil {
			handler.ServeHTTP(w, r)
			return
		}
		_ = json.NewEncoder(w).Encode(s.advice)
	})
	s.server = httptest.NewServer(mux)
	t.Cleanup(s.server.Close)
	s.url = s.server.URL + "/debug/omnibus/"
	return s
}

func topicName(i int) string {
	names := []string{"orders", "payments", "clicks"}
	if i < len(names) {
		return names[i]
	}
	return fmt.Sprint("topic-", i)
}

// run sends the load until stop is called or the test ends. The end of the test closes the producer.
func (l load) run(t *testing.T, p *omnibus.Producer) (stop func()) {
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		l.send(ctx, p)
	}()
	t.Cleanup(func() {
		stop()
		<-ended
		p.Shutdown(ctx) // the remaining records are given up
	})
	return stop
}

// send distributes records over topics and keys. It sends a batch every few milliseconds to keep the rate.
func (l load) send(ctx context.Context, p *omnibus.Producer) {
	const period = 5 * time.Millisecond
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	began, sent := time.Now(), 0
	value := []byte(`{"item":17,"count":2}`)
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for due := int(time.Since(began).Seconds() * float64(l.rate)); sent < due; sent++ {
			key := fmt.Appendf(nil, "%d", sent*7919%100_003)
			if _, err := p.Enqueue(ctx, omnibus.Record{Topic: topicName(sent % l.topics), Key: key, Value: value}); err != nil {
				return
			}
		}
	}
}
