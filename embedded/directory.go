package embedded

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/omnibus-kafka/omnibus/embedded/internal/logdir"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/internal/sysfile/filelock"
)

const (
	lockName   = "omnibus.lock"
	holderName = "holder.json"
	markerName = "clean-stop"
	logName    = "log"
	// lostName is the directory for bytes that were removed from the log after a crash.
	lostName = "lost"
	// settingsName is the file with the settings that the directory was last opened with.
	settingsName = "settings.json"
	// metaName is the file that kfake writes first. If it exists, a broker has used the directory before.
	metaName = "meta.json"
)

// InUseError means that another process has the directory open.
type InUseError struct {
	// Dir is the requested directory.
	Dir string
	// PID is the id of the process that has it open, or 0 if that process has not announced itself yet.
	PID int
	// Addr is the host:port of its broker, or empty if it has not announced itself yet. Clients in this process can connect to
	// it.
	Addr string
}

// Error returns a text with the directory, its holder, and what to do.
func (e *InUseError) Error() string {
	switch {
	case e.Addr != "":
		return fmt.Sprintf("embedded: directory %q is held by process %d, whose broker listens on %s: connect to it, or stop it", e.Dir, e.PID, e.Addr)
	case e.PID != 0:
		return fmt.Sprintf("embedded: directory %q is held by process %d: stop it, or use another directory", e.Dir, e.PID)
	}
	return fmt.Sprintf("embedded: directory %q is held by another process: stop it, or use another directory", e.Dir)
}

// lockFileInfo is the information that the process with the lock provides for InUseError.
type lockFileInfo struct {
	PID  int    `json:"pid"`
	Addr string `json:"addr,omitempty"`
}

// directory is a locked data directory. The lock belongs to the process and is released when the process ends for any reason.
type directory struct {
	path   string
	unlock func() error
}

// openDirectory creates and locks the directory, or returns an *InUseError. It does not change a directory with a later format.
func openDirectory(path string) (*directory, error) {
	if err := sysfile.MakeDir(path); err != nil {
		return nil, fmt.Errorf("embedded: create directory: %w", err)
	}
	unlock, err := filelock.Lock(context.Background(), filepath.Join(path, lockName), 0)
	if errors.Is(err, filelock.ErrLocked) {
		return nil, newInUseError(path)
	} else if err != nil {
		return nil, fmt.Errorf("embedded: lock directory: %w", err)
	}
	d := &directory{path: path, unlock: unlock}
	if err := d.checkFormat(); err != nil {
		return nil, errors.Join(err, d.unlock())
	}
	if err := d.writeLockFileInfo(""); err != nil {
		return nil, errors.Join(err, d.release())
	}
	return d, nil
}

// newInUseError returns an error with the directory's holder. A holder that is just starting has not announced itself. If its
// predecessor was killed, the predecessor's information is replaced only after the new holder has the lock. So the address may
// be stale and refuse connections.
func newInUseError(path string) error {
	e := &InUseError{Dir: path}
	data, err := os.ReadFile(filepath.Join(path, holderName))
	if err != nil {
		return e
	}
	var h lockFileInfo
	if json.Unmarshal(data, &h) == nil {
		e.PID, e.Addr = h.PID, h.Addr
	}
	return e
}

// writeLockFileInfo saves this process's id and the address it listens on, for other processes.
func (d *directory) writeLockFileInfo(addr string) error {
	data, err := json.Marshal(lockFileInfo{PID: os.Getpid(), Addr: addr})
	if err != nil {
		return err
	}
	return d.writeFile(holderName, data)
}

// writeFile replaces a file of the directory atomically.
func (d *directory) writeFile(name string, data []byte) error {
	if err := logdir.ReplaceFile(filepath.Join(d.path, name), data); err != nil {
		return fmt.Errorf("embedded: write %s: %w", name, err)
	}
	return nil
}

// logPath returns the directory of kfake's files.
func (d *directory) logPath() string { return filepath.Join(d.path, logName) }

// savedSettings are the parts of Config that a directory keeps. So a command that does not set them does not undo the choice of
// another one: for example a retention of seven days, in a directory whose records are to be kept forever.
type savedSettings struct {
	Version           int           `json:"version"`
	PartitionsDefault int           `json:"partitions"`
	Retention         time.Duration `json:"retention_ns"`
	RetentionBytes    int64         `json:"retention_bytes"`
}

// v1DefaultRetention is the retention in settings without a version if none was chosen.
const v1DefaultRetention = 7 * 24 * time.Hour

// mergeAndSaveSettings completes cfg from the saved settings, and saves the result.
func (d *directory) mergeAndSaveSettings(cfg Config) (Config, error) {
	path := filepath.Join(d.path, settingsName)
	var kept savedSettings
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return cfg, fmt.Errorf("embedded: read settings: %w", err)
	}
	if err == nil {
		if err := json.Unmarshal(data, &kept); err != nil {
			cfg.Logger.Warn("embedded broker: the directory's settings cannot be read; using the defaults", "file", path, "error", err)
			kept = savedSettings{}
		}
	}
	if kept.Version == 0 && kept.Retention == v1DefaultRetention {
		kept.Retention = 0
	}
	cfg.PartitionsDefault = cmp.Or(cfg.PartitionsDefault, kept.PartitionsDefault)
	cfg.Retention = cmp.Or(cfg.Retention, kept.Retention)
	cfg.RetentionBytes = cmp.Or(cfg.RetentionBytes, kept.RetentionBytes)
	cfg = cfg.withDefaults()
	if toSavedSettings(cfg) == kept {
		return cfg, nil
	}
	return cfg, d.saveSettings(cfg)
}

func toSavedSettings(cfg Config) savedSettings {
	return savedSettings{Version: formatVersion, PartitionsDefault: cfg.PartitionsDefault, Retention: cfg.Retention, RetentionBytes: cfg.RetentionBytes}
}

func (d *directory) saveSettings(cfg Config) error {
	data, err := json.Marshal(toSavedSettings(cfg))
	if err != nil {
		return err
	}
	return d.writeFile(settingsName, data)
}

// prepareLog removes the mark of a clean stop and prepares the log for kfake. If there was no mark, it repairs the log. It also
// writes the state of producers, and the cluster's id if the directory has none of its own.
func (d *directory) prepareLog(logger *slog.Logger) error {
	err := sysfile.Remove(filepath.Join(d.path, markerName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("embedded: remove the clean shutdown marker: %w", err)
	}
	unclean := err != nil
	if err := sysfile.SyncDir(d.path); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(d.logPath(), metaName)); errors.Is(err, fs.ErrNotExist) {
		return nil // no record was ever written
	}
	if err := d.replaceSharedClusterID(); err != nil {
		return fmt.Errorf("embedded: the cluster id in %s: %w", metaName, err)
	}
	if unclean {
		logger.Warn("embedded broker: the last run did not stop cleanly; every acknowledged record is kept", "directory", d.path)
		if err := logdir.Repair(d.logPath(), filepath.Join(d.path, lostName), logger); err != nil {
			return fmt.Errorf("embedded: repair the log: %w", err)
		}
	}
	if err := logdir.RestoreProducers(d.logPath(), time.Now().Add(-producerIdleMax)); err != nil {
		return fmt.Errorf("embedded: restore producers: %w", err)
	}
	return nil
}

// writeCleanShutdownMarker creates the mark of a clean stop for prepareLog.
func (d *directory) writeCleanShutdownMarker() error {
	file, err := os.Create(filepath.Join(d.path, markerName))
	if err != nil {
		return fmt.Errorf("embedded: write the clean shutdown marker: %w", err)
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return fmt.Errorf("embedded: write the clean shutdown marker: %w", err)
	}
	return sysfile.SyncDir(d.path)
}

// release releases the directory. The lock file stays: if it were removed, two processes could lock two files with that name.
func (d *directory) release() error {
	return errors.Join(sysfile.Remove(filepath.Join(d.path, holderName)), d.unlock())
}
