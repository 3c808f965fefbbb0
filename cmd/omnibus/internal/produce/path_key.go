package produce

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/omnibus-kafka/omnibus"
)

// checkPathKey rejects a config that would spread a file's lines over partitions. It has the topic checked after the first
// acknowledgement, when that exists and can be reached. wait must be called after the producer is closed.
func (f *folderSource) checkPathKey(config *omnibus.Config) (wait func(), err error) {
	var once sync.Once
	var checking sync.WaitGroup
	switch {
	case !f.config.PathKey:
	case config.IgnoreKeys:
		return nil, errors.New("partitioner.ignore.keys is true: want false with --path-key, so that a file's lines stay in order")
	case f.config.Input.Format != "raw": // one record for each file suits a compacted topic
		config.Trace = &omnibus.Trace{BatchDone: func(b omnibus.BatchOutcome) {
			if b.Err == nil {
				once.Do(func() { checking.Go(f.warnOfCompaction) })
			}
		}}
	}
	return checking.Wait, nil
}

func (f *folderSource) warnOfCompaction() {
	defer f.to.factory.Recover()
	if policy := describeTopicConfig(context.Background(), f.to.config, f.to.topic)["cleanup.policy"]; strings.Contains(policy, "compact") {
		f.ledger.errors.printLine(fmt.Sprintf("topic %s has cleanup.policy=%s, so with --path-key the brokers will keep only the last line of each file: "+
			"use another topic, or --key with --path-header", f.to.topic, policy))
	}
}
