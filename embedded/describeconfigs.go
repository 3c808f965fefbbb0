package embedded

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// beforeDescribeConfigs adds the broker's settings that correctTopic needs to a request for some settings of a topic.
func beforeDescribeConfigs(request kmsg.Request) kmsg.Response {
	describe, ok := request.(*kmsg.DescribeConfigsRequest)
	if !ok {
		return nil
	}
	for i := range describe.Resources {
		r := &describe.Resources[i]
		if r.ResourceType != kmsg.ConfigResourceTypeTopic {
			continue
		}
		for _, name := range r.ConfigNames {
			if ofBroker := topicSettings[name].ofBroker; ofBroker != "" {
				r.ConfigNames = append(r.ConfigNames, ofBroker)
			}
		}
	}
	return nil
}

// correctConfigs corrects an answer to DescribeConfigs.
func correctConfigs(response *kmsg.DescribeConfigsResponse) {
	for i := range response.Resources {
		r := &response.Resources[i]
		for j := range r.Configs {
			correctSource(&r.Configs[j])
		}
		if r.ResourceType == kmsg.ConfigResourceTypeTopic {
			r.Configs = correctTopic(r.Configs)
		}
	}
}

// correctSource corrects the source of a setting that kfake got at its start. kfake reports each as set by a client.
func correctSource(c *kmsg.DescribeConfigsResponseResourceConfig) {
	switch {
	case slices.Contains(startSettings, c.Name):
		c.Source, c.ReadOnly = kmsg.ConfigSourceStaticBrokerConfig, true
	case (c.Name == retentionMsOfBroker || c.Name == retentionBytesOfBroker) && c.Value != nil && *c.Value == "-1":
		c.Source = kmsg.ConfigSourceDefaultConfig
	default:
		return
	}
	c.IsDefault, c.ConfigSynonyms = true, nil
	if c.Name == advertisedListeners {
		c.ConfigType = kmsg.ConfigTypeList
	}
}

// correctTopic returns the settings that apply to a topic. kfake returns its own defaults, such as a retention of seven days,
// and in addition the broker's settings, which actually apply, under the broker's names.
func correctTopic(told []kmsg.DescribeConfigsResponseResourceConfig) []kmsg.DescribeConfigsResponseResourceConfig {
	ofBroker := make(map[string]*kmsg.DescribeConfigsResponseResourceConfig)
	for i := range told {
		ofBroker[told[i].Name] = &told[i]
	}
	var settings []kmsg.DescribeConfigsResponseResourceConfig
	for _, c := range told {
		s, known := topicSettings[c.Name]
		if holds := ofBroker[s.ofBroker]; known && holds != nil && c.Source == kmsg.ConfigSourceDefaultConfig {
			c.Value, c.Source, c.IsDefault = holds.Value, holds.Source, holds.IsDefault
		}
		if known || c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			settings = append(settings, c)
		}
	}
	return settings
}
