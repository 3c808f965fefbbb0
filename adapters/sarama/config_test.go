package omnisarama

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestFieldsThatCannotBeHonouredAreNamed(t *testing.T) {
	for field, set := range map[string]func(*sarama.Config){
		"Producer.RequiredAcks":     func(c *sarama.Config) { c.Producer.RequiredAcks = 2 },
		"Producer.Return.Successes": func(c *sarama.Config) { c.Producer.Return.Successes = false },
		"Producer.Partitioner":      func(c *sarama.Config) { c.Producer.Partitioner = nil },
		"Net.Proxy.Dialer":          func(c *sarama.Config) { c.Net.Proxy.Enable = true },
		"Net.SASL.Handshake": func(c *sarama.Config) {
			login := &c.Net.SASL
			login.Enable, login.User, login.Password, login.Handshake = true, "u", "p", false
		},
		"Net.SASL.GSSAPI.AuthType": func(c *sarama.Config) { ticketOf(c).AuthType, ticketOf(c).Password = sarama.KRB5_USER_AUTH, "p" },
		"Net.SASL.GSSAPI.BuildSpn": func(c *sarama.Config) {
			ticketOf(c).BuildSpn = func(service, host string) string { return service + host }
		},
		"Net.SASL.GSSAPI: ": func(c *sarama.Config) { ticketOf(c).KeyTabPath = "missing" },
	} {
		c := settings()
		set(c)
		_, err := NewSyncProducer([]string{"localhost:9092"}, c)
		if _, ok := err.(sarama.ConfigurationError); !ok || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: %v", field, err)
		}
	}
}

func ticketOf(c *sarama.Config) *sarama.GSSAPIConfig {
	k := &c.Net.SASL.GSSAPI
	if !c.Net.SASL.Enable {
		c.Net.SASL.Enable, c.Net.SASL.Mechanism = true, sarama.SASLTypeGSSAPI
		*k = sarama.GSSAPIConfig{AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: "k", KerberosConfigPath: "c", ServiceName: "kafka", Username: "u", Realm: "R"}
	}
	return k
}

// TestEveryFieldIsAccountedFor fails if sarama has a new field. Support the field or reject it, and add it here.
func TestEveryFieldIsAccountedFor(t *testing.T) {
	known := strings.Fields(`
		Net.MaxOpenRequests Net.DialTimeout Net.ReadTimeout Net.WriteTimeout Net.ResolveCanonicalBootstrapServers Net.TLS.Enable Net.TLS.Config
		Net.SASL.Enable Net.SASL.Mechanism Net.SASL.Version Net.SASL.Handshake Net.SASL.AuthIdentity Net.SASL.User Net.SASL.Password
		Net.SASL.SCRAMAuthzID Net.SASL.SCRAMClientGeneratorFunc Net.SASL.TokenProvider Net.SASL.GSSAPI.AuthType Net.SASL.GSSAPI.KeyTabPath
		Net.SASL.GSSAPI.CCachePath Net.SASL.GSSAPI.KerberosConfigPath Net.SASL.GSSAPI.ServiceName Net.SASL.GSSAPI.Username
		Net.SASL.GSSAPI.Password Net.SASL.GSSAPI.Realm Net.SASL.GSSAPI.DisablePAFXFAST Net.SASL.GSSAPI.BuildSpn Net.KeepAlive Net.LocalAddr
		Net.Proxy.Enable Net.Proxy.Dialer Metadata.Retry.Max Metadata.Retry.Backoff Metadata.Retry.BackoffFunc Metadata.RefreshFrequency
		Metadata.Full Metadata.Timeout Metadata.AllowAutoTopicCreation Metadata.SingleFlight Producer.MaxMessageBytes Producer.RequiredAcks
		Producer.Timeout Producer.Compression Producer.CompressionLevel Producer.Partitioner Producer.Idempotent Producer.Transaction.ID
		Producer.Transaction.Timeout Producer.Transaction.Retry.Max Producer.Transaction.Retry.Backoff Producer.Transaction.Retry.BackoffFunc
		Producer.Return.Successes Producer.Return.Errors Producer.Flush.Bytes Producer.Flush.Messages Producer.Flush.Frequency
		Producer.Flush.MaxMessages Producer.Retry.Max Producer.Retry.Backoff Producer.Retry.BackoffFunc Producer.Retry.MaxBufferLength
		Producer.Retry.MaxBufferBytes Producer.Interceptors ClientID RackID ChannelBufferSize ApiVersionsRequest Version MetricRegistry
		Producer.TopicMaxMessageBytes`)
	var walk func(name string, of reflect.Type)
	walk = func(name string, of reflect.Type) {
		if of.Kind() != reflect.Struct || of == reflect.TypeFor[sarama.KafkaVersion]() {
			if !slices.Contains(known, name) {
				t.Errorf("nothing is said of %s", name)
			}
			return
		}
		for field := range of.Fields() {
			if name != "" || field.Name != "Admin" && field.Name != "Consumer" {
				walk(strings.TrimPrefix(name+"."+field.Name, "."), field.Type)
			}
		}
	}
	walk("", reflect.TypeFor[sarama.Config]())
}

func TestTopicMaxMessageBytesOverridesTheLimit(t *testing.T) {
	config := settings()
	field := reflect.ValueOf(&config.Producer).Elem().FieldByName("TopicMaxMessageBytes")
	if !field.IsValid() {
		t.Skip("this needs sarama 1.63")
	}
	field.Set(reflect.ValueOf(map[string]int{"small": 200, "large": 50_000}))
	config.Producer.MaxMessageBytes = 1000
	c := kafkatest.Start(t, kafkatest.Topic("small", 1), kafkatest.Topic("large", 1), kafkatest.Topic("other", 1))
	original, err := sarama.NewSyncProducer(c.Brokers(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer original.Close()
	adapter := newSync(t, c.Brokers(), config)
	for _, topic := range []string{"small", "large", "other"} {
		for _, size := range []int{10, 500, 20_000, 60_000} {
			_, _, want := original.SendMessage(text(topic, strings.Repeat("x", size)))
			if _, _, got := adapter.SendMessage(text(topic, strings.Repeat("x", size))); got != want {
				t.Errorf("%d bytes for %s: got %v, want %v", size, topic, got, want)
			}
		}
	}
}

func TestBrokersAreToldProducerTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, config := inMemory(t, kafkatest.Topic("orders", 1))
		for _, timeout := range []time.Duration{200 * time.Millisecond, 5 * time.Second, 7 * time.Second, 10 * time.Second} {
			config.Producer.Timeout = timeout
			told := c.Observe(kafkatest.Produce, kafkatest.When(func(r kmsg.Request) bool {
				return time.Duration(r.(*kmsg.ProduceRequest).TimeoutMillis)*time.Millisecond == timeout
			}))
			if _, _, err := newSync(t, c.Brokers(), config).SendMessage(text("orders", "v")); err != nil || told.Hits() != 1 {
				t.Errorf("%v: %v, told %d times", timeout, err, told.Hits())
			}
		}
	})
}

func TestSettingsMeanWhatTheyMeanToSarama(t *testing.T) {
	for name, test := range map[string]struct {
		set  func(*sarama.Config)
		want func(omnibus.Config) bool
	}{
		"as they are": {func(*sarama.Config) {}, func(c omnibus.Config) bool {
			return c.Linger == omnibus.None && c.Retries == 3 && c.RetryBackoff == 100*time.Millisecond && c.RequestTimeout == 30*time.Second && c.MaxInFlight == 5
		}},
		"the leader alone": {func(c *sarama.Config) { c.Producer.RequiredAcks = sarama.WaitForLocal }, func(c omnibus.Config) bool {
			return c.Acks == omnibus.AcksLeader && c.MaxInFlightPerPartition == 1
		}},
		"no retry": {func(c *sarama.Config) { c.Producer.Retry.Max = 0 }, func(c omnibus.Config) bool { return c.Retries == omnibus.None && c.MaxInFlightPerPartition == 1 }},
		"many slow retries": {func(c *sarama.Config) { c.Producer.Retry.Max, c.Producer.Retry.Backoff = 100, time.Minute }, func(c omnibus.Config) bool {
			return c.RetryBackoffMax == time.Minute && c.DeliveryTimeout > 100*time.Minute
		}},
		"nanoseconds": {func(c *sarama.Config) {
			c.Producer.Flush.Frequency, c.Producer.Retry.Backoff, c.Producer.Timeout = 5, 100, 1000
		}, func(c omnibus.Config) bool {
			return c.Linger == time.Microsecond && c.RetryBackoff == time.Millisecond && c.ReplicationTimeout == time.Millisecond
		}},
		"longer pauses": {func(c *sarama.Config) {
			c.Producer.Retry.BackoffFunc = sarama.NewExponentialBackoff(time.Second, 3*time.Second)
		}, func(c omnibus.Config) bool { return c.RetryBackoff > 0 && c.RetryBackoffMax > c.RetryBackoff }},
		"a message by itself":     {func(c *sarama.Config) { c.Producer.Flush.MaxMessages = 1 }, func(c omnibus.Config) bool { return c.BatchRecordsMax == 1 }},
		"a number without a time": {func(c *sarama.Config) { c.Producer.Flush.Messages = 100 }, func(c omnibus.Config) bool { return c.Linger == 0 }},
		"large messages": {func(c *sarama.Config) { c.Producer.MaxMessageBytes, c.Producer.Retry.MaxBufferBytes = 50<<20, 1 }, func(c omnibus.Config) bool {
			return c.BufferBytes > 100<<20
		}},
		"a level of zstd": {func(c *sarama.Config) {
			c.Producer.Compression, c.Producer.CompressionLevel = sarama.CompressionZSTD, 9
		}, func(c omnibus.Config) bool {
			return c.Compression == omnibus.CompressionZstd && c.CompressionLevel == 9
		}},
		"no refresh": {func(c *sarama.Config) { c.Metadata.RefreshFrequency = 0 }, func(c omnibus.Config) bool { return c.MetadataMaxAge == durationMax }},
	} {
		c := settings()
		test.set(c)
		config, err := convertConfig(c)
		if config.Brokers = []string{"localhost:9092"}; err == nil {
			err = config.Validate()
		}
		if err != nil || !test.want(config) {
			t.Errorf("%s: %v, %+v", name, err, config)
		}
	}
}

// franz implements sarama.SCRAMClient with franz-go's SCRAM.
type franz struct {
	session sasl.Session
	first   []byte
	done    bool
}

func (f *franz) Begin(user, password, _ string) (err error) {
	f.session, f.first, err = scram.Auth{User: user, Pass: password}.AsSha256Mechanism().Authenticate(context.Background(), "")
	return err
}

func (f *franz) Step(challenge string) (string, error) {
	if challenge == "" {
		return string(f.first), nil
	}
	done, answer, err := f.session.Challenge([]byte(challenge))
	f.done = done
	return string(answer), err
}

func (f *franz) Done() bool { return f.done }

func TestLoginsAreSaramas(t *testing.T) {
	for _, mechanism := range []string{sarama.SASLTypePlaintext, sarama.SASLTypeSCRAMSHA256} {
		c := kafkatest.Start(t, kafkatest.Topic("orders", 1), kafkatest.Kfake(kfake.EnableSASL(), kfake.Superuser(mechanism, "user", "secret")))
		config := settings()
		login := &config.Net.SASL
		login.Enable, login.Mechanism, login.User, login.Password = true, sarama.SASLMechanism(mechanism), "user", "secret"
		login.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return new(franz) }
		if _, _, err := newSync(t, c.Brokers(), config).SendMessage(text("orders", mechanism)); err != nil {
			t.Errorf("%s: %v", mechanism, err)
		}
	}
}
