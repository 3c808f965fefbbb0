package text

import (
	"bytes"
	"slices"
	"strings"
)

// NotTextError is returned for input that is not text and cannot become records.
type NotTextError struct {
	// What is the format of the input, and Fix is how to solve the problem.
	What, Fix string
}

// Error returns the format and the fix on one line.
func (e *NotTextError) Error() string { return "it is " + e.What + ", not text: " + e.Fix }

// signature is a sequence of bytes at a fixed position that identifies a format.
type signature struct {
	at        int
	magic     string
	what, fix string
}

const (
	asCSV       = "save the sheet as CSV (UTF-8) and send that with --format csv"
	convert     = "convert it to csv or to lines of JSON"
	asAvro      = "convert it to an Avro container file, which keeps its types, and send that with --format avro; csv and JSON lose them"
	oneRecord   = "send each file as one record with --format raw"
	unpackFirst = "unpack it first, and send its contents"
)

// signatures must not match any text that people write. If the magic consists of letters, it also includes the bytes after
// them. Special formats come before the formats that they are based on.
var signatures = []signature{
	{0, "PK\x03\x04", "a zip archive", "unpack it first, as with unzip -p FILE | omnibus produce …"},
	{0, "PK\x05\x06", "an empty zip archive", unpackFirst},
	{0, "PK\x07\x08", "a multi-part zip archive", unpackFirst},
	{0, "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", "an Excel workbook or another legacy Office document (xls, doc)", asCSV},
	{0, "\x09\x08\x10\x00\x00\x06\x05\x00", "an old Excel workbook (xls)", asCSV},
	{0, "\xfd7zXZ\x00", "xz", "decompress it first: xz -dc FILE | omnibus produce …"},
	{0, "7z\xbc\xaf\x27\x1c", "a 7z archive", "unpack it first: 7z x -so FILE | omnibus produce …"},
	{0, "Rar!\x1a\x07", "a rar archive", unpackFirst},
	{0, "\x04\x22\x4d\x18", "lz4", "decompress it first: lz4 -dc FILE | omnibus produce …"},
	{0, "\xff\x06\x00\x00sNaPpY", "snappy", "decompress it first"},
	{0, "LZIP\x01", "lzip", "decompress it first: lzip -dc FILE | omnibus produce …"},
	{0, "\x1f\x9d", "the compress format (.Z)", "decompress it first: gzip -dc FILE | omnibus produce …"},
	{257, "ustar", "a tar archive", "unpack it first: tar -xOf FILE | omnibus produce …; if its files were sent before, move it away or use --exclude"},
	{0, "%PDF-", "a PDF", "extract its text first, or " + oneRecord},
	{0, "{\\rtf1", "a document in RTF", "save it as plain text"},
	{0, "PAR1\x15", "a Parquet file", asAvro},
	{0, "PAR1\x1c", "a Parquet file", asAvro},
	{0, "Obj\x01", "an Avro file", "read it with --format avro"},
	{0, "ORC\x08", "an ORC file", convert},
	{0, "ORC\x0a", "an ORC file", convert},
	{0, "ARROW1\x00\x00", "an Arrow file", convert},
	{0, "SQLite format 3\x00", "a SQLite database", "export its rows first: sqlite3 -csv FILE 'select …' | omnibus produce … --format csv"},
	{0, "\x89PNG\r\n\x1a\n", "a picture (png)", oneRecord},
	{0, "\xff\xd8\xff", "a picture (jpeg)", oneRecord},
	{0, "GIF87a", "a picture (gif)", oneRecord},
	{0, "GIF89a", "a picture (gif)", oneRecord},
	{0, "II*\x00", "a picture (tiff)", oneRecord},
	{0, "MM\x00*", "a picture (tiff)", oneRecord},
	{8, "WEBPVP8", "a picture (webp)", oneRecord},
	{4, "ftyphei", "a picture (heic)", oneRecord},
	{4, "ftypavif", "a picture (avif)", oneRecord},
	{0, "\x7fELF", "a program", oneRecord},
}

// isSignaturePrefix reports whether head is the beginning of a signature.
func isSignaturePrefix(head []byte) bool {
	return slices.ContainsFunc(signatures, func(known signature) bool {
		return known.at == 0 && len(head) < len(known.magic) && strings.HasPrefix(known.magic, string(head))
	})
}

// checkSignatures returns an error if head is the beginning of an input that is not text.
func checkSignatures(head []byte) error {
	for _, known := range signatures {
		if len(head) < known.at || !bytes.HasPrefix(head[known.at:], []byte(known.magic)) {
			continue
		}
		if strings.HasPrefix(known.magic, "PK\x03") {
			return zipFormatError(head, known)
		}
		return &NotTextError{known.what, known.fix}
	}
	if len(head) > 10 && bytes.HasPrefix(head, []byte("BZh")) && bytes.Equal(head[4:10], []byte("1AY&SY")) {
		return &NotTextError{"bzip2", "decompress it first: bzip2 -dc FILE | omnibus produce …"}
	}
	return nil
}

// zipFormatError distinguishes documents from other zip archives by the names of the files in them.
func zipFormatError(head []byte, zip signature) error {
	head = head[:min(len(head), 8<<10)]
	for _, known := range []struct{ holds, what, fix string }{
		{"xl/", "an Excel workbook (xlsx)", asCSV},
		{"opendocument.spreadsheet", "a spreadsheet (ods)", asCSV},
		{"word/", "a Word document (docx)", "save it as plain text"},
		{"opendocument.text", "a text document (odt)", "save it as plain text"},
		{"[Content_Types].xml", "an Excel workbook or another Office document", asCSV},
	} {
		if bytes.Contains(head, []byte(known.holds)) {
			return &NotTextError{known.what, known.fix}
		}
	}
	return &NotTextError{zip.what, zip.fix}
}
