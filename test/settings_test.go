package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// settingsFile has a line for each change of a setting: the method, the setting, and Kafka's answer.
var settingsFile = filepath.Join("testdata", "topic-settings.txt")

// TestSettingsAreAnsweredAsKafkaDoes makes the changes in the file on real Kafka and on the embedded broker.
//
//	go test -run TestSettingsAreAnsweredAsKafkaDoes . [-update]
func TestSettingsAreAnsweredAsKafkaDoes(t *testing.T) {
	t.Parallel()
	t.Run("embedded", func(t *testing.T) {
		broker, err := embedded.Open(embedded.Config{Dir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		defer broker.Close()
		compareSettings(t, broker.Addr())
	})
	t.Run("Kafka", func(t *testing.T) {
		k := kafkatest.StartKafka(t, 1)
		if *update {
			writeSettings(t, k.Brokers()[0])
			return
		}
		compareSettings(t, k.Brokers()[0])
	})
}

// compareSettings fails the test for each line to which the broker gives another answer.
func compareSettings(t *testing.T, addr string) {
	want, got := playSettings(t, addr)
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("line %d:\n got %s\nwant %s", i+1, got[i], want[i])
		}
	}
}

func writeSettings(t *testing.T, addr string) {
	_, got := playSettings(t, addr)
	if err := os.WriteFile(settingsFile, []byte(strings.Join(got, "\n")), 0o644); err != nil {
		t.Fatal(err)
	}
}

// playSettings returns the lines of the file, and the same lines with the broker's answers.
func playSettings(t *testing.T, addr string) (want, got []string) {
	data, err := os.ReadFile(settingsFile)
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	want = strings.Split(string(data), "\n")
	for i, line := range want {
		change, _, _ := strings.Cut(line, "\t")
		how, what, ok := strings.Cut(strings.TrimRight(change, " "), " ")
		if !ok || how == "#" {
			got = append(got, line)
			continue
		}
		s := settingChange{t: t, client: client, how: how, what: strings.TrimLeft(what, " "), topic: fmt.Sprintf("settings-%d", i)}
		got = append(got, change+"\t"+s.play())
	}
	return want, got
}

// settingChange is a line of the file.
type settingChange struct {
	t         *testing.T
	client    *kgo.Client
	how, what string
	topic     string
}

// play first only validates the change, then makes it, and returns the name of the answer.
func (s *settingChange) play() string {
	if !strings.HasSuffix(s.how, "create") {
		s.create(false, nil)
	}
	validated, done := s.change(true), s.change(false)
	if validated != done {
		return fmt.Sprintf("%s, but when only validated %s", done, validated)
	}
	return done
}

func (s *settingChange) change(validateOnly bool) string {
	how, ofBroker := strings.CutPrefix(s.how, "broker-")
	resource, name := kmsg.ConfigResourceTypeTopic, s.topic
	if ofBroker {
		resource, name = kmsg.ConfigResourceTypeBroker, ""
	}
	switch how {
	case "create":
		return s.create(validateOnly, s.settings())
	case "replace":
		return s.replace(resource, name, validateOnly)
	}
	operations := map[string]kmsg.IncrementalAlterConfigOp{
		"set": kmsg.IncrementalAlterConfigOpSet, "delete": kmsg.IncrementalAlterConfigOpDelete,
		"append": kmsg.IncrementalAlterConfigOpAppend, "subtract": kmsg.IncrementalAlterConfigOpSubtract,
	}
	operation, ok := operations[how]
	if !ok {
		s.t.Fatalf("%q is no way to change a setting", s.how)
	}
	return s.alter(resource, name, operation, validateOnly)
}

// settings returns the settings of the line, which are separated by semicolons.
func (s *settingChange) settings() [][2]*string {
	var settings [][2]*string
	for setting := range strings.SplitSeq(s.what, ";") {
		name, value, given := strings.Cut(setting, "=")
		pair := [2]*string{&name, &value}
		if !given || value == "<null>" {
			pair[1] = nil
		}
		settings = append(settings, pair)
	}
	return settings
}

func (s *settingChange) create(validateOnly bool, settings [][2]*string) string {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = s.topic, 1, 1
	for _, pair := range settings {
		config := kmsg.NewCreateTopicsRequestTopicConfig()
		config.Name, config.Value = *pair[0], pair[1]
		topic.Configs = append(topic.Configs, config)
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.TimeoutMillis, request.ValidateOnly = int32(testutil.Timeout.Milliseconds()), validateOnly
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(s.t.Context(), s.client)
	if err != nil {
		s.t.Fatalf("%s %s: %v", s.how, s.what, err)
	}
	return s.answer(response.Topics[0].ErrorCode, response.Topics[0].ErrorMessage)
}

func (s *settingChange) replace(resource kmsg.ConfigResourceType, name string, validateOnly bool) string {
	asked := kmsg.NewAlterConfigsRequestResource()
	asked.ResourceType, asked.ResourceName = resource, name
	for _, pair := range s.settings() {
		config := kmsg.NewAlterConfigsRequestResourceConfig()
		config.Name, config.Value = *pair[0], pair[1]
		asked.Configs = append(asked.Configs, config)
	}
	request := kmsg.NewPtrAlterConfigsRequest()
	request.ValidateOnly = validateOnly
	request.Resources = append(request.Resources, asked)
	response, err := request.RequestWith(s.t.Context(), s.client)
	if err != nil {
		s.t.Fatalf("%s %s: %v", s.how, s.what, err)
	}
	return s.answer(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage)
}

func (s *settingChange) alter(resource kmsg.ConfigResourceType, name string, operation kmsg.IncrementalAlterConfigOp, validateOnly bool) string {
	asked := kmsg.NewIncrementalAlterConfigsRequestResource()
	asked.ResourceType, asked.ResourceName = resource, name
	for _, pair := range s.settings() {
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		config.Name, config.Value, config.Op = *pair[0], pair[1], operation
		asked.Configs = append(asked.Configs, config)
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.ValidateOnly = validateOnly
	request.Resources = append(request.Resources, asked)
	response, err := request.RequestWith(s.t.Context(), s.client)
	if err != nil {
		s.t.Fatalf("%s %s: %v", s.how, s.what, err)
	}
	return s.answer(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage)
}

// answer returns the name of the error code. It logs the broker's message.
func (s *settingChange) answer(code int16, text *string) string {
	if code == 0 {
		return "done"
	}
	if text != nil {
		s.t.Logf("%s %s: %s", s.how, s.what, *text)
	}
	if err := kerr.TypedErrorForCode(code); err != nil {
		return err.Message
	}
	return fmt.Sprint(code)
}
