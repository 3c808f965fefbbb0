package registry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/omnibus-kafka/omnibus/embedded/internal/logdir"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/internal/sysfile/filelock"
)

const (
	// folderName is the registry's folder in the embedded broker's directory. It has its own lock, because a registry may run
	// without the broker, or next to the broker of another process.
	folderName = "registry"
	lockName   = "omnibus.lock"
	holderName = "holder.json"

	// lockPoll is the interval between attempts to get the lock while another process holds it for one request. lockWait is the
	// total time limit.
	lockPoll = 5 * time.Millisecond
	lockWait = 10 * time.Second
)

// InUseError means that another process runs the registry of the directory.
type InUseError struct {
	// Dir is the requested directory.
	Dir string
	// PID is the id of the process that runs the registry, or 0 if that process has not announced itself yet.
	PID int
	// URL is the address of its registry, or empty if it has not announced itself yet.
	URL string
}

// Error returns a text with the directory, the process that runs its registry, and what to do.
func (e *InUseError) Error() string {
	if e.URL == "" {
		return fmt.Sprintf("registry: the schemas in %q are held by another process: stop it, or use another directory", e.Dir)
	}
	return fmt.Sprintf("registry: the schemas in %q are held by process %d, whose registry is %s: use it, or stop it",
		e.Dir, e.PID, e.URL)
}

// lockFileInfo is the information that the process with the registry provides for InUseError.
type lockFileInfo struct {
	PID int    `json:"pid"`
	URL string `json:"url"`
}

// folder is the registry's locked folder. The lock is released when the process ends for any reason.
type folder struct {
	path   string
	unlock func() error
}

// openFolder creates and locks the folder. If a process holds the lock for one request, it waits. If a process runs the
// registry, it returns an *InUseError.
func openFolder(ctx context.Context, dir string) (*folder, error) {
	f := &folder{path: filepath.Join(dir, folderName)}
	if err := sysfile.MakeDir(f.path); err != nil {
		return nil, fmt.Errorf("registry: create %s: %w", f.path, err)
	}
	ctx, cancel := context.WithTimeout(ctx, lockWait)
	defer cancel()
	ticker := time.NewTicker(lockPoll)
	defer ticker.Stop()
	for {
		var err error
		if f.unlock, err = filelock.Lock(ctx, filepath.Join(f.path, lockName), 0); err != nil && !errors.Is(err, filelock.ErrLocked) {
			return nil, fmt.Errorf("registry: lock %s: %w", f.path, err)
		}
		if err == nil {
			if err := f.removeLockFileInfo(); err != nil {
				return nil, errors.Join(err, f.unlock())
			}
			return f, nil
		}
		if e := f.inUseError(dir); e.URL != "" {
			return nil, e
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil, &InUseError{Dir: dir}
		}
	}
}

// inUseError returns an error with the process that runs the registry. If a process was killed, its information remains until the
// next one has the lock.
func (f *folder) inUseError(dir string) *InUseError {
	e := &InUseError{Dir: dir}
	var h lockFileInfo
	if data, err := os.ReadFile(filepath.Join(f.path, holderName)); err == nil && json.Unmarshal(data, &h) == nil {
		e.PID, e.URL = h.PID, h.URL
	}
	return e
}

// writeLockFileInfo saves the registry's address for other processes.
func (f *folder) writeLockFileInfo(url string) error {
	data, err := json.Marshal(lockFileInfo{os.Getpid(), url})
	if err != nil {
		return err
	}
	return logdir.ReplaceFile(filepath.Join(f.path, holderName), data)
}

// removeLockFileInfo removes the file that writeLockFileInfo wrote, in this process or in one that was killed.
func (f *folder) removeLockFileInfo() error {
	if err := sysfile.Remove(filepath.Join(f.path, holderName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// release releases the folder. The lock file stays: without it, two processes could lock two files with that name.
func (f *folder) release() error { return errors.Join(f.removeLockFileInfo(), f.unlock()) }
