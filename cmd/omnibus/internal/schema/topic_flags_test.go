package schema

import (
	"strings"
	"testing"
)

func TestATopicGetsTheFirstPatternThatMatchesOrElseTheRuleForAll(t *testing.T) {
	flags := TopicFlags{Value: []string{"latest", "orders.eu=3#shop.Order", "orders.*=2, audit=latest"}, Key: []string{"orders.*=1"}}
	rules, err := flags.Rules()
	if err != nil {
		t.Fatal(err)
	}

	topics := Topics{rules: rules}
	for topic, want := range map[string]Rule{
		"orders.eu": {Topics: "orders.eu", Version: 3, Message: "shop.Order"},
		"orders.us": {Topics: "orders.*", Version: 2},
		"audit":     {Topics: "audit"},
		"other":     {Topics: "*"},
	} {
		if got := topics.RuleFor(topic, false); *got != want {
			t.Errorf("%s has %+v, want %+v", topic, *got, want)
		}
	}
	if topics.RuleFor("orders.eu", true).Version != 1 || topics.RuleFor("audit", true) != nil {
		t.Error("the keys have the rules of the values")
	}
}

func TestAServicesSchemaIsLatestOrAVersion(t *testing.T) {
	for _, text := range []string{"", "0", "id:7", "order.avsc", "orders=", "=latest", "or ders=latest", "latest#", "orders,audit=latest"} {
		flags := TopicFlags{Key: []string{text}}
		if _, err := flags.Rules(); err == nil || !strings.Contains(err.Error(), "--key-schema is") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
