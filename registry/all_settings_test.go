package registry

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

// settingReaders turn the settings of a client into a value that differs if their effect does.
var settingReaders = map[string]func(map[string]string) (any, error){
	"java": func(settings map[string]string) (any, error) {
		var file strings.Builder
		for name, value := range settings {
			fmt.Fprintf(&file, "%s=%s\n", name, value)
		}
		config, _, err := omnibus.ParseProperties(strings.NewReader(file.String()))
		return config, err
	},
	"librdkafka": func(settings map[string]string) (any, error) {
		config, _, err := omnibus.FromLibrdkafka(settings)
		return config, err
	},
	"registry": func(settings map[string]string) (any, error) {
		config, err := Properties(settings, nil)
		options := fmt.Sprint(applyOptions(config.Key), applyOptions(config.Value))
		config.Key, config.Value = nil, nil // functions cannot be compared
		return []any{config, options}, err
	},
}

// The table has each name of Java's producer 4.4, of librdkafka's 2.17, and of Confluent's serializers 8.5, with a value other than its
// default. Its last column says whether that is obeyed, an error, or harmless.
func TestNoSettingIsDroppedUnlessItIsHarmless(t *testing.T) {
	table, err := os.ReadFile("../testdata/all-settings.tsv")
	if err != nil {
		t.Fatal(err)
	}

	_, rows, _ := strings.Cut(strings.TrimSpace(string(table)), "\n")
	for row := range strings.SplitSeq(rows, "\n") {
		cells := strings.Split(row, "\t")
		client, name, value, beside, want := cells[0], cells[1], cells[2], cells[3], cells[4]

		settings := make(map[string]string)
		for other := range strings.FieldsSeq(beside) {
			name, value, _ := strings.Cut(other, "=")
			settings[name] = value
		}
		without, err := settingReaders[client](settings)
		if err != nil {
			t.Fatalf("%s: %s: %v", client, beside, err)
		}

		settings[name] = value
		with, err := settingReaders[client](settings)
		got := "obeyed"
		if err != nil {
			got = "error"
		} else if reflect.DeepEqual(with, without) {
			got = "harmless"
		}
		if got != want {
			t.Errorf("%s: %s=%s is %s, want %s (%v)", client, name, value, got, want, err)
		}
	}
}
