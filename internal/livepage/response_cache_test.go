package livepage

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// counted is an observer that counts its starts and stops.
type counted struct{ started, stopped int }

func (c *counted) start() { c.started++ }
func (c *counted) stop()  { c.stopped++ }

func (c *counted) poll(context.Context) (any, time.Duration, error) { return c.started, 0, nil }

func TestAnObserverIsStoppedOnceForEachStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const idle = time.Second
		observer := new(counted)
		answer := newResponseCache(observer, 0, idle)
		for round := range 200 {
			for range 2 { // the second request arrives just when the observer is to be stopped
				if _, err := answer.get(t.Context(), nil); err != nil {
					t.Fatal(err)
				}
				time.Sleep(idle)
			}
			time.Sleep(idle)
			synctest.Wait()
			if observer.started != observer.stopped || observer.started <= round {
				t.Fatalf("round %d: started %d times, stopped %d times", round, observer.started, observer.stopped)
			}
		}
	})
}
