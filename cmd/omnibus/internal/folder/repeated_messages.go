package folder

import "sync"

// Scans and sessions find the same fault again and again, so each message is printed once. The next file at a path may have a new
// fault with the same message, so a session's messages are forgotten when that file begins.

// reportedMax limits the messages that are remembered.
const reportedMax = 10_000

// reportedMessages are the messages that were printed.
type reportedMessages struct {
	sync.Mutex
	texts  map[string]bool
	byPath map[string][]string
}

// notifyOnce prints a message once.
func (r *runner) notifyOnce(text string) { r.notifyOnceFor("", text) }

// notifyOnce prints a message once for the session's file.
func (s *readSession) notifyOnce(text string) { s.notifyOnceFor(s.config.Path, text) }

func (r *runner) notifyOnceFor(path, text string) {
	m := &r.reported
	m.Lock()
	defer m.Unlock()
	if m.texts == nil || len(m.texts) == reportedMax {
		m.texts, m.byPath = make(map[string]bool), make(map[string][]string)
	}
	if !m.texts[text] {
		m.texts[text], m.byPath[path] = true, append(m.byPath[path], text)
		r.Notify(text)
	}
}

// forgetReported must be called between two files at a path.
func (r *runner) forgetReported(path string) {
	m := &r.reported
	m.Lock()
	defer m.Unlock()
	for _, text := range m.byPath[path] {
		delete(m.texts, text)
	}
	delete(m.byPath, path)
}
