package text

import (
	"bytes"
	"errors"
	"io"

	"github.com/go-json-experiment/json/jsontext"
)

// ParsesAsJSON reports whether lines are a series of JSON values. The last one may lack its end, as in the sample of a longer text.
func ParsesAsJSON(lines [][]byte) bool {
	joined := bytes.NewReader(bytes.Join(lines, []byte{'\n'}))
	decoder := jsontext.NewDecoder(joined, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		if err := decoder.SkipValue(); err != nil {
			return err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF)
		}
	}
}
