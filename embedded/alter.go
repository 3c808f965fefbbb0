package embedded

import (
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// settingsGuard checks requests that change settings before kfake handles them, because kfake accepts any value.
type settingsGuard struct {
	cluster  *kfake.Cluster
	defaults *defaults
	logger   *slog.Logger
}

func (g *settingsGuard) install() {
	hookRequests(g.cluster, keyDescribeConfigs, beforeDescribeConfigs)
	hookRequests(g.cluster, keyAlterConfigs, g.beforeAlterConfigs)
	hookRequests(g.cluster, keyIncrementalAlterConfigs, g.beforeIncrementalAlterConfigs)
}

// alteration is the part of a request that changes one topic or the broker.
type alteration struct {
	of      kmsg.ConfigResourceType
	name    string
	whole   bool // settings that the request does not name are reset to their defaults
	trial   bool // the request only validates the changes
	changes []settingChange
}

type settingChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

// refused is Kafka's error for an alteration; err is nil if it is accepted.
type refused struct {
	err  *kerr.Error
	text string
}

func (g *settingsGuard) beforeIncrementalAlterConfigs(request kmsg.Request) kmsg.Response {
	alter, ok := request.(*kmsg.IncrementalAlterConfigsRequest)
	if !ok {
		return nil
	}
	alterations := make([]alteration, len(alter.Resources))
	for i, r := range alter.Resources {
		alterations[i] = alteration{of: r.ResourceType, name: r.ResourceName, trial: alter.ValidateOnly, changes: r.Configs}
	}
	refusals := g.judge(alterations)
	response := alter.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	for i := range alterations {
		alter.Resources[i].Configs = alterations[i].changes
		answer := kmsg.NewIncrementalAlterConfigsResponseResource()
		answer.ResourceType, answer.ResourceName = alterations[i].of, alterations[i].name
		if refusals != nil {
			answer.ErrorCode, answer.ErrorMessage = refusals[i].err.Code, &refusals[i].text
		}
		response.Resources = append(response.Resources, answer)
	}
	if refusals == nil {
		return nil
	}
	return response
}

func (g *settingsGuard) beforeAlterConfigs(request kmsg.Request) kmsg.Response {
	alter, ok := request.(*kmsg.AlterConfigsRequest)
	if !ok {
		return nil
	}
	alterations := make([]alteration, len(alter.Resources))
	for i, r := range alter.Resources {
		alterations[i] = alteration{of: r.ResourceType, name: r.ResourceName, trial: alter.ValidateOnly, whole: true}
		for _, c := range r.Configs {
			alterations[i].set(c.Name, c.Value)
		}
	}
	refusals := g.judge(alterations)
	response := alter.ResponseKind().(*kmsg.AlterConfigsResponse)
	for i := range alterations {
		r := &alter.Resources[i]
		r.Configs = nil
		for _, c := range alterations[i].changes {
			config := kmsg.NewAlterConfigsRequestResourceConfig()
			config.Name, config.Value = c.Name, c.Value
			r.Configs = append(r.Configs, config)
		}
		answer := kmsg.NewAlterConfigsResponseResource()
		answer.ResourceType, answer.ResourceName = alterations[i].of, alterations[i].name
		if refusals != nil {
			answer.ErrorCode, answer.ErrorMessage = refusals[i].err.Code, &refusals[i].text
		}
		response.Resources = append(response.Resources, answer)
	}
	if refusals == nil {
		return nil
	}
	return response
}

// judge returns nil if kfake may handle the request. It may have replaced changes by others with the same effect. kfake accepts
// or refuses all resources together. So if one alteration is refused, all are, each with its own error.
func (g *settingsGuard) judge(alterations []alteration) []refused {
	refusals := make([]refused, len(alterations))
	good := true
	for i := range alterations {
		refusals[i] = g.check(&alterations[i])
		good = good && refusals[i].err == nil
	}
	if !good {
		for i := range refusals {
			if refusals[i].err == nil {
				refusals[i] = refused{kerr.InvalidRequest, "not done: other settings of the same request are refused"}
			}
		}
		return refusals
	}
	for i := range alterations {
		if alterations[i].of == kmsg.ConfigResourceTypeBroker {
			g.defaults.alter(&alterations[i])
		}
	}
	return nil
}

func (g *settingsGuard) check(a *alteration) refused {
	seen := make(map[string]bool)
	for _, c := range a.changes {
		switch {
		case c.Value == nil && c.Op != kmsg.IncrementalAlterConfigOpDelete:
			return refused{kerr.InvalidRequest, "no value for " + c.Name}
		case seen[c.Name]:
			return refused{kerr.InvalidRequest, c.Name + " is there twice"}
		}
		seen[c.Name] = true
	}
	switch a.of {
	case kmsg.ConfigResourceTypeTopic:
		if topic := g.cluster.TopicInfo(a.name); topic != nil {
			return g.checkTopic(a, topic)
		}
	case kmsg.ConfigResourceTypeBroker:
		return g.checkBroker(a)
	}
	return refused{}
}

// checkTopic validates a topic's settings as they would be after the changes.
func (g *settingsGuard) checkTopic(a *alteration, topic *kfake.TopicInfo) refused {
	settings := make(map[string]string)
	for _, name := range []string{minCompactionLag, maxCompactionLag} {
		if value := topic.Configs[name]; value != nil && !a.whole {
			settings[name] = *value
		}
	}
	for i := range a.changes {
		c := &a.changes[i]
		switch c.Op {
		case kmsg.IncrementalAlterConfigOpDelete:
			delete(settings, c.Name)
			continue
		case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
			if kind := topicSettings[c.Name].kind; kind != wordList && kind != replicasList {
				return refused{kerr.InvalidConfig, c.Name + " is no list, to which something could be added or taken away"}
			}
			value := edited(topic.Configs[c.Name], c)
			c.Op, c.Value = kmsg.IncrementalAlterConfigOpSet, &value
		}
		settings[c.Name] = *c.Value
	}
	if wrong := checkSettings(settings); wrong != "" {
		return refused{kerr.InvalidConfig, wrong}
	}
	if !a.trial {
		g.warnIdle(settings, a.name)
	}
	return refused{}
}

// edited returns a list after items were added or removed. If the list is not set, kfake would start from an empty one instead
// of the default.
func edited(current *string, c *settingChange) string {
	var items []string
	switch {
	case current != nil:
		items = splitList(*current)
	case c.Name == cleanupPolicy:
		items = []string{"delete"}
	}
	for _, item := range splitList(*c.Value) {
		items = slices.DeleteFunc(items, func(other string) bool { return other == item })
		if c.Op == kmsg.IncrementalAlterConfigOpAppend {
			items = append(items, item)
		}
	}
	return strings.Join(items, ",")
}

// checkBroker validates the defaults for topics without settings of their own. Unknown names are accepted, as in Kafka, where a
// plugin may define them.
func (g *settingsGuard) checkBroker(a *alteration) refused {
	for _, c := range a.changes {
		if slices.Contains(startSettings, c.Name) {
			return refused{kerr.InvalidRequest, c.Name + " can only be set when the broker starts"}
		}
		for name, s := range topicSettings {
			if s.ofBroker != c.Name || c.Op != kmsg.IncrementalAlterConfigOpSet {
				continue
			}
			if want := s.want(strings.TrimSpace(*c.Value)); want != "" {
				return refused{kerr.InvalidRequest, wrongValue(c.Name, *c.Value, want)}
			}
			if !a.trial && s.ownOnly {
				g.logger.Warn("embedded broker: this setting does nothing here: set it for each topic", "setting", c.Name, "of_topic", name)
			}
		}
	}
	return refused{}
}

// warnIdle logs settings that are accepted, as in Kafka, but have no effect here.
func (g *settingsGuard) warnIdle(settings map[string]string, topic string) {
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if s := topicSettings[name]; s.idle != nil && s.idle(strings.TrimSpace(settings[name])) {
			g.logger.Warn("embedded broker: this setting is kept and does nothing here", "setting", name+"="+settings[name], "topic", topic)
		}
	}
}

func (a *alteration) set(name string, value *string) {
	change := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	change.Name, change.Value, change.Op = name, value, kmsg.IncrementalAlterConfigOpSet
	a.changes = append(a.changes, change)
}
