package consensus

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// identity is the data that a member of a cluster stores in a file beside its log.
type identity struct {
	Cluster string `json:"cluster,omitempty"` // empty until the member has joined a cluster
	Epoch   uint64 `json:"epoch"`             // the number of starts
	Open    bool   `json:"open,omitempty"`    // see [Log.OpenCluster]
	// Address is where other members reached this one at its last start.
	Address string `json:"address,omitempty"`
	// Banned is the reason for which the cluster has permanently refused this
	// directory; empty if it has not.
	Banned string `json:"banned,omitempty"`
	Run    string `json:"-"` // random for each start
}

// identityPath returns the path of the identity file for the log in dir.
func identityPath(dir string) string { return filepath.Clean(dir) + ".member" }

// readIdentity reads the identity file for dir; ok is false if there is none.
func readIdentity(dir string) (id identity, ok bool, err error) {
	path := identityPath(dir)
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return id, false, nil
	}
	if err != nil {
		return id, false, datadir.Explain("read", path, err)
	}
	if err := json.Unmarshal(text, &id); err != nil {
		return id, false, fmt.Errorf("%s is damaged: %w: move it away to let the server join its cluster again", path, err)
	}
	return id, true, nil
}

// write stores the identity.
func (id identity) write(dir string) error {
	return datadir.WriteFile(identityPath(dir), func(w io.Writer) error { return json.NewEncoder(w).Encode(id) })
}

// nextStart increments the number of starts and returns the identity for this start.
// It returns an error if the cluster has refused this directory. If it counted the
// start of a copied directory again, the copy would have the higher epoch, and the
// original and the copy would replace each other in turn.
func nextStart(dir string) (identity, error) {
	id, _, err := readIdentity(dir)
	if err != nil {
		return id, err
	}
	if id.Banned != "" {
		return id, errors.New(id.Banned)
	}
	id.Epoch++
	id.Run = rand.Text()
	return id, id.write(dir)
}
