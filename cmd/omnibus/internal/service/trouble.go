package service

import (
	"log/slog"

	"github.com/omnibus-kafka/omnibus/internal/health"
)

// troubleKey is the attribute that has the kind in a line about a trouble.
const troubleKey = "trouble"

// messages has the log's lines for each kind of trouble.
var messages = map[health.Kind]struct{ began, ended string }{
	health.Doubt:    {"a topic is in doubt, and its records wait for an operator", "a topic is no longer in doubt"},
	health.Database: {"the database cannot be used", "the database can be used again"},
	health.Journal:  {"the journal accepts no new records", "the journal accepts new records again"},
	health.Cluster:  {"the cluster is unavailable", "the cluster is available again"},
	health.Broker:   {"records wait for a broker", "records no longer wait for a broker"},
	health.Registry: {"the schema registry cannot be used", "the schema registry can be used again"},
	health.Source:   {"the source cannot be read", "the source can be read again"},
	health.File:     {"a file is left unsent", "a file is no longer left unsent"},
	health.Topic:    {"a topic's records wait", "a topic's records no longer wait"},
	health.Sending:  {"stored records are not being sent", "stored records are being sent again"},
	health.Input:    {"input is being rejected", "input is no longer being rejected"},
}

// logEvent writes the line for a change of the troubles.
func logEvent(log *slog.Logger, e health.Event) {
	attrs := []any{troubleKey, string(e.Kind), "event", string(e.Change)}
	switch {
	case e.Topic != "":
		attrs = append(attrs, "topic", e.Topic)
	case e.File != "":
		attrs = append(attrs, "file", e.File)
	case e.Broker != "":
		attrs = append(attrs, "broker", e.Broker)
	}
	attrs = append(attrs, "since", e.Since)

	switch e.Change {
	case health.Began:
		log.Warn(messages[e.Kind].began, append(attrs, "error", e.Error)...)
	case health.Ended:
		log.Info(messages[e.Kind].ended, append(attrs, "lasted", e.Lasted)...)
	case health.Unknown:
		log.Info("this process no longer sends, so it cannot see a trouble end", append(attrs, "lasted", e.Lasted)...)
	}
}
