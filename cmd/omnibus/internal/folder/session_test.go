package folder

import "testing"

// The path's next entry inherits column names only from one that is not closed yet.
func TestEnd_AFileThatIsGoneIsFinishedOnlyAfterTheNextScan(t *testing.T) {
	r := &runner{byPath: make(map[string]*fileEntry)}
	e := r.addEntry(progress{Path: "app.log"})
	(&readSession{runner: r, entry: e}).end(t.Context(), errGone)
	if r.needsSession(e) {
		t.Error("a session is due before the scan")
	}
	if r.matchFiles(new(folderSnapshot), false); !r.needsSession(e) {
		t.Error("no session is due after the scan")
	}
}
