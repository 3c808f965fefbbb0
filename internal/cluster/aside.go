package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrNotConnected is AskAside's error when there is no connection to ask over.
var ErrNotConnected = errors.New("no broker is connected")

// AskAside asks a broker that is connected, once, and tells its address. It is for questions that nothing depends on: none is dialed for
// them, and a failure counts against nobody.
func (c *Client) AskAside(ctx context.Context, request kmsg.Request) (kmsg.Response, string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.config.RequestTimeout)
	defer cancel()
	c.mu.Lock()
	var l *line
	for _, other := range c.mu.lines {
		if other.conn != nil && (l == nil || other.idlenessLocked() < l.idlenessLocked()) {
			l = other
		}
	}
	if l == nil {
		c.mu.Unlock()
		return nil, "", ErrNotConnected
	}
	conn := l.conn
	l.joinLocked()
	c.mu.Unlock()
	response, err := conn.Do(ctx, request)
	c.mu.Lock()
	defer c.unlock()
	if l.users--; err == nil {
		l.restingSince = time.Now()
		l.answeredLocked(response)
	}
	c.tidyLocked(l)
	return response, l.address, err
}
