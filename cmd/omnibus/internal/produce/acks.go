package produce

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// FormatHelp is the help text about the format of -o.
const FormatHelp = `The format of -o is written once for each acknowledged record, with nothing added:
  %t topic        %p partition    %o offset (-1 if the broker returns none: acks=0)
  %T timestamp in milliseconds    %k key, nothing for null    %K length of the key, -1 for null
  %f input file   %n line number  %% a percent sign
  \n newline  \t tab  \r carriage return  \0 NUL  \xHH any byte  \\ backslash
Lines of one partition are printed in order. %k keeps a copy of each key until its record is acknowledged.`

// ackPrinter writes a line for each acknowledgement.
type ackPrinter struct {
	parts    []formatPart
	needsKey bool // some piece needs the key
	terminal bool // the values of verbs are escaped

	keyBytes atomic.Int64 // bytes of key copies held for unacknowledged records, overhead included

	// mu is held during writes to out on purpose.
	mu struct {
		sync.Mutex
		out      io.Writer
		text     []byte
		err      error // the first write that failed; nothing is written after it
		reported bool  // flush has returned err
	}
}

// formatPart is a part of a format: literal text or a verb.
type formatPart struct {
	text string
	verb byte // 0 for literal text
}

// ackVerbs are the letters that may follow a percent sign.
const ackVerbs = "tpoTkKfn"

const (
	// ackFlushBytes is the size at which buffered lines are written.
	ackFlushBytes = 32 << 10
	// keyBytesMax limits the memory for copies of keys, which buffer.memory does not count. keyOverheadBytes is added for each copy.
	keyBytesMax      = 8 << 20
	keyOverheadBytes = 128
)

// parseFormat parses the format of -o. It returns nil if the format is empty.
func parseFormat(format string, io *cli.IO) (*ackPrinter, error) {
	if format == "" {
		return nil, nil
	}
	p := &ackPrinter{terminal: io.OutTerminal}
	p.mu.out = cli.UnwrapEscaping(io.Records())
	var text []byte
	wrong := func(why string, args ...any) error {
		return fmt.Errorf("--output is %q: %s", format, fmt.Sprintf(why, args...))
	}
	for i := 0; i < len(format); i++ {
		switch c, rest := format[i], format[i+1:]; {
		case c != '%' && c != '\\':
			text = append(text, c)
		case rest == "":
			return nil, wrong("it ends in a single %c: double it for a literal one", c)
		case c == '\\':
			b, used, ok := cli.ParseEscape(rest)
			if !ok && rest[0] == 'x' {
				return nil, wrong(`\x must be followed by two hexadecimal digits`)
			} else if !ok {
				return nil, wrong(`"\%s" is not one of \n \t \r \0 \xHH \\`, rest[:1])
			}
			text, i = append(text, b), i+used
		case rest[0] == '%':
			text, i = append(text, '%'), i+1
		case strings.IndexByte(ackVerbs, rest[0]) < 0:
			return nil, wrong("%q is not one of %%t %%p %%o %%T %%k %%K %%f %%n %%%%", format[i:i+2])
		default:
			p.parts = append(p.parts, formatPart{text: string(text)}, formatPart{verb: rest[0]})
			p.needsKey = p.needsKey || rest[0] == 'k' || rest[0] == 'K'
			text, i = text[:0], i+1
		}
	}
	p.parts = append(p.parts, formatPart{text: string(text)})
	return p, nil
}

// print adds the line of one acknowledgement.
func (p *ackPrinter) print(ack *omnibus.Ack, key []byte, origin func(tag uint64) input.RecordLocation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.err != nil {
		return
	}
	text := p.mu.text
	for i := range p.parts {
		if verb := p.parts[i].verb; verb != 0 {
			begun := len(text)
			if text = appendFormatVerb(text, verb, ack, key, origin); p.terminal {
				text = cli.Escape(text[:begun], bytes.Clone(text[begun:]))
			}
		} else {
			text = append(text, p.parts[i].text...)
		}
	}
	p.mu.text = text
	if len(text) >= ackFlushBytes {
		p.writeLocked()
	}
}

// appendFormatVerb appends the value of a verb.
func appendFormatVerb(dst []byte, verb byte, ack *omnibus.Ack, key []byte, origin func(tag uint64) input.RecordLocation) []byte {
	switch verb {
	case 't':
		return append(dst, ack.Topic...)
	case 'p':
		return strconv.AppendInt(dst, int64(ack.Partition), 10)
	case 'o':
		return strconv.AppendInt(dst, ack.Offset, 10)
	case 'T':
		return strconv.AppendInt(dst, ack.Timestamp.UnixMilli(), 10)
	case 'k':
		return append(dst, key...)
	case 'K':
		if key == nil {
			return append(dst, "-1"...)
		}
		return strconv.AppendInt(dst, int64(len(key)), 10)
	case 'f':
		return append(dst, origin(ack.Tag).File...)
	default: // 'n'
		return strconv.AppendUint(dst, origin(ack.Tag).Line, 10)
	}
}

// flush writes the buffered lines. It returns the first write error, and returns it only once.
func (p *ackPrinter) flush() error {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writeLocked()
	if p.mu.err == nil || p.mu.reported {
		return nil
	}
	p.mu.reported = true
	return fmt.Errorf("standard output: %w: no further acknowledgements are printed, but records are still sent", p.mu.err)
}

func (p *ackPrinter) writeLocked() {
	if len(p.mu.text) > 0 && p.mu.err == nil {
		_, p.mu.err = p.mu.out.Write(p.mu.text)
	}
	p.mu.text = p.mu.text[:0]
}
