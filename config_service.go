package omnibus

import (
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

// suitService recognizes a managed Kafka service by the broker addresses, and applies the values recommended for it to
// settings that are not set.
func (c *Config) suitService() []Note {
	var addresses []string
	for _, address := range c.Brokers {
		if plain, err := plainAddress(address); err == nil {
			addresses = append(addresses, plain)
		}
	}
	service := cluster.ServiceOf(addresses)
	if service == nil {
		return nil
	}
	var notes []Note
	for _, setting := range service.Settings {
		if c.isSet(setting.Name) || c.outgrows(setting) {
			continue
		}
		if _, err := c.Set(setting.Name, setting.Value); err == nil {
			notes = append(notes, Note{Name: setting.Name, Text: service.Name + " " + setting.Why, Service: service.Name})
		}
	}
	return notes
}

// outgrows reports whether the program has configured batches that are larger than the service's setting allows. The
// setting is then not applied, so that the configuration stays valid.
func (c *Config) outgrows(setting cluster.ServiceSetting) bool {
	if setting.Name != "max.request.size" {
		return false
	}
	most, err := strconv.Atoi(setting.Value)
	batches := c.BatchBytesMax
	for _, own := range c.Topics {
		batches = max(batches, own.BatchBytesMax)
	}
	return err == nil && batches > most
}

// isSet reports whether c has a value for the numeric setting with this Java name.
func (c *Config) isSet(javaName string) bool {
	return isSet[time.Duration](c, durationLimits, javaName) || isSet(c, countLimits, javaName) || isSet(c, byteLimits, javaName)
}

func isSet[T int | int64 | time.Duration](c *Config, limits []limit[T], javaName string) bool {
	return slices.ContainsFunc(limits, func(l limit[T]) bool { return l.javaName == javaName && *l.at(c) != 0 })
}
