//go:build unix

package folders

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// rotation is a way in which a logger begins a new file.
type rotation struct {
	name    string
	prepare func(*run) // optional; it is called before the log exists
	rotate  func(*run)
	is      traits
}

type traits uint

const (
	quick      traits = 1 << iota // it also runs with -short
	truncating                    // the command may say "truncated"
	busy                          // the logger also writes during a rotation
	spool                         // each write is a new file, and there is no order between files
	lossy                         // lines may be out of the command's reach; it must then say so
	piped                         // the logger passes its lines to a real writer
)

func (r rotation) has(t traits) bool { return r.is&t != 0 }

// rotations has all that the manual supports, and some that destroy lines. A name determines what the seeds draw.
var rotations = []rotation{
	// The log is renamed.
	{name: "create", rotate: reopeningLate("create"), is: quick},
	{name: "extension", rotate: logrotate("create; extension .log; compress; delaycompress")},
	{name: "python-size", rotate: pythonBySize},
	{name: "python-time", rotate: pythonByTime},

	// It is renamed, and then compressed.
	{name: "compress", rotate: logrotate("create; compress")},
	{name: "delaycompress", rotate: reopeningLate("create; compress; delaycompress")},
	{name: "nocreate", rotate: nocreate},
	{name: "dateext", rotate: dateext},
	{name: "olddir", prepare: olddir("old"), rotate: logrotate("create; compress; olddir old")},
	{name: "prune", rotate: afterArrival(logrotate("create; compress; rotate 2"))},
	{name: "race-create", rotate: logrotate("create; compress; delaycompress"), is: busy},
	{name: "lumberjack", rotate: likeLumberjack},
	{name: "log4j2", rotate: log4j2},
	{name: "logback", rotate: logback},
	{name: "kubelet", prepare: linkToPod, rotate: kubelet, is: quick},
	{name: "docker", rotate: docker},

	// It is copied.
	{name: "copy", rotate: logrotate("copy; compress; delaycompress")},
	{name: "renamecopy", rotate: logrotate("renamecopy; create")},
	{name: "copytruncate", rotate: logrotate("copytruncate"), is: truncating},
	{name: "copytruncate-gz", rotate: logrotate("copytruncate; compress"), is: truncating | quick},
	{name: "slow-copytruncate", rotate: slowCopytruncate, is: truncating},
	{name: "race-copytruncate", rotate: logrotate("copytruncate; compress; delaycompress"), is: truncating | busy},

	// A link leads to the next file, or new files match.
	{name: "cronolog", prepare: linkToNextDay, rotate: cronolog},
	{name: "spool", prepare: subfolder("done"), rotate: afterArrival(moveToDone), is: spool},
	{name: "spool-olddir", prepare: olddir("done"), rotate: moveToDone, is: spool | quick},

	// Unread lines are destroyed, or moved to a folder that the command was not told of.
	{name: "subfolder", prepare: subfolder("old"), rotate: logrotate("create; compress; olddir old"), is: lossy},
	{name: "loss-expire", rotate: logrotate("create; compress; rotate 1"), is: lossy | quick},
	{name: "loss-truncate", rotate: truncateLog, is: lossy},
	{name: "loss-delete", rotate: deleteLog, is: lossy},
}

func subfolder(name string) func(*run) {
	return func(r *run) { must(r.t, os.Mkdir(r.inLogs(name), 0o700)) }
}

func olddir(name string) func(*run) {
	return func(r *run) {
		subfolder(name)(r)
		r.flags = []string{"--olddir", r.inLogs(name)}
	}
}

// afterArrival makes a rotation harmless that removes files from the command's reach.
func afterArrival(rotate func(*run)) func(*run) {
	return func(r *run) {
		r.catchUp()
		rotate(r)
	}
}

func logrotate(settings string) func(*run) {
	return func(r *run) {
		r.logrotate(settings)
		r.reopen()
	}
}

// reopeningLate sometimes writes to the rotated file, as a logger does until postrotate has told it to reopen its log.
func reopeningLate(settings string) func(*run) {
	return func(r *run) {
		r.logrotate(settings)
		if r.random.IntN(2) == 0 {
			r.linger()
			r.write()
		}
		r.reopen()
	}
}

func nocreate(r *run) {
	r.logrotate("nocreate; compress")
	r.linger()
	r.reopen()
}

// dateext has the digits of %s in its format, because logrotate refuses to use the same second twice.
func dateext(r *run) {
	logrotate("create; compress; dateext; dateformat -%Y%m%d-" + fmt.Sprint(r.nextSecond().Unix()))(r)
}

// pythonBySize is RotatingFileHandler, which a burst of lines makes rotate several times in a row.
func pythonBySize(r *run) {
	for range 1 + r.random.IntN(2)*r.random.IntN(3) {
		r.write()
		r.renumber("")
		r.rename(r.path, r.path+".1")
		r.reopen()
	}
}

// pythonByTime is TimedRotatingFileHandler.
func pythonByTime(r *run) {
	r.rename(r.path, r.path+r.nextSecond().Format(".2006-01-02_15-04-05"))
	r.reopen()
}

func likeLumberjack(r *run) {
	old := r.inLogs("app-" + r.nextSecond().Format("2006-01-02T15-04-05.000") + ".log")
	r.compressInBackground(old, old+".gz")
}

func log4j2(r *run) {
	old := r.inLogs(fmt.Sprintf("app-%s-%d.log", time.Now().Format(time.DateOnly), r.rotated+1))
	r.compressInBackground(old, old+".gz")
}

func logback(r *run) {
	old := r.inLogs(fmt.Sprintf("app.%s.%d.log", time.Now().Format(time.DateOnly), r.rotated))
	r.compressInBackground(fmt.Sprint(old, time.Now().UnixNano(), ".tmp"), old+".gz")
}

func docker(r *run) {
	r.renumber(".gz")
	r.compressInBackground(r.path+".1", r.path+".1.gz")
}

func linkToPod(r *run) { r.link(filepath.Join(r.dir, "pod", "0.log")) }

// kubelet compresses a file only at the next rotation, so an archive is newer than the file after it.
func kubelet(r *run) {
	for _, old := range r.glob(r.path + ".*[0-9]") {
		r.writeSlowly(old+".tmp", gzipped(r.read(old)))
		r.rename(old+".tmp", old+".gz")
		r.remove(old)
	}
	r.rename(r.path, r.path+r.nextSecond().Format(".20060102-150405"))
	r.reopen()
}

func slowCopytruncate(r *run) {
	r.renumber("")
	r.writeSlowly(r.path+".1", r.read(r.path))
	truncateLog(r)
}

func linkToNextDay(r *run) {
	day := time.Now().AddDate(0, 0, len(r.glob(filepath.Join(r.dir, "days", "*")))-30)
	r.link(filepath.Join(r.dir, "days", "app-"+day.Format(time.DateOnly)+".log"))
}

func cronolog(r *run) {
	linkToNextDay(r)
	r.reopen()
}

func moveToDone(r *run) {
	for _, path := range r.glob(r.inLogs("*.txt")) {
		r.rename(path, filepath.Join(r.inLogs("done"), filepath.Base(path)))
	}
}

func truncateLog(r *run) {
	r.step("truncate %s", r.path)
	must(r.t, os.Truncate(r.path, 0))
	r.reopen()
}

// deleteLog lets a running command see the file or miss some scans first: a file that comes and goes between two scans leaves no trace.
func deleteLog(r *run) {
	if r.paused {
		time.Sleep(3 * time.Second)
	} else if r.follower.process != nil {
		r.catchUp()
	}
	r.write()
	r.remove(r.path)
	r.reopen()
	r.write()
}

// What follows are the steps of which rotations are made.

func (r *run) logrotate(settings string) {
	r.step("logrotate: %s", settings)
	command, err := logrotateCommand(filepath.Join(r.dir, "logrotate.conf"), r.path, settings)
	must(r.t, err)
	if out, err := command.CombinedOutput(); err != nil {
		r.t.Fatalf("logrotate: %v: %s", err, out)
	}
}

// renumber frees the name with the number 1.
func (r *run) renumber(ending string) {
	for n := len(r.glob(r.path + ".*")); n > 0; n-- {
		must(r.t, os.Rename(fmt.Sprint(r.path, ".", n, ending), fmt.Sprint(r.path, ".", n+1, ending)))
	}
}

// compressInBackground renames the log to old, and compresses that while the new log is written.
func (r *run) compressInBackground(old, archive string) {
	r.rename(r.path, old)
	r.reopen()
	r.write()
	r.writeSlowly(archive, gzipped(r.read(old)))
	r.remove(old)
}

// writeSlowly creates a file in two parts. Anything may happen to the command in between.
func (r *run) writeSlowly(path string, content []byte) {
	percent := r.random.IntN(101)
	r.step("write %d%% of %s", percent, path)
	cut := len(content) * percent / 100
	must(r.t, appendTo(path, content[:cut]))
	r.disturb()
	r.linger()
	r.step("write the rest of %s", path)
	must(r.t, appendTo(path, content[cut:]))
	r.mayLinger()
}

// link creates the log's next file, and makes app.log a link to it.
func (r *run) link(target string) {
	r.step("link app.log to %s", target)
	next := filepath.Join(r.dir, "link")
	must(r.t, errors.Join(appendTo(target, nil), os.Symlink(target, next), os.Rename(next, r.inLogs("app.log"))))
	r.path = target
}

// nextSecond returns a time for a name. It is ahead of the clock if rotations are less than a second apart.
func (r *run) nextSecond() time.Time {
	if r.stamp = r.stamp.Add(time.Second); time.Now().After(r.stamp) {
		r.stamp = time.Now()
	}
	return r.stamp
}

func (r *run) rename(from, to string) {
	r.step("rename %s to %s", from, to)
	must(r.t, os.Rename(from, to))
}

func (r *run) remove(path string) {
	r.step("delete %s", path)
	must(r.t, os.Remove(path))
}

func (r *run) glob(pattern string) []string {
	paths, err := filepath.Glob(pattern)
	must(r.t, err)
	return paths
}

// read returns the text of a file, which may be compressed.
func (r *run) read(path string) []byte {
	content, err := os.ReadFile(path)
	if must(r.t, err); !strings.HasSuffix(path, ".gz") {
		return content
	}
	packed, err := gzip.NewReader(bytes.NewReader(content))
	must(r.t, err)
	var text bytes.Buffer
	_, err = text.ReadFrom(packed)
	must(r.t, err)
	return text.Bytes()
}

func gzipped(text []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write(text)
	w.Close()
	return packed.Bytes()
}

// openToAppend creates the file and its folder if necessary.
func openToAppend(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
}

func appendTo(path string, content []byte) error {
	file, err := openToAppend(path)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Close())
}
