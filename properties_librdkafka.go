package omnibus

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// choosePartitioner is the advice for a file that does not show whose partitioner applies.
const choosePartitioner = "add partitioner=consistent_random for that of librdkafka, or partitioner=murmur2_random for that of Java's client"

// FromLibrdkafka returns the Config for settings of librdkafka, such as a kafka.ConfigMap of confluent-kafka-go. Values
// may be strings, numbers and booleans. Java's names are accepted too, if librdkafka has no setting of that name.
//
// Keys go to the partitions that librdkafka gives them: the partitioner is consistent_random unless the settings name
// another. All other defaults are those of Config.
//
// The notes list the settings that have no effect, or a different one. An unknown name is an error, and so is a setting
// that the producer would not obey. The error joins all errors. As with [ParseProperties], the Config is not validated as
// a whole.
func FromLibrdkafka[V any](settings map[string]V) (Config, []Note, error) {
	var given []clientconfig.Setting
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		found, err := configMapSettings(name, settings[name])
		given, errs = append(given, found...), append(errs, err)
	}
	c, notes, err := translateLibrdkafka(given, true)
	return c, notes, errors.Join(append(errs, err)...)
}

// configMapSettings returns the settings in one entry of a ConfigMap.
func configMapSettings(name string, value any) (given []clientconfig.Setting, err error) {
	setting := clientconfig.Setting{Name: name, Origin: "the map"}
	_, isStringer := value.(fmt.Stringer)
	switch v := reflect.ValueOf(value); {
	case strings.HasPrefix(name, "go."): // they have no effect, and one is a channel
	case name == "default.topic.config" && v.Kind() == reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		for _, key := range keys {
			found, fault := configMapSettings(key.String(), v.MapIndex(key).Interface())
			given, err = append(given, found...), errors.Join(err, fault)
		}
		return given, err
	case isStringer, v.Kind() == reflect.String, v.Kind() == reflect.Bool, v.CanInt(), v.CanUint():
		setting.Value = fmt.Sprint(value)
	case v.CanFloat(): // numbers from JSON, which must not get an exponent
		setting.Value = strconv.FormatFloat(v.Float(), 'f', -1, 64)
	default:
		return nil, &ConfigError{JavaName: javaconfig.DisplayName(name, "-"), Value: fmt.Sprintf("of type %T", value), Want: "a string, a number or a boolean"}
	}
	return []clientconfig.Setting{setting}, nil
}

// parseLibrdkafkaFile does the work of ParseProperties for a file with librdkafka's names.
func parseLibrdkafkaFile(text string, showsPartitioner bool) (Config, []Note, error) {
	given, errs := clientconfig.Librdkafka.Read(text, func(line int) string { return fmt.Sprint("line ", line) })
	c, notes, err := translateLibrdkafka(given, showsPartitioner)
	for _, s := range given {
		if note := javaconfig.ValueSyntaxNote(s.Value); note != "" {
			notes = append(notes, Note{Line: s.Line, Name: javaconfig.DisplayName(s.Name, s.Value), Text: note})
		}
	}
	return c, notes, errors.Join(append(errs, err)...)
}

// translateLibrdkafka returns the Config for librdkafka's settings. Without defaultPartitioner they must name a partitioner,
// because either guess would move somebody's keys.
func translateLibrdkafka(given []clientconfig.Setting, defaultPartitioner bool) (c Config, notes []Note, err error) {
	result, _ := javaNames().Translate(clientconfig.Librdkafka, given, nil)
	settings, errs := result.Settings, result.Errors
	if defaultPartitioner {
		settings = append(clientconfig.Librdkafka.Defaults(), settings...)
	} else if !slices.ContainsFunc(settings, clientconfig.Setting.IsPartitioner) {
		errs = append(errs, &ConfigError{JavaName: "partitioner", Value: "not set", Want: "the partitioner that filled the topics: " + choosePartitioner})
	}
	for _, n := range result.Notes {
		notes = append(notes, Note{Line: n.Line, Name: n.Name, Text: n.Text})
	}
	for _, s := range settings {
		note, err := c.Set(s.Name, s.Value)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", s.Origin, err))
		}
		if note != "" {
			notes = append(notes, Note{Line: s.Line, Name: s.Name, Text: note})
		}
	}
	return c, notes, errors.Join(errs...)
}
