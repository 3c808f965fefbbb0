//go:build unix

package operators

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// agent is `omnibus agent` with an HTTP client. Its folder is a journal, so it gets the same actions.
type agent struct {
	*journaled
	// last is the last request that each site has stored. It is repeated before the next one, often to another process.
	last map[*site][]*record
}

func openAgent(r *run) source {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	r.t.Cleanup(func() { listener.Close() })
	go func() { // a broker that hangs up spares the agent its wait for metadata
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			c.Close()
		}
	}()
	r.must(os.Mkdir(r.folder(r.site), 0o700))
	return &agent{&journaled{run: r, silent: listener.Addr().String()}, make(map[*site][]*record)}
}

func (a *agent) socket() string { return a.folder(a.site) + ".sock" }

func (a *agent) command(again bool) *exec.Cmd {
	return a.sender(again, "agent", "--dir", a.folder(a.site), "--topics", topicPrefix+"*", "--listen", "0", "--http", "unix:"+a.socket(),
		"--bytes-max", fmt.Sprint(journalBytesMax), "-X", "omnibus.close.timeout.ms=1000")
}

// write posts the records. The agent accepts those of a missing topic only during an outage, so one is staged for them.
func (a *agent) write(records []*record) bool {
	if a.site.process != nil && a.next[records[0].topic] == nil {
		a.end(syscall.SIGTERM)
		defer a.start(false)
	}
	for {
		p := a.site.process
		offline := p == nil
		if offline {
			os.Remove(filepath.Join(a.folder(a.site), "omnibus-agent-topics.json")) // its limits may be out of date
			cmd := a.command(false)
			cmd.Args = append(cmd.Args, "--brokers", a.silent)
			p = a.launch(cmd, false)
		}
		if last := a.last[a.site]; last != nil {
			a.post(p, last)
		}
		status := a.post(p, records)
		if offline || status == 0 {
			a.end(syscall.SIGKILL)
		}
		switch {
		case status == http.StatusOK:
			a.last[a.site] = records
			return true
		case status == http.StatusRequestEntityTooLarge:
			return false
		case status != 0 || !a.startOver(p.said()):
			a.t.Fatalf("status %d: %s", status, excerpt(p.said()))
		}
	}
}

// post repeats a request until it has a final status. It returns 0 if the process has exited.
func (a *agent) post(p *process, records []*record) (status int) {
	var entries []map[string][]byte
	for _, r := range records {
		entries = append(entries, map[string][]byte{"key": []byte(r.key), "value": []byte(r.value)})
	}
	body, err := json.Marshal(map[string]any{"records": entries})
	a.must(err)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", a.socket())
	}}}
	a.await("the agent responds", func() bool {
		request, err := http.NewRequest(http.MethodPost, "http://agent/topics/"+records[0].topic, bytes.NewReader(body))
		a.must(err)
		request.Header = http.Header{"Idempotency-Key": {fmt.Sprint(records[0].number)}, "Content-Type": {"application/vnd.kafka.binary.v2+json"}}
		response, err := client.Do(request)
		if status = 0; err != nil {
			return p.exited()
		}
		defer response.Body.Close()
		io.Copy(io.Discard, response.Body)
		status = response.StatusCode
		return status != http.StatusServiceUnavailable && (status != http.StatusNotFound || a.next[records[0].topic] == nil)
	})
	return status
}

// startOver follows the advice for notes that are older than the marks.
func (a *agent) startOver(said string) bool {
	if !strings.Contains(said, "replace it with an empty file") {
		return a.journaled.startOver(said)
	}
	a.step("empty the file notes")
	a.must(os.WriteFile(filepath.Join(a.folder(a.site), "notes"), nil, 0o600))
	return true
}

// excess allows for one request of a flood: it is never split, and its segment's file is used again.
func (a *agent) excess() string {
	const segmentBytes, requestBytes = journalBytesMax / 8, 410_000
	if size := a.sizeOf("*.journal"); size > 2*segmentBytes+requestBytes {
		return fmt.Sprintf("too large: the segments have %d bytes", size)
	}
	return ""
}
