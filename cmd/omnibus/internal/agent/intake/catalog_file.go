package intake

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const (
	formatVersion = 1
	// fileName has the product's name, because the folder may have a user's files too.
	fileName = "omnibus-agent-topics.json"
	// partitionsMax protects against a damaged file. No cluster has such a topic.
	partitionsMax = 1 << 20
)

// catalogFile is the stored form of a TopicCatalog. It is a cache: the cluster's responses replace it.
type catalogFile struct {
	Format int      `json:"format"`
	Topics []*Topic `json:"topics"`
}

func (c *TopicCatalog) load() error {
	path := filepath.Join(c.Dir, fileName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var file catalogFile
	if err := json.Unmarshal(text, &file); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if file.Format != formatVersion {
		return fmt.Errorf("%s has format %d, and this omnibus reads %d", path, file.Format, formatVersion)
	}
	for _, topic := range file.Topics {
		if topic != nil && topic.Partitions > 0 && topic.Partitions <= partitionsMax && c.Allowed.allows(topic.Name) {
			c.addLocked(topic)
		}
	}
	c.saved = text
	return nil
}

// save replaces the file if the topics have changed.
func (c *TopicCatalog) save() error {
	text, err := json.Marshal(catalogFile{formatVersion, c.All()})
	if err != nil || bytes.Equal(text, c.saved) {
		return err
	}
	if err := replaceFile(filepath.Join(c.Dir, fileName), text); err != nil {
		return err
	}
	c.saved = text
	return nil
}

// replaceFile replaces one of the agent's own files as a whole.
func replaceFile(path string, text []byte) error {
	if err := cmp.Or(checkReplaceable(path), checkReplaceable(path+".next")); err != nil {
		return err
	}
	return sysfile.ReplaceFile(path, ".next", func(f *os.File) error {
		_, err := f.Write(text)
		return err
	})
}

// checkReplaceable returns an error if a file exists that no agent has written, or begun to write.
func checkReplaceable(path string) error {
	const start = `{"format":`
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, int64(len(start))))
	if err == nil && !bytes.HasPrefix([]byte(start), bytes.TrimRight(text, "\x00")) { // a power failure can leave zeros
		return fmt.Errorf("%s is not the agent's file, and the agent needs that name: move it away", path)
	}
	return err
}
