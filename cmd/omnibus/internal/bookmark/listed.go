package bookmark

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// headBytes is the length of the text that tail.Sum.Head covers. Two files that agree in so many bytes do not do so by chance.
const headBytes = 4096

// listed is a file that the command line names.
type listed struct {
	name string
	info os.FileInfo
	// views has the file's bytes and, if they are compressed, its text.
	views []view
}

// view is a way to read a file.
type view struct {
	name     string
	unpacked bool
	head     []byte // the first headBytes
}

// list returns the files of the work. A file that is named twice is there once.
func (w *Work) list() (files []*listed, err error) {
	for _, name := range w.Files {
		file, err := w.look(name)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(files, func(other *listed) bool { return os.SameFile(other.info, file.info) }) {
			files = append(files, file)
		}
	}
	return files, nil
}

// look reads the beginning of a file.
func (w *Work) look(name string) (*listed, error) {
	info, err := statRegular(name)
	if err != nil {
		return nil, err
	}
	raw := view{name: name}
	if err := raw.readHead(); err != nil {
		return nil, err
	}
	file := &listed{name: name, info: info, views: []view{raw}}
	if !w.AsIs && text.Compressed(raw.head) {
		unpacked := view{name: name, unpacked: true}
		_ = unpacked.readHead() // a damaged file is reported when it is sent
		file.views = append(file.views, unpacked)
	}
	return file, nil
}

func statRegular(name string) (os.FileInfo, error) {
	info, err := sysfile.Stat(name)
	if err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s cannot be read again after a restart: --resume needs files", name)
	}
	return info, err
}

func (v *view) readHead() error {
	file, err := v.open()
	if err != nil {
		return err
	}
	defer file.Close()
	v.head, err = io.ReadAll(io.LimitReader(file, headBytes))
	return err
}

func (v *view) open() (io.ReadCloser, error) {
	file, err := sysfile.Open(v.name)
	if err != nil {
		return nil, err
	}
	if !v.unpacked {
		return file, nil
	}
	return unpacking{text.NewContent(file, text.ContentConfig{Binary: true}), file}, nil
}

// unpacking reads the text of a compressed file.
type unpacking struct {
	*text.Content
	file *os.File
}

// Close closes the file.
func (u unpacking) Close() error {
	u.Content.Close()
	return u.file.Close()
}

func sumOf(p []byte) (sum tail.Sum) {
	sum.Add(p)
	return sum
}

// match is a listed file that begins with the text of an input.
type match struct {
	file *listed
	view *view
	// grown is set if the file continues after the end of the input, and half if it does so within a record.
	grown, half bool
	// cutOff is set if the input was the beginning of a compressed file, so that every run stopped at its end.
	cutOff bool
	// byText is set if only its text says that the file is that input under a new name.
	byText bool
}

// compare returns how the file continues the text of an input. It returns nil if the file has other text, or has grown although
// it is compressed or is one record.
func (w *Work) compare(in *input, file *listed) (*match, error) {
	for i := range file.views {
		v := &file.views[i]
		before, after, same, err := v.around(in.Sum, window(w.delimiter()))
		if err != nil && !v.unpacked {
			return nil, err
		}
		if !same {
			continue
		}
		m := &match{file: file, view: v, grown: in.ended() && len(after) > 0}
		packed := i < len(file.views)-1
		if m.grown && packed && !in.Complete && in.Lines == 0 && v.cutOffAt(in.Bytes) {
			return &match{file: file, view: v, cutOff: true}, nil
		}
		if m.grown && (w.Whole || packed || in.Complete && in.Lines == 0) {
			continue
		}
		m.half = m.grown && !w.Unlined && !endsRecord(before, after, w.delimiter())
		return m, nil
	}
	return nil, nil
}

// around reports whether the view begins with the text of sum. If so, it returns up to width bytes on both sides of its end.
func (v *view) around(sum tail.Sum, width int64) (before, after []byte, same bool, err error) {
	known := min(sum.Bytes, headBytes)
	if known > int64(len(v.head)) {
		return nil, nil, false, nil
	}
	if head := sumOf(v.head[:known]).CRC; known == sum.Bytes && head != sum.CRC || sum.Head != 0 && head != sum.Head {
		return nil, nil, false, nil
	}
	file, err := v.open()
	if err != nil {
		return nil, nil, false, err
	}
	defer file.Close()
	var read tail.Sum
	var last bytes.Buffer
	if _, err = io.CopyN(&read, file, max(sum.Bytes-width, 0)); err == nil {
		_, err = io.CopyN(io.MultiWriter(&read, &last), file, sum.Bytes-read.Bytes)
	}
	if errors.Is(err, io.EOF) || err == nil && read.CRC != sum.CRC {
		return nil, nil, false, nil
	}
	if err == nil {
		after, err = io.ReadAll(io.LimitReader(file, width))
	}
	return last.Bytes(), after, err == nil, err
}

// cutOffAt reports whether the first bytes of a compressed file end within the compressed data.
func (v *view) cutOffAt(size int64) bool {
	file, err := v.open()
	if err != nil {
		return false
	}
	defer file.Close()
	content := text.NewContent(io.LimitReader(file, size), text.ContentConfig{Binary: true})
	defer content.Close()
	_, err = io.Copy(io.Discard, content)
	return errors.Is(err, io.ErrUnexpectedEOF)
}

// pathOf returns the form of a name in which it can be compared with others.
func pathOf(name string) string {
	if path, err := filepath.Abs(name); err == nil {
		return path
	}
	return name
}
