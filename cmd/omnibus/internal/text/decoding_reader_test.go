package text

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode/utf32"
)

func gzipped(t *testing.T, text string) string {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func zstandard(t *testing.T, text string) string {
	t.Helper()
	w, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	return string(w.EncodeAll([]byte(text), nil))
}

// wide encodes text as UTF-16.
func wide(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// read reads an input to its end.
func read(t *testing.T, from io.Reader, config DecodingConfig) (text string, err error) {
	t.Helper()
	r := NewDecodingReader(from, config)
	defer r.Close()
	var b strings.Builder
	for p := make([]byte, 64<<10); ; {
		n, err := r.Read(p)
		b.Write(p[:n])
		if err == io.EOF {
			return b.String(), nil
		}
		if err != nil {
			return b.String(), err
		}
	}
}

func TestWhatAnInputHolds(t *testing.T) {
	const text = "Köln: 15,40 €\r\ntea\r\n"
	little, big := binary.LittleEndian, binary.BigEndian
	utf32LE, err := utf32.UTF32(utf32.LittleEndian, utf32.UseBOM).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	windows, err := LookupEncoding("windows-1252")
	if err != nil {
		t.Fatal(err)
	}
	unix := strings.ReplaceAll(text, "\r", "")
	for _, test := range []struct {
		name, input string
		config      DecodingConfig
		want        string
	}{
		{"UTF-8", text, DecodingConfig{}, text},
		{"nothing", "", DecodingConfig{}, ""},
		{"a mark", "\ufeff" + text, DecodingConfig{}, text},
		{"a mark alone", "\ufeff", DecodingConfig{}, ""},
		{"a mark further on is data", "a\n\ufeffb", DecodingConfig{}, "a\n\ufeffb"},
		{"a mark and newlines", "\ufeff" + text + "a\rb\r", DecodingConfig{Newlines: true}, unix + "a\rb\r"},
		{"no mark and newlines", text, DecodingConfig{Newlines: true}, unix},
		{"plain text may keep its ends", text, DecodingConfig{Newlines: true, KeepPlainCRLF: true}, text},
		{"marked text is not plain", "\ufeff" + text, DecodingConfig{Newlines: true, KeepPlainCRLF: true}, unix},
		{"UTF-16, little-endian", wide(little, "\ufeff"+text), DecodingConfig{}, text},
		{"UTF-16, big-endian", wide(big, "\ufeff"+text), DecodingConfig{Newlines: true}, unix},
		{"UTF-16, one line", wide(little, "\ufeff京都"), DecodingConfig{}, "京都"},
		{"UTF-16, one letter a line", wide(little, "\ufeff京\n都\n"), DecodingConfig{}, "京\n都\n"},
		{"UTF-16 that is cut off", wide(little, "\ufefftea\n")[:9], DecodingConfig{}, "tea\ufffd"},
		{"UTF-16 by its name", wide(big, text), DecodingConfig{Encoding: UTF16BE.encoding()}, text},
		{"UTF-8 among files in UTF-16", text, DecodingConfig{Encoding: UTF16LE.encoding()}, text},
		{"UTF-16 like the file before", wide(little, "上海\n"), DecodingConfig{Earlier: UTF16LE}, "上海\n"},
		{"UTF-8 after a file in UTF-16", "the writer was replaced\n", DecodingConfig{Earlier: UTF16LE}, "the writer was replaced\n"},
		{"NULs after the first line", "a\nb\x00\n", DecodingConfig{}, "a\nb\x00\n"},
		{"NULs that an earlier run accepted", "a\x00b\n", DecodingConfig{Earlier: AnyBytes}, "a\x00b\n"},
		{"UTF-32", utf32LE, DecodingConfig{}, text},
		{"NULs that end records are no UTF-16", "a\x00b\x00c\x00d\x00e\x00f\x00g\x00h\x00\n\x00", DecodingConfig{Delimiter: []byte{0}, ExpectsNULs: true}, "a\x00b\x00c\x00d\x00e\x00f\x00g\x00h\x00\n\x00"},
		{"a code page", "K\xf6ln\n", DecodingConfig{Encoding: windows}, "Köln\n"},
		{"a code page nobody told of", "K\xf6ln\n", DecodingConfig{}, "K\xf6ln\n"},
		{"a mark in spite of a code page", "\ufeffKöln\n", DecodingConfig{Encoding: windows}, "Köln\n"},
		{"a character that is cut off", "K\xc3", DecodingConfig{}, "K\xc3"},
		{"gzip", gzipped(t, text), DecodingConfig{}, text},
		{"zstd", zstandard(t, text), DecodingConfig{}, text},
		{"UTF-16 in gzip", gzipped(t, wide(little, "\ufeff"+text)), DecodingConfig{}, text},
		{"gzip in zstd", zstandard(t, gzipped(t, text)), DecodingConfig{}, text},
		{"bytes in gzip", gzipped(t, "\ufeffPK\x03\x04"), DecodingConfig{Binary: true}, "\ufeffPK\x03\x04"},
		{"gzip as it is", gzipped(t, text), DecodingConfig{NoDecompress: true, Binary: true}, gzipped(t, text)},
		{"bytes", wide(little, "\ufeff"+text), DecodingConfig{Binary: true}, wide(little, "\ufeff"+text)},
		{"words that begin like magic", "BM;1\nGIF;2\nPAR1\n%PDF\nObj\nBZh9\n7z\nII*\nOggS\n", DecodingConfig{}, "BM;1\nGIF;2\nPAR1\n%PDF\nObj\nBZh9\n7z\nII*\nOggS\n"},
		{"a word like magic", "PAR1\n", DecodingConfig{}, "PAR1\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			for name, from := range map[string]io.Reader{
				"at once":             strings.NewReader(test.input),
				"one byte at a time":  iotest.OneByteReader(strings.NewReader(test.input)),
				"with the end beside": iotest.DataErrReader(strings.NewReader(test.input)),
			} {
				got, err := read(t, from, test.config)
				if got != test.want || err != nil {
					t.Errorf("%s: %q, %v; want %q", name, got, err, test.want)
				}
			}
		})
	}
}

// archive returns a zip archive with empty files of these names.
func archive(t *testing.T, names ...string) string {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, name := range names {
		if _, err := w.Create(name); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestWhatIsNoTextIsRefusedByItsName(t *testing.T) {
	tar := "drinks.txt" + strings.Repeat("\x00", 247) + "ustar\x0000"
	for _, test := range []struct{ input, is, fix string }{
		{archive(t, "[Content_Types].xml", "xl/workbook.xml"), "an Excel workbook (xlsx)", "--format csv"},
		{archive(t, "drinks.txt"), "a zip archive", "unzip -p"},
		{"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + strings.Repeat("\x00", 600), "Excel workbook", "--format csv"},
		{"BZh91AY&SY\x01", "bzip2", "bzip2 -dc"},
		{"\xfd7zXZ\x00\x00\x04", "xz", "xz -dc"},
		{"7z\xbc\xaf\x27\x1c\x00", "7z", "7z x"},
		{tar, "tar archive", "tar -xOf"},
		{gzipped(t, tar), "tar archive", "tar -xOf"},
		{wide(binary.LittleEndian, "上海 tea\n"), "line 1", "--encoding utf-16le"},
		{wide(binary.BigEndian, "京都\n"), "line 1", "utf-16be"},
		{"%PDF-1.7\n", "PDF", "--format raw"},
		{"PAR1\x15\x04\x15", "Parquet", "--format avro"},
		{"Obj\x01\x04\x14avro.codec", "Avro", "--format avro"},
		{"\x89PNG\r\n\x1a\n\x00", "png", "--format raw"},
		{"\xff\xd8\xff\xe0\x00\x10JFIF", "jpeg", "--format raw"},
		{"SQLite format 3\x00", "SQLite", "sqlite3"},
	} {
		for name, from := range map[string]io.Reader{"at once": strings.NewReader(test.input), "byte by byte": iotest.OneByteReader(strings.NewReader(test.input))} {
			got, err := read(t, from, DecodingConfig{})
			refused, ok := errors.AsType[*NotTextError](err)
			if !ok || got != "" || name == "at once" && !strings.Contains(refused.What, test.is) || name == "at once" && !strings.Contains(refused.Fix, test.fix) {
				t.Errorf("%.20q, %s: read %q, error %v; want a refusal that says %q and %q", test.input, name, got, err, test.is, test.fix)
			}
		}
		if err := CheckIsText(strings.NewReader(test.input), DecodingConfig{}); err == nil {
			t.Errorf("%.20q is not refused before it is read", test.input)
		}
		if got, err := read(t, strings.NewReader(test.input), DecodingConfig{Binary: true, NoDecompress: true}); err != nil || got != test.input {
			t.Errorf("%.20q is not kept byte for byte: %v", test.input, err)
		}
	}
}

func TestAnInputThatIsCompressedWithoutEndIsRefused(t *testing.T) {
	text := "a\n"
	for range layersMax {
		text = gzipped(t, text)
	}
	if got, err := read(t, strings.NewReader(text), DecodingConfig{}); err == nil {
		t.Errorf("read %q", got)
	}
}

// A user or a pipe that writes one line must not have to wait for the next one.
func TestACompleteRecordIsReadAtOnce(t *testing.T) {
	for _, test := range []struct {
		typed  string
		config DecodingConfig
	}{{"a\n", DecodingConfig{}}, {"P\n", DecodingConfig{}}, {"(\r\n", DecodingConfig{}}, {"a;", DecodingConfig{Delimiter: []byte(";")}}, {"\ufeffa\n", DecodingConfig{Newlines: true}}, {"\x1f\n", DecodingConfig{}}} {
		come, typing := io.Pipe()
		r := NewDecodingReader(come, test.config)
		go io.WriteString(typing, test.typed)
		var got []byte
		for p := make([]byte, 100); !bytes.HasSuffix(got, []byte(test.typed[len(test.typed)-1:])); {
			n, err := r.Read(p)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, p[:n]...)
		}
		typing.Close()
	}
}

func TestNamesOfEncodings(t *testing.T) {
	for name, text := range map[string]string{"windows-1252": "\xf6", "CP1252": "\xf6", "latin1": "\xf6", "cp850": "\x94", "macintosh": "\x9a", "cp437": "\x94"} {
		form, err := LookupEncoding(name)
		if err != nil {
			t.Error(err)
			continue
		}
		if got, err := form.NewDecoder().String(text); got != "ö" || err != nil {
			t.Errorf("%s: %q is %q, %v; want ö", name, text, got, err)
		}
	}
	for _, name := range []string{"", "utf-8", "UTF8", "binary"} {
		if form, err := LookupEncoding(name); form != nil || err != nil {
			t.Errorf("%q: %v, %v; want none", name, form, err)
		}
	}
	for _, name := range []string{"windows-9999", "replacement", "iso-2022-cn", "x"} {
		if _, err := LookupEncoding(name); err == nil || !strings.Contains(err.Error(), "windows-1252") {
			t.Errorf("%q: %v, want an error that shows a name", name, err)
		}
	}
}

func TestDecodingReader_DecompressesIntoABufferOfOneByte(t *testing.T) {
	for _, want := range []string{"", "a line\n"} {
		r := NewDecodingReader(strings.NewReader(gzipped(t, want)), DecodingConfig{Name: "a.gz", Binary: true})
		if got, err := io.ReadAll(iotest.OneByteReader(r)); err != nil || string(got) != want {
			t.Errorf("read %q, %v; want %q", got, err, want)
		}
	}
}
