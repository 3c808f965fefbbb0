package journal

import (
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// spareName is the name of the file from which the next segment is made.
const spareName = "spare"

// spareFile is the file of a removed segment, from which the next one is made: overwriting a file takes a fraction of the time that it
// takes to extend one.
//
// It is also the reserve. A log that has filled the disk makes room by removing segments, and must save checkpoints before that. So records
// are written only while the spare file has at least Options.ReserveBytes, which the checkpoints can use when the rest of the disk is full.
type spareFile struct {
	folder  folder
	options *Options
	files   *sync.Mutex // Log.files
	writing slowLock    // held while records are written, from the check of the reserve on

	reserved     atomic.Bool // the file holds the reserve
	mayBeSegment bool        // after a power failure the file may be a segment again: do not overwrite it; under files
}

// withFileLocked opens the file for writing, for the duration of a function.
func (p *spareFile) withFileLocked(flag int, do func(f File, size int64) error) error {
	if p.mayBeSegment {
		if err := p.folder.remove(spareName); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		p.mayBeSegment = false
	}
	return p.folder.withFile(spareName, os.O_RDWR|flag, do)
}

// becomeSegment makes the file of a new segment, and opens it. The file gets its name only when it has its header, so every segment has one.
func (p *spareFile) becomeSegment(s *segment) (f File, extent int64, err error) {
	p.files.Lock()
	defer p.files.Unlock()

	p.reserved.Store(false)
	err = p.withFileLocked(os.O_CREATE, func(f File, size int64) error {
		return p.writeHeader(f, size, s.first)
	})
	if err != nil {
		return nil, 0, err
	}

	if err := p.folder.install(spareName, s.name()); err != nil {
		return nil, 0, err
	}
	return p.folder.open(s.name(), os.O_RDWR)
}

// writeHeader gives the file, which has size bytes, the header of the segment that begins at a position.
func (p *spareFile) writeHeader(f File, size int64, first uint64) error {
	// The size of a segment whose last frame was very large must not pass to the next one.
	usual := max(p.options.SegmentBytes, p.options.ReserveBytes)
	if size > usual+p.options.SegmentBytes {
		if err := f.Truncate(usual); err != nil {
			return err
		}
	}
	return writeAndSync(f, segmentHeader(first), 0)
}

// recycleLocked makes a segment's file the spare file. It calls renamed before that is durable.
func (p *spareFile) recycleLocked(s *segment, renamed func()) error {
	p.reserved.Store(false)
	if err := p.folder.rename(s.name(), spareName); err != nil {
		return err
	}
	renamed()
	err := p.folder.sync()
	if err != nil {
		p.mayBeSegment = true
	}
	return err
}

// ensureReserve ensures that the file is large enough. The caller holds writing.
func (p *spareFile) ensureReserve() error {
	if p.options.ReserveBytes == 0 || p.reserved.Load() {
		return nil
	}

	p.files.Lock()
	defer p.files.Unlock()
	err := p.withFileLocked(os.O_CREATE, func(f File, size int64) (err error) {
		if missing := p.options.ReserveBytes - size; missing > 0 {
			_, err = f.WriteAt(make([]byte, missing), size)
		}
		return err
	})
	p.reserved.Store(err == nil)
	return err
}

// withReserve calls write, and if the disk is full, once more with the space of the reserve.
func (p *spareFile) withReserve(write func() error) error {
	if err := write(); !syserr.IsDiskFull(err) {
		return err
	}
	p.writing.Lock() // otherwise a record could take the room that the reserve frees
	defer p.writing.Unlock()
	p.remove()
	return write()
}

// freeSpace frees space that no record needs, and reports whether there was any.
func (p *spareFile) freeSpace() bool {
	if p.shrink() {
		return true
	}
	shared := p.options.sharedSpare
	return shared != nil && shared.release()
}

// shrink truncates the file to the reserve, and reports whether that freed space.
func (p *spareFile) shrink() (freed bool) {
	p.files.Lock()
	defer p.files.Unlock()
	p.withFileLocked(0, func(f File, size int64) error {
		if size > p.options.ReserveBytes {
			err := f.Truncate(p.options.ReserveBytes)
			freed = err == nil
		}
		return nil
	})
	return freed
}

// release removes the file while no record is written, and reports whether there was one.
func (p *spareFile) release() bool {
	p.writing.Lock()
	defer p.writing.Unlock()
	return p.remove()
}

// remove removes the file, and reports whether there was one. The caller holds writing.
func (p *spareFile) remove() bool {
	p.files.Lock()
	defer p.files.Unlock()
	p.reserved.Store(false)
	return p.folder.remove(spareName) == nil
}
