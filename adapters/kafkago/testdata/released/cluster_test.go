// Package released is where released_test.go runs kafka-go's own tests. This file has the cluster and the helpers that
// they expect.
package released

import (
	"crypto/rand"
	"testing"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

var (
	cluster                        *kafkatest.Kafka
	broker, saslBroker, deadBroker string
	user, password                 = kafkatest.User, kafkatest.Password
)

func TestWriter(t *testing.T) {
	cluster = kafkatest.StartKafka(t, 1, kafkatest.Secured(kafkatest.NewSecurity(t)))
	broker, saslBroker = cluster.Brokers()[0], cluster.SecureBrokers(kafkatest.ListenerSASL)[0]
	dead := kafkatest.NewProxy(t, broker)
	dead.Refuse(true)
	deadBroker = dead.Addr()
	testWriter(t)
}

func makeTopic() string { return rand.Text() }

func createTopic(_ *testing.T, topic string, partitions int) {
	cluster.CreateTopic(topic, partitions, nil)
}

func deleteTopic(*testing.T, string) {} // the cluster ends with the test
