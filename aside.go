package omnibus

import (
	"errors"
	"iter"
	"sync"
)

// The application's functions may end their goroutine with runtime.Goexit, as testing.T.FailNow does. In a call to the
// producer this ends the caller's goroutine, which is what the application wants. The producer's own goroutines must
// survive, so they call such functions on another goroutine and wait for it.

// errExited is the error that deferred functions report if a call to the producer does not return.
var errExited = errors.New("the call that was to send the record did not return: the application's code in it panicked, or ended the goroutine (runtime.Goexit)")

// aside calls f on a new goroutine, and waits until it has ended.
func aside(f func()) {
	var own sync.WaitGroup
	own.Go(f)
	own.Wait()
}

// coroutine calls functions like aside, at a tenth of the cost, because it reuses one goroutine. This matters because
// traces are called for each batch. It belongs to the send loop. After the send loop has ended, Shutdown clears it
// aside, because a goroutine that is locked to its thread cannot enter it.
type coroutine struct {
	f    func()                   // the next function to call; it recovers its own panics
	next func() (exited, ok bool) // lets the coroutine call f
	end  func()
}

// run calls f. It returns even if f ends its goroutine.
func (c *coroutine) run(f func()) {
	if c.next == nil {
		c.next, c.end = iter.Pull(c.serve)
	}
	c.f = f
	if exited, _ := c.next(); exited {
		go c.end() // iter.Pull propagates the Goexit to the goroutine that calls end
		c.next, c.end = nil, nil
	}
}

// serve is the body of the coroutine. If f ends it, the deferred function reports this to run, which starts a new
// coroutine for the next f.
func (c *coroutine) serve(yield func(exited bool) bool) {
	wanted := true
	defer func() {
		if wanted {
			yield(true)
		}
	}()
	for wanted {
		c.f()
		wanted = yield(false)
	}
}

// clear ends the coroutine, if there is one.
func (c *coroutine) clear() {
	if c.next != nil {
		c.end()
		*c = coroutine{}
	}
}
