//go:build unix

package operators

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"
)

// manner is how a folder is copied.
type manner struct {
	snapshot bool   // all files at one moment
	times    bool   // with their modification times
	order    uint64 // the seed of the files' order, 0 for that of their names
}

func (r *run) drawManner() manner {
	return manner{snapshot: r.oneIn(2), times: r.oneIn(2), order: pick(r, 0, r.dice.Uint64N(1000))}
}

// copyFolder replaces the files of some parts of a site by those of another site. partOf gets a file's name in its folder.
func (r *run) copyFolder(from, to *site, what part, how manner, partOf func(name string) part) {
	list := func(at *site) (names []string, err error) {
		err = fs.WalkDir(os.DirFS(r.folder(at)), ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && partOf(name)&what != 0 {
				names = append(names, name)
			}
			return err
		})
		return names, err
	}
	attempt := func() error {
		r.must(os.MkdirAll(r.folder(to), 0o700))
		old, err := list(to)
		r.must(err)
		for _, name := range old {
			r.must(os.Remove(filepath.Join(r.folder(to), name)))
		}
		names, err := list(from)
		if how.order != 0 {
			rand.New(rand.NewPCG(how.order, 0)).Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		}
		for _, name := range names {
			err = errors.Join(err, copyFile(filepath.Join(r.folder(from), name), filepath.Join(r.folder(to), name), how.times))
		}
		return err
	}
	err := attempt()
	for tries := 0; errors.Is(err, fs.ErrNotExist) && tries < 10; tries++ { // a backup tool reports files that vanish, and is run again
		err = attempt()
	}
	r.must(err)
}

func copyFile(from, to string, times bool) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(from)
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, text, 0o600)); err != nil {
		return err
	}
	if times {
		return os.Chtimes(to, time.Time{}, info.ModTime())
	}
	time.Sleep(clockTick)
	return nil
}

// clockTick is long enough for two files to get different times.
const clockTick = 11 * time.Millisecond

func (r *run) appendTo(path string, text []byte) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	r.must(err)
	_, err = file.Write(text)
	r.must(errors.Join(err, file.Close()))
}

// sizeOf returns the size of the files in the site's folder whose names match a pattern.
func (r *run) sizeOf(pattern string) (bytes int64) {
	for _, path := range r.glob(pattern) {
		if info, err := os.Stat(path); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

func (r *run) glob(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(r.folder(r.site), pattern))
	r.must(err)
	return paths
}
