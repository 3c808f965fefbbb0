package advice

import (
	"fmt"
	"math/bits"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

const (
	// blockedMatters is the fraction of time that callers must wait for memory before that is reported.
	blockedMatters = .01
	// bufferGrowsMost is the maximum factor for a larger buffer. A program that needs more sends faster than the brokers accept
	// records.
	bufferGrowsMost = 8
	// rushPause ends a rush, a period in which callers wait for memory: no caller has waited for this long.
	rushPause = 200 * time.Millisecond
)

// blocked returns the total time that callers have waited for memory.
func blocked(p *omnibus.Producer) time.Duration { return p.Stats().BlockedTime }

// buffer looks for a buffer.memory that is large enough for a whole rush: for the current content of the buffer, and the
// batches that were sent while callers waited.
func (a *analysis) buffer() []judged {
	const name = "buffer.memory"
	now := valuesOf(&a.config).number(name)
	if a.blocked < blockedMatters {
		return nil
	}
	var most, rush, passing int64
	last := -rushPause
	for i := range a.load.batches {
		b := &a.load.batches[i]
		if b.at-last > rushPause {
			rush, passing = 0, 0
		}
		passing += int64(b.bytes)
		if b.pressed {
			last = b.at
			rush += passing
			passing, most = 0, max(most, rush)
		}
	}
	room := int64(1) << bits.Len64(uint64(now+most))
	if most == 0 || room > bufferGrowsMost*now {
		return nil
	}
	f := a.now.figures(a.load)
	share := 100 * min(a.blocked, 1)
	return []judged{{worth: 1 + a.blocked, Advice: Advice{
		Setting: name, From: strconv.FormatInt(now, 10), To: strconv.FormatInt(room, 10), Now: f, Then: f, Confidence: medium,
		English: fmt.Sprintf("nobody waits for memory, as callers do now for %.0f %% of the time", share),
		Chinese: fmt.Sprintf("调用方不再等待内存（目前有 %.0f%% 的时间在等待）", share),
	}}}
}
