package intake

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/registry"
)

const (
	schemasFormatVersion = 1
	schemasFileName      = "omnibus-agent-schemas.json"
)

// schemasFile is the stored form of a SchemaCatalog. It is a cache: the registry's responses replace it.
type schemasFile struct {
	Format int `json:"format"`
	// Registry has the registry's addresses, without credentials. Another registry has other ids.
	Registry []string                 `json:"registry"`
	Subjects map[string]storedSubject `json:"subjects"`
}

// storedSubject is a subjectState.
type storedSubject struct {
	Versions []storedSchema `json:"versions"`
	Since    int            `json:"since"`
	Texts    map[string]int `json:"texts,omitempty"`
}

// storedSchema is a version of a subject, or a schema that it refers to by a name.
type storedSchema struct {
	Name    string        `json:"name,omitempty"`
	Subject string        `json:"subject"`
	Version int           `json:"version"`
	ID      int           `json:"id"`
	GUID    string        `json:"guid,omitempty"`
	Type    registry.Type `json:"type"`
	// Text is empty if the schema has rules. These are not stored, and nothing may be encoded without them.
	Text       string         `json:"text"`
	References []storedSchema `json:"references,omitempty"`
}

func toStored(name string, s *registry.Schema) storedSchema {
	stored := storedSchema{Name: name, Subject: s.Subject, Version: s.Version, ID: s.ID, GUID: s.GUID, Type: s.Type}
	if s.HasRules() {
		return stored
	}

	stored.Text = s.Text
	for _, reference := range s.References {
		stored.References = append(stored.References, toStored(reference.Name, reference.Schema))
	}
	return stored
}

func (stored *storedSchema) toSchema() *registry.Schema {
	s := &registry.Schema{Subject: stored.Subject, Version: stored.Version, ID: stored.ID, GUID: stored.GUID, Type: stored.Type, Text: stored.Text}
	for _, to := range stored.References {
		s.References = append(s.References, registry.Reference{Name: to.Name, Subject: to.Subject, Version: to.Version, Schema: to.toSchema()})
	}
	return s
}

func (c *SchemaCatalog) load() error {
	path := filepath.Join(c.Dir, schemasFileName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	var file schemasFile
	if err := json.Unmarshal(text, &file); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if file.Format != schemasFormatVersion {
		return fmt.Errorf("%s has format %d, and this omnibus reads %d", path, file.Format, schemasFormatVersion)
	}
	if !c.Topics.Registry.IsSame(&schema.Registry{Addresses: file.Registry}) {
		return nil
	}

	for name, stored := range file.Subjects {
		state := &subjectState{since: stored.Since, texts: stored.Texts}
		for _, version := range stored.Versions {
			state.versions = append(state.versions, version.toSchema())
		}
		c.subject(name).state.Store(state)
	}
	return nil
}

// saveLocked replaces the file, while c.saving is held.
func (c *SchemaCatalog) saveLocked() error {
	if c.ctx.Err() != nil { // the folder may belong to the next agent
		return nil
	}

	file := schemasFile{Format: schemasFormatVersion, Registry: c.Topics.Registry.Addresses, Subjects: make(map[string]storedSubject)}
	for name, s := range c.subjects.Range {
		state := s.(*subject).state.Load()
		stored := storedSubject{Since: state.since, Texts: state.texts}
		for _, version := range state.versions {
			stored.Versions = append(stored.Versions, toStored("", version))
		}
		if len(stored.Versions) > 0 {
			file.Subjects[name.(string)] = stored
		}
	}

	text, err := json.Marshal(file)
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(c.Dir, schemasFileName), text)
}
