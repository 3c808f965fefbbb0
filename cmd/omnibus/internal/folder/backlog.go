package folder

import (
	"context"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// observeInterval is the interval of tail.Follower.ObservePath.
const observeInterval = time.Second

// observePath lets the follower look at the path until ctx ends.
func (s *readSession) observePath(ctx context.Context) {
	defer s.Recover()
	looks := time.NewTicker(observeInterval)
	defer looks.Stop()
	for {
		select {
		case <-looks.C:
			if s.follower.ObservePath() {
				s.saveBacklog(ctx)
			}
		case <-ctx.Done():
			return
		}
	}
}

// saveBacklog has the files that wait saved soon, so that their deletion is reported after a crash too.
func (s *readSession) saveBacklog(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil { // otherwise the entry may have another session
		s.entry.Late, s.changes, s.urgent = s.follower.FinishedFiles(), s.changes+1, true
	}
}

// finishedFiles returns what the next session must know of the log's other files. A single entry has none: the later files at its path
// have their own entries.
func (s *readSession) finishedFiles() []tail.FinishedFile {
	if s.single {
		return nil
	}
	return s.follower.FinishedFiles()
}

// otherTexts implements tail.SiblingLogs.OtherTexts. If the entry's file is gone, new entries read the files of its backlog.
func (s *readSession) otherTexts() (texts []tail.ReadText) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.family[s.config.Path] {
		if e == s.entry || e.Path != s.config.Path && !tail.IsCopyName(e.Path, s.config.Path, true) {
			continue
		}
		for _, at := range e.texts() {
			texts = append(texts, tail.ReadText{Fingerprint: at.Part.Fingerprint, Modified: at.Modified})
		}
	}
	return texts
}
