package tail

import (
	"os"
	"strings"
	"testing"
)

func TestWriter_TheWarningNamesTheDescriptorOfAFileThatWasDeletedLater(t *testing.T) {
	f := newFolder(t)
	log, err := os.Create(f.path)
	f.must(err)
	defer log.Close()
	_, err = log.WriteString("line\n")
	f.must(err)
	w := &Writer{pid: int32(os.Getpid()), descriptor: int32(log.Fd()), path: f.path}
	f.must(os.Remove(f.path))
	if warning := w.warning(foundFile{name: w.descriptorPath(), info: w.stat()}); !strings.Contains(warning, "copy "+w.descriptorPath()) {
		t.Errorf("got %q", warning)
	}
}
