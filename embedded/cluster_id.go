package embedded

import (
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/embedded/internal/logdir"
)

// sharedClusterID is the id that all directories once had. Journals and outboxes of that time have saved it, and take only a cluster
// whose id begins with it for theirs.
const sharedClusterID = "omnibus-embedded"

// newClusterID returns the id for a broker in memory or a new directory. kfake saves it with the log, and prefers a saved one.
func newClusterID() string { return sharedClusterID + "-" + rand.Text()[:12] }

// replaceSharedClusterID gives a directory with sharedClusterID an id of its own.
func (d *directory) replaceSharedClusterID() error {
	path := filepath.Join(d.logPath(), metaName)
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var meta map[string]any
	if err := json.Unmarshal(data, &meta); err != nil || meta["cluster_id"] != sharedClusterID {
		return err
	}
	meta["cluster_id"] = newClusterID()
	if data, err = json.Marshal(meta); err != nil {
		return err
	}
	return logdir.ReplaceFile(path, data)
}
