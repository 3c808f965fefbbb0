package broker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An authentication is renewed after renewShare of its lifetime, as in Java (SaslClientAuthenticator), minus a random part of up
// to renewJitter. So connections that were opened together do not renew together.
const (
	renewShare  = 0.85
	renewJitter = 0.05
	// renewPauseMin is the minimum time between renewals. Brokers allow one a second.
	renewPauseMin = 1100 * time.Millisecond
)

// A request must reach the broker within the session. So none is written in the last tenth of it, but that margin is kept within
// these limits, and is never more than half of the session.
const (
	sessionMarginMin = 100 * time.Millisecond
	sessionMarginMax = 5 * time.Second
)

// session is the validity of an authentication. The zero value is unlimited.
type session struct {
	began    time.Time // when the last request of the exchange was sent, so no later than the broker's own count began
	lifetime time.Duration
}

// left returns the rest of the lifetime.
func (s session) left(now time.Time) time.Duration { return s.lifetime - elapsed(s.began, now) }

// usable reports whether a request may be written now.
func (s session) usable(now time.Time) bool {
	return s.left(now) > min(max(s.lifetime/10, sessionMarginMin), sessionMarginMax, s.lifetime/2)
}

// elapsed returns the time between two readings by the clock that has advanced more. The monotonic clock, and with it all timers,
// stands still while the machine is suspended.
func elapsed(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}

// login runs the exchange.
func login(attempt *LoginAttempt, ask Roundtrip) (s session, err error) {
	s.lifetime, err = attempt.Run(func(request kmsg.Request) (kmsg.Response, error) {
		s.began = time.Now()
		return ask(request)
	})
	return s, err
}

// renewal is the renewal of a connection's authentication (KIP-368), if that has a lifetime. It runs on a timer's goroutine, at
// most one at a time, because the mechanism may fetch a token, which would block a loop.
//
// Requests in flight are not affected. While the exchange runs, later requests wait, because a broker closes the connection at
// any other request during an exchange. Requests that were written before are answered before it, because responses come in
// order.
//
// The timer comes too late after a pause of the process, with a slow mechanism, and for very short sessions. So the session is also
// checked before each write. Brokers accept a renewal after the session's end, and close the connection at any other request.
type renewal struct {
	session  session
	timer    *time.Timer
	earliest time.Time // of the next renewal
	// live ends with the connection.
	live context.Context
	end  context.CancelFunc
	// running holds back all requests except those of the exchange.
	running bool
}

// beginSession lets requests pass, and schedules the session's renewal.
func (c *Conn) beginSession(s session) {
	c.mu.Lock()
	c.mu.renewal.session, c.mu.renewal.running = s, false
	c.mu.sendable.Signal()
	c.mu.Unlock()
	if s.lifetime > 0 {
		c.renewIn(s.left(time.Now())-time.Duration((1-renewShare+renewJitter*rand.Float64())*float64(s.lifetime)), s)
	}
}

// checkSessionLocked holds requests back if the session is about to end, and makes the renewal start as soon as brokers allow.
func (c *Conn) checkSessionLocked() {
	r := &c.mu.renewal
	if r.session.lifetime == 0 || r.running || r.session.usable(time.Now()) {
		return
	}
	r.running = true
	if r.timer != nil && r.timer.Stop() {
		r.timer.Reset(time.Until(r.earliest))
	}
}

func (c *Conn) renewIn(pause time.Duration, s session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.closed {
		return
	}
	if c.mu.renewal.end == nil {
		c.mu.renewal.live, c.mu.renewal.end = context.WithCancel(context.Background())
	}
	live := c.mu.renewal.live
	c.mu.renewal.earliest = time.Now().Add(renewPauseMin)
	c.mu.renewal.timer = time.AfterFunc(max(pause, renewPauseMin), func() {
		returned := false
		defer func() {
			if !returned { // the mechanism ended the goroutine, and nothing would release the requests that are held back
				c.Close(&LostError{Address: c.address, Err: notRenewed(errExited)})
			}
		}()
		c.renew(live, s)
		returned = true
	})
}

// renew authenticates again. If the broker refuses, renew closes the connection, as the broker does.
func (c *Conn) renew(live context.Context, old session) {
	ctx, cancel := context.WithTimeout(live, c.cfg.requestTimeout())
	defer cancel()
	attempt, err := BeginLogin(ctx, c.cfg.SASL, c.address)
	if err != nil {
		c.cannotRenew(old, err)
		return
	}
	c.holdBack()
	next, err := login(attempt, func(request kmsg.Request) (kmsg.Response, error) { return c.do(live, request, true) })
	if err != nil {
		c.Close(&LostError{Address: c.address, Err: notRenewed(err)}) // requests stay held back: the broker accepts none now
		return
	}
	c.beginSession(next)
	c.logger.Debug("authentication renewed", "lifetime", next.lifetime)
}

func notRenewed(err error) error { return fmt.Errorf("authentication was not renewed: %w", err) }

// renewalRefused returns an error if the call belongs to a renewal and the broker refused it. The error ends the read loop.
// Otherwise the loop would end when the broker closes the connection right afterwards, with a less helpful error.
func (c *Conn) renewalRefused(answered *call) error {
	if !answered.renewal {
		return nil
	}
	if refusal := LoginRefusal(c.mechanism, answered.control.response); refusal != nil {
		return notRenewed(refusal)
	}
	return nil
}

// cannotRenew handles a mechanism that failed to prepare, for instance because the provider of tokens is briefly unavailable. It
// tries again after half of the remaining time. When too little is left, it closes the connection, because the broker would close
// it at the next request.
func (c *Conn) cannotRenew(s session, err error) {
	left := s.left(time.Now())
	if left < renewPauseMin {
		c.Close(&LostError{Address: c.address, Err: fmt.Errorf("authentication ended and could not be renewed: %w", err)})
		return
	}
	c.logger.Warn("authentication cannot be renewed yet", "error", err, "ends_in", left)
	c.renewIn(left/2, s)
}

// holdBack makes the write loop send only the requests of the exchange, until beginSession.
func (c *Conn) holdBack() {
	c.mu.Lock()
	c.mu.renewal.running = true
	c.mu.Unlock()
}

// stopRenewalLocked cancels a scheduled renewal and the context of a running one.
func (c *Conn) stopRenewalLocked() {
	if c.mu.renewal.end != nil {
		c.mu.renewal.timer.Stop()
		c.mu.renewal.end()
	}
}

// heldBackLocked reports whether the write loop must wait: either there is no request, or the next one must wait for the renewal.
func (c *Conn) heldBackLocked() bool {
	calls := &c.mu.calls
	if calls.begun == calls.tail {
		return true
	}
	c.checkSessionLocked()
	return c.mu.renewal.running && !calls.at(calls.begun).renewal
}
