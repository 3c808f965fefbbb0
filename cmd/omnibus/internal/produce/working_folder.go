package produce

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// watchWorkingFolder warns once if the path of the working folder gets another folder, as after a deployment. Relative names still
// refer to the old one.
func watchWorkingFolder(names []string, stderr io.Writer) (stop func()) {
	path, err := os.Getwd()
	if err != nil || !slices.ContainsFunc(names, func(name string) bool { return !filepath.IsAbs(name) }) {
		return func() {}
	}
	var watching sync.WaitGroup
	stopped := make(chan struct{})
	watching.Go(func() {
		for !isOtherThanWorkingFolder(path) {
			select {
			case <-stopped:
				return
			case <-time.After(rotationPollInterval):
			}
		}
		fmt.Fprintf(stderr, "omnibus: the working folder %s was replaced, and the files of the new one are not sent: "+
			"restart the command, and use absolute paths\n", path)
	})
	return func() {
		close(stopped)
		watching.Wait()
	}
}

func isOtherThanWorkingFolder(path string) bool {
	named, err := os.Stat(path)
	working, workingErr := os.Stat(".")
	return err == nil && workingErr == nil && !os.SameFile(named, working)
}
