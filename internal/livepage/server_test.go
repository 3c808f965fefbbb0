package livepage

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// pipes is an in-memory listener for use with simulated time.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return new(net.TCPAddr) }

// dial connects to the listener. It has the type of a transport's DialContext.
func (p pipes) dial(context.Context, string, string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	p <- theirs
	return ours, nil
}

func TestAnswersTakeTheirTimeOnAnImpatientServer(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		at, server := make(pipes), &http.Server{Handler: r.handler, WriteTimeout: 100 * time.Millisecond}
		go server.Serve(at)
		defer server.Close()
		transport := &http.Transport{DialContext: at.dial}
		defer transport.CloseIdleConnections()
		client := http.Client{Transport: transport}
		for _, path := range []string{"state", "advice"} {
			response, err := client.Get("http://localhost/" + path)
			if err != nil {
				r.Errorf("%s: %v", path, err)
				continue
			}
			if _, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
				r.Errorf("%s: %s, %v", path, response.Status, err)
			}
			response.Body.Close()
		}
	})
}
