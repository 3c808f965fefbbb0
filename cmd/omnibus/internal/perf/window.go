package perf

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Window holds the measurements of one interval.
type Window struct {
	// At is the time since the beginning of the run. Took is the length of this window.
	At, Took time.Duration
	// Acked is the number of records acknowledged in the window.
	Acked uint64
	// BytesEach is the mean size of key and value since the beginning of the run.
	BytesEach float64
	// Latency has the latencies of these records in nanoseconds. It is valid until the show function returns.
	Latency *hdrhistogram.Histogram
	// Steady reports whether the window has a record from after the warm-up.
	Steady bool
	// Last reports whether this is the last window, which is shorter than an interval.
	Last bool
}

// live is the goroutine that shows the windows.
type live struct {
	load  *Load
	show  func(Window)
	last  time.Time
	stop  chan struct{}
	ended chan struct{}
}

func (l *Load) startLive(interval time.Duration, show func(Window)) *live {
	v := &live{load: l, show: show, last: l.began, stop: make(chan struct{}), ended: make(chan struct{})}
	go v.run(interval)
	return v
}

// end stops the goroutine and shows the last window.
func (v *live) end() {
	close(v.stop)
	<-v.ended
	v.next(time.Now(), newHistogram(), true)
}

func (v *live) run(interval time.Duration) {
	defer v.load.factory.Recover()
	defer close(v.ended)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	spare := newHistogram()
	for {
		select {
		case now := <-ticker.C:
			spare = v.next(now, spare, false)
			spare.Reset()
		case <-v.stop:
			return
		}
	}
}

// next shows the window that ends now, and returns its histogram. The next window uses the histogram empty.
func (v *live) next(now time.Time, empty *hdrhistogram.Histogram, last bool) *hdrhistogram.Histogram {
	latency, steady := v.load.recorder.take(empty)
	v.show(Window{
		At: now.Sub(v.load.began), Took: now.Sub(v.last),
		Acked: uint64(latency.TotalCount()), BytesEach: v.load.bytesEach(), Latency: latency, Steady: steady, Last: last,
	})
	v.last = now
	return latency
}
