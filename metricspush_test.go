package omnibus_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// onSubscribers runs a test against a broker that wants all metrics every 30 seconds.
func onSubscribers(t *testing.T, config omnibus.Config, test func(*testing.T, *kafkatest.Cluster, *omnibus.Producer)) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(1), kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))
		config.Brokers, config.Dial = c.Brokers(), c.Dial
		p, err := omnibus.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		test(t, c, p)
	})
}

func sendWithin(t *testing.T, p *omnibus.Producer, topic string, d time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	if _, err := p.Send(ctx, omnibus.Record{Topic: topic}); err != nil {
		t.Error(err)
	}
}

func TestABrokerThatHangsOverMetricsHoldsNoRecordUp(t *testing.T) {
	onSubscribers(t, omnibus.Config{}, func(t *testing.T, c *kafkatest.Cluster, p *omnibus.Producer) {
		sendWithin(t, p, "a", time.Second)
		pushes := c.Swallow(kmsg.PushTelemetry, kafkatest.Always)
		time.Sleep(46 * time.Second)
		if pushes.Hits() != 1 {
			t.Errorf("%d pushes", pushes.Hits())
		}
		sendWithin(t, p, "b", 100*time.Millisecond) // whose metadata is not known yet
		begun := time.Now()
		if err := p.Close(); err != nil || time.Since(begun) > 1100*time.Millisecond {
			t.Errorf("closed after %v: %v", time.Since(begun), err)
		}
	})
}

func TestMetricsArePushedUnlessThatIsDisabled(t *testing.T) {
	for _, disabled := range []bool{false, true} {
		onSubscribers(t, omnibus.Config{DisableMetricsPush: disabled}, func(t *testing.T, c *kafkatest.Cluster, p *omnibus.Producer) {
			asked, pushed := c.Observe(kmsg.GetTelemetrySubscriptions), c.Observe(kmsg.PushTelemetry)
			sendWithin(t, p, "a", time.Second)
			time.Sleep(time.Minute)
			p.Close()
			if (asked.Hits() == 0) != disabled || (pushed.Hits() < 2) != disabled {
				t.Errorf("disabled %v: asked %d times, %d pushes", disabled, asked.Hits(), pushed.Hits())
			}
		})
	}
}
