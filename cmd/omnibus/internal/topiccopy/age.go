package topiccopy

import (
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// AgeLimit is an age beyond which a topic does not keep records.
type AgeLimit struct {
	Age time.Duration
	// Setting is the name of the topic's setting.
	Setting string

	effect string
}

// AgeLimits returns the limits of a topic with these settings.
func AgeLimits(settings map[string]string) (limits []AgeLimit) {
	if age := timestamp.Retention(settings); age > 0 {
		limits = append(limits, AgeLimit{Age: age, Setting: "retention.ms", effect: "delete them at once"})
	}
	if age := admin.MaxTimestampAge(settings); age > 0 {
		limits = append(limits, AgeLimit{Age: age, Setting: admin.AgeSetting, effect: "reject them"})
	}
	return limits
}

// Explain says what a topic would do with records from a time beyond the limit.
func (l AgeLimit) Explain(topic string, at time.Time) string {
	return fmt.Sprintf("records from %s, and %s would %s (%s=%d)", at.UTC().Format(time.RFC3339), topic, l.effect, l.Setting, l.Age.Milliseconds())
}
