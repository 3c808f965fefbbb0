package tail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Follow starts with the parts that an earlier process read, or with the file at the path. The error is a *GoneError, or
// the reason why the path cannot be followed.
func Follow(config Config, parts []Part) (*Follower, error) {
	f := newFollower(config)
	if compressed(f.Path) {
		return nil, fmt.Errorf("%s is compressed, so that nothing can be added: leave out --follow", f.Path)
	}
	if err := f.resume(f.checkTimes(parts...)); err != nil {
		return nil, err
	}
	return f, nil
}

// resume finds the parts, and the file to open first.
func (f *Follower) resume(parts []Part) error {
	var lost *Part
	for i := range parts {
		part := &parts[i]
		at, err := f.search(part)
		f.tellGuess(at, part)
		switch {
		case err != nil && f.Interrupted() != nil:
			return f.Interrupted()
		case err == ErrRotating:
			return fmt.Errorf("%s: %w: start again", f.Path, err)
		case errors.Is(err, fs.ErrPermission) && !part.Done:
			return fmt.Errorf("%w: it may have lines that were not sent, so let this user read it", err)
		case err != nil && (part.Done || part.Bytes == 0):
			lost = part
		case err != nil:
			return &GoneError{f.Path, part.Bytes, i, f.sealedSince(part), f.alike(part)}
		case part.Done:
			f.last = part.identity()
			f.last.info, f.last.target, f.last.born = at.info, cmp.Or(at.target, f.linkTarget()), at.born
		default:
			at.part = part
			f.next = append(f.next, at)
		}
	}
	if len(f.next) > 0 || f.last != nil {
		f.hold()
		return nil
	}
	return f.begin(lost)
}

// search is findPart with several attempts.
func (f *Follower) search(part *Part) (found, error) {
	for looks, disturbed := 0, 0; ; time.Sleep(pollEvery / 2) {
		at, err := f.findPart(part)
		if err == ErrRotating {
			disturbed++
		} else {
			looks++
		}
		if err == nil || errors.Is(err, fs.ErrPermission) || looks == rotationLooks || disturbed == disturbedLooks || f.Interrupted() != nil {
			return at, err
		}
	}
}

// hold opens the known files now, because it may be long until they are read. An open file can be read to its end even if
// it is deleted.
func (f *Follower) hold() {
	for i := range f.next {
		f.next[i].held, _ = f.open(f.next[i]) // on an error, Open tries again and reports it
	}
}

// FollowWithout continues after a GoneError. It starts with the file that followed the missing one.
func FollowWithout(config Config, gone Part) (*Follower, error) {
	f := newFollower(config)
	f.toldGone = true
	return f, f.begin(&f.checkTimes(gone)[0])
}

// begin starts with the file at the path, or with a rotated file that followed the lost part.
func (f *Follower) begin(lost *Part) error {
	info, err := sysfile.Stat(f.Path)
	if err != nil {
		return err
	}
	f.next = []found{{name: f.Path, info: info}}
	if lost == nil {
		return nil
	}
	f.last = lost.identity()
	f.last.info, f.last.target = lostFile{since: lost.Since}, f.absolute(lost.Led)
	next, ok := f.successor(*f.last)
	for since := time.Now(); f.unsure != nil; next, ok = f.successor(*f.last) {
		if err := f.Interrupted(); err != nil {
			return err
		}
		if f.unsure != errPacking && time.Since(since) >= patience || !f.wait() {
			return fmt.Errorf("the file that follows in %s is not known: %w", filepath.Dir(f.Path), f.unsure)
		}
	}
	if ok {
		f.next[0] = next
	}
	f.hold()
	return nil
}

// lostFile is a deleted file whose modification time is known.
type lostFile struct {
	os.FileInfo
	since time.Time
}

func (l lostFile) ModTime() time.Time { return l.since }

// Await waits until a file exists at the path. The folder must exist.
func Await(ctx context.Context, path string, tell func(string)) error {
	for told := false; ; told = true {
		if _, err := sysfile.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if _, err := sysfile.Stat(filepath.Dir(path)); err != nil {
			return err
		}
		if !told {
			tell(fmt.Sprintf("%s does not exist yet: waiting for it", path))
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pollEvery):
		}
	}
}
