package embedded

import (
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// defaults are the settings of topics without their own. Requests may change the retention.
type defaults struct {
	directory *directory // nil for a broker in memory
	logger    *slog.Logger

	mu struct {
		sync.Mutex
		config Config
	}
}

func newDefaults(cfg Config, dir *directory) *defaults {
	d := &defaults{directory: dir, logger: cfg.Logger}
	d.mu.config = cfg
	return d
}

func (d *defaults) config() Config {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.config
}

// startSettings are the broker's settings that cannot be changed while it runs.
var startSettings = []string{"auto.create.topics.enable", "num.partitions", advertisedListeners}

const advertisedListeners = "advertised.listeners"

// ownSettings are the settings of kfake that clients cannot change: the defaults from cfg, and kfake's interval for removing
// old records.
func ownSettings(cfg Config) map[string]string {
	return map[string]string{
		retentionMsOfBroker:      strconv.FormatInt(cfg.retentionMillis(), 10),
		retentionBytesOfBroker:   strconv.FormatInt(cfg.RetentionBytes, 10),
		"log.cleaner.backoff.ms": tickerNever,
		// These describe topicGuard, for clients that check them first.
		"auto.create.topics.enable": "true",
		"num.partitions":            strconv.Itoa(cfg.PartitionsDefault),
	}
}

// alter applies a valid request's changes of the retention, and makes kfake do the same.
func (d *defaults) alter(a *alteration) {
	cfg := d.config()
	if a.whole {
		cfg.Retention, cfg.RetentionBytes = None, None
	}
	for _, c := range a.changes {
		value := int64(None)
		if c.Op == kmsg.IncrementalAlterConfigOpSet {
			value, _ = strconv.ParseInt(*c.Value, 10, 64)
		}
		switch c.Name {
		case retentionMsOfBroker:
			cfg.Retention = durationOf(value)
		case retentionBytesOfBroker:
			cfg.RetentionBytes = max(value, None)
		}
	}
	own := ownSettings(cfg)
	a.changes = slices.DeleteFunc(a.changes, func(c settingChange) bool { return own[c.Name] != "" })
	for name, value := range own {
		a.set(name, &value)
	}
	if a.trial {
		return
	}
	d.mu.Lock()
	d.mu.config = cfg
	d.mu.Unlock()
	if d.directory != nil {
		if err := d.directory.saveSettings(cfg); err != nil {
			d.logger.Warn("embedded broker: the retention holds until the next start only", "error", err)
		}
	}
}

// durationOf converts a retention in milliseconds to the form in Config. A retention of 0, which deletes everything, becomes
// the shortest possible one.
func durationOf(millis int64) time.Duration {
	const most = int64(1<<63-1) / int64(time.Millisecond)
	if millis < 0 || millis > most {
		return None
	}
	return time.Duration(max(millis, 1)) * time.Millisecond
}
