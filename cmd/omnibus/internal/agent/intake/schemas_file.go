package intake

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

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
	// Referenced has the schemas that others refer to, each after those that it needs itself.
	Referenced []storedSchema `json:"referenced,omitempty"`
	Since      int            `json:"since"`
	Texts      map[string]int `json:"texts,omitempty"`
}

type storedSchema struct {
	Subject string        `json:"subject"`
	Version int           `json:"version"`
	ID      int           `json:"id"`
	GUID    string        `json:"guid,omitempty"`
	Type    registry.Type `json:"type"`
	// Text is empty if a version has rules. These are not stored, and nothing may be encoded without them.
	Text       string            `json:"text"`
	References []storedReference `json:"references,omitempty"`
}

type storedReference struct {
	Name  string `json:"name"`
	Index int    `json:"index"` // in storedSubject.Referenced
}

func newStoredSubject(state *subjectState) storedSubject {
	stored := storedSubject{Since: state.since, Texts: state.texts}
	indexes := make(map[*registry.Schema]int)
	for _, version := range state.versions {
		converted := stored.convert(version, indexes)
		if version.HasRules() {
			converted.Text = ""
		}
		stored.Versions = append(stored.Versions, converted)
	}
	return stored
}

// convert returns the stored form of a schema, and adds its references to Referenced. indexes has those that are there.
func (sub *storedSubject) convert(s *registry.Schema, indexes map[*registry.Schema]int) storedSchema {
	stored := storedSchema{Subject: s.Subject, Version: s.Version, ID: s.ID, GUID: s.GUID, Type: s.Type, Text: s.Text}
	for _, reference := range s.References {
		if _, added := indexes[reference.Schema]; !added {
			to := sub.convert(reference.Schema, indexes)
			indexes[reference.Schema] = len(sub.Referenced)
			sub.Referenced = append(sub.Referenced, to)
		}
		stored.References = append(stored.References, storedReference{reference.Name, indexes[reference.Schema]})
	}
	return stored
}

func (sub *storedSubject) toState() (*subjectState, error) {
	var schemas []*registry.Schema
	for _, stored := range slices.Concat(sub.Referenced, sub.Versions) {
		s := &registry.Schema{Subject: stored.Subject, Version: stored.Version, ID: stored.ID, GUID: stored.GUID, Type: stored.Type, Text: stored.Text}
		for _, reference := range stored.References {
			if reference.Index < 0 || reference.Index >= len(schemas) {
				return nil, fmt.Errorf("the reference %q of %v is missing", reference.Name, s)
			}
			to := schemas[reference.Index]
			s.References = append(s.References, registry.Reference{Name: reference.Name, Subject: to.Subject, Version: to.Version, Schema: to})
		}
		schemas = append(schemas, s)
	}
	return &subjectState{versions: schemas[len(sub.Referenced):], since: sub.Since, texts: sub.Texts}, nil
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
		state, err := stored.toState()
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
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
		if state := s.(*subject).state.Load(); len(state.versions) > 0 {
			file.Subjects[name.(string)] = newStoredSubject(state)
		}
	}

	text, err := json.Marshal(file)
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(c.Dir, schemasFileName), text)
}
