package send

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// transactionalID returns the same id each time that this machine sends the same files to the same topic. So a new run
// aborts the transaction that a killed run left open, and readers need not wait for its timeout. The id is empty for
// standard input.
func transactionalID(topic string, files []string) string {
	if len(files) == 0 || slices.Contains(files, "-") {
		return ""
	}
	host, err := os.Hostname()
	parts := []string{host, topic}
	for _, file := range files {
		path, absErr := filepath.Abs(file)
		if err != nil || absErr != nil {
			return ""
		}
		parts = append(parts, path)
	}
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return "omnibus-produce-" + hex.EncodeToString(sum[:12])
}
