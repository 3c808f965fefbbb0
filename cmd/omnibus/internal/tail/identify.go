package tail

import (
	"cmp"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// IdentifyByContent returns a Part that identifies the file at the path by its first text, before any of it is sent.
func IdentifyByContent(config Config) (saved SavedFile, err error) {
	f := newFollower(config)
	return f.identifyResult(func() (foundFile, error) { return foundFile{name: f.Path}, nil })
}

// identifyResult identifies the file that a search returns, and repeats both if a rotation disturbs them.
func (f *Follower) identifyResult(search func() (foundFile, error)) (saved SavedFile, err error) {
	err = f.untilUndisturbed(func() error {
		at, err := search()
		if err == nil {
			saved, err = f.identify(at)
		}
		return err
	})
	return saved, err
}

func (f *Follower) identify(at foundFile) (saved SavedFile, err error) {
	file, err := sysfile.Open(at.name)
	if err != nil {
		return saved, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return saved, err
	}
	saved.LocationHints = f.hints(&fileIdentity{info: info, target: cmp.Or(at.target, f.linkTarget()), born: creationTimeOfOpen(file), since: info.ModTime()})
	saved.Linked, saved.RotationOrder = linkTime(f.Path), f.orderOf(info, f.last)
	saved.Fingerprint, _, err = headFingerprintOf(decompress(file, at.name))
	if saved.Bytes == 0 && at.name == f.Path { // an empty log is identified by a time after the last change of all other files
		for _, at := range f.listRotated() {
			saved.Since = latest(saved.Since, at.info.ModTime())
		}
		saved.Since = saved.Since.Add(1)
	}
	return saved, err
}
