//go:build perf

package test

import (
	"os"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/advice"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestPerfAdviceComesTrueOnBrokers tries some loads on brokers inside the process. With OMNIBUS_ADVICE=real it tries all of
// them on three nodes of Kafka, which needs an otherwise idle machine.
func TestPerfAdviceComesTrueOnBrokers(t *testing.T) {
	real := os.Getenv("OMNIBUS_ADVICE") == "real"
	var brokers []string
	var create func(string, int)
	if real {
		kafkatest.RequireKafka(t)
		k := kafkatest.StartKafka(t, 3, kafkatest.FullSpeed(), kafkatest.Property("default.replication.factor", "1"),
			kafkatest.Property("min.insync.replicas", "1")) // so that two cores are enough
		brokers, create = k.Brokers(), func(name string, partitions int) { k.CreateTopic(name, partitions, nil) }
		warm := advisedLoads()[0] // so that the JVM compiles the brokers' code before the measurement
		warm.name = "warm"
		create(warm.name, warm.partitions)
		for range 5 {
			_ = warm.run(t, omnibus.Config{Brokers: brokers}, func(*advice.Observer) {})
		}
	} else {
		c := kafkatest.Start(t)
		brokers, create = c.Brokers(), func(name string, partitions int) { c.CreateTopic(name, partitions, nil) }
	}
	for _, l := range advisedLoads() {
		if !real && !l.quick {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			create(l.name, l.partitions)
			l.config.Brokers = brokers
			if err := l.try(t); err != nil {
				t.Error(err)
			}
		})
	}
}
