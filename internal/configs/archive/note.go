package archive

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Note says from which version an export has written a configuration, so that its import undoes no later change.
// The zero value stands for no note.
type Note struct {
	// ID identifies the export. Folders of v1.4 have none.
	ID        string `json:"id,omitempty"`
	Namespace string `json:"namespace"`
	// Created is when the configuration was created, in milliseconds. It tells servers apart.
	Created int64 `json:"created"`
	Version int64 `json:"version"`
}

// noteBytes is the most that the text of a note has besides its namespace.
const noteBytes = 64

// NewExportID returns a value for [Note.ID].
func NewExportID() string { return strings.ToLower(rand.Text()[:12]) }

// String returns the note as the metadata has it: NAMESPACE/CREATED/VERSION/ID.
func (n Note) String() string {
	return fmt.Sprintf("%s/%d/%d/%s", n.Namespace, n.Created, n.Version, n.ID)
}

// ParseNote reads the result of [Note.String]. The empty text gives the zero value.
func ParseNote(text string) (n Note, err error) {
	if text == "" {
		return n, nil
	}
	if parts := strings.Split(text, "/"); len(parts) == 4 {
		created, badTime := strconv.ParseInt(parts[1], 10, 64)
		version, badVersion := strconv.ParseInt(parts[2], 10, 64)
		if badTime == nil && badVersion == nil {
			return Note{ID: parts[3], Namespace: parts[0], Created: created, Version: version}, nil
		}
	}
	return n, fmt.Errorf("exported: %.64q is not what an export writes; you can remove this line", text)
}

// Provenance returns that of an import of the noted configuration, or of its apply. It is nil for the zero value.
func (n Note) Provenance(isApply bool) *catalog.Provenance {
	if n == (Note{}) {
		return nil
	}
	p := &catalog.Provenance{Noted: &catalog.Noted{Namespace: n.Namespace, Created: n.Created, Version: n.Version}}
	if !isApply {
		p.Export = cmp.Or(n.ID, fmt.Sprintf("%d/%d", n.Created, n.Version))
	}
	return p
}
