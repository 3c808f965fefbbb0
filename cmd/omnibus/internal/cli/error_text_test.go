package cli

import (
	"errors"
	"strings"
	"testing"
)

func TestErrorsNameSettingsAndNotFields(t *testing.T) {
	for text, want := range map[string]string{
		"make it smaller, or raise Config.MaxRequestBytes":               "make it smaller, or raise max.request.size",
		"topic creation is disabled (Config.DisableTopicCreation)":       "topic creation is disabled (omnibus.allow.auto.create.topics)",
		"(ssl.truststore.location, or RootCAs in Config.TLS)":            "(--tls-ca, or ssl.truststore.location)",
		"create it, for example with kafka-topics.sh --create --topic t": "create it, for example with omnibus topic create t",
		`Brokers (bootstrap.servers) is "x"`:                             `bootstrap.servers is "x"`,
		"User (kafka.example) stays":                                     "User (kafka.example) stays",
		"Config.Journal: journal: j is in use":                           "journal: j is in use",
		"set journal.Journal.Again (--on-doubt again)":                   "set --on-doubt again",
		`-X: "Config.MaxRequestBytes" is unknown`:                        `-X: "Config.MaxRequestBytes" is unknown`,
		"Config.Unheard stays":                                           "Config.Unheard stays",
	} {
		if got := new(ErrorRewriter).Rewrite(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

// A command that is stopped has seconds to write the dead letters of a full buffer, each with such a text.
func TestWordsAreCheapEnoughForEachDeadLetter(t *testing.T) {
	const text = "buffer.memory is full: raise Config.BufferBytes; waited MaxBlock (max.block.ms)"
	var words ErrorRewriter
	if objects := testing.AllocsPerRun(100, func() { words.Rewrite(text) }); objects > 30 {
		t.Errorf("%v heap objects", objects)
	}
}

func TestLogger_NamesSettingsInErrorsAndTheirTexts(t *testing.T) {
	const text = "raise Config.MaxRequestBytes"
	var log strings.Builder
	(&Factory{IO: &IO{Err: &log}}).Logger().Warn("rejected", "error", text, "cause", errors.New(text), "option", text)
	if strings.Count(log.String(), "raise max.request.size") != 3 {
		t.Errorf("got %q", &log)
	}
}
