package sites

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// role is what an operator has made of a site.
type role string

const (
	// original is a primary that has never followed.
	original role = ""
	follower role = "follower"
	// promoted is a primary that ignores the setting follow.
	promoted role = "promoted"
)

// record is the replicated state of a site. A stored record is never modified.
type record struct {
	// Stamp is random for each change. It is empty if the site has never followed or been followed.
	Stamp string `json:"stamp"`
	Role  role   `json:"role,omitempty"`

	// Epoch identifies the sequence of version IDs of a primary. It is empty until a follower asks.
	Epoch string `json:"epoch,omitempty"`
	// Followers has the names of the sites that have asked a primary for changes, sorted.
	Followers []string `json:"followers,omitempty"`
	// Inherited is true if a primary was restored from the backup of another primary.
	Inherited bool `json:"inherited,omitempty"`

	// Primary and URL identify the site that a follower follows. The name is empty before the first copy.
	Primary string `json:"primary,omitempty"`
	URL     string `json:"url,omitempty"`
	// Position is what the follower has copied, and CopiedAt when it last did, in milliseconds.
	Position Position `json:"position,omitzero"`
	CopiedAt int64    `json:"copiedAt,omitempty"`
	// Settings is the digest of the settings that select what is copied.
	Settings string `json:"settings,omitempty"`
	// Admin is the administrator who stays local. It is empty if accounts do not follow.
	Admin string `json:"admin,omitempty"`
	// Namespaces has the IDs of the namespaces that belong to the primary.
	Namespaces []string `json:"namespaces,omitempty"`
	// Incomplete is true while a new or restored follower waits for a copy.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Position identifies a state of a primary.
type Position struct {
	Epoch string `json:"epoch,omitempty"`
	// ID is the newest version ID, and Time the time of that version, if it is known.
	ID   int64 `json:"id,omitempty"`
	Time int64 `json:"time,omitempty"`
	// Namespaces and Accounts are digests. They are empty if the data was not copied.
	Namespaces string `json:"namespaces,omitempty"`
	Accounts   string `json:"accounts,omitempty"`
}

// wasPrimary reports whether the data of a site that does not follow is that of a group of sites.
func (r *record) wasPrimary() bool {
	return r.Role == promoted || r.Inherited || r.Epoch != "" || len(r.Followers) > 0
}

// primaryText describes the primary in errors. It is empty unless the site is a follower.
func (r *record) primaryText() string {
	switch {
	case r.Role != follower:
		return ""
	case r.Primary == "":
		return r.URL
	}
	return r.Primary + " (" + r.URL + ")"
}

// noEpoch is in the position of a follower that must not copy anything before a confirmation.
const noEpoch = "none"

// forBackup returns the record for a restore at the same site. The restored data uses version IDs
// again, so a primary needs a new epoch. A follower waits for a confirmation, because it may have been
// promoted since the backup.
func (r *record) forBackup() *record {
	restored := *r
	restored.Stamp = "restored"
	restored.Epoch = ""
	if r.Role == follower {
		restored.Position = Position{Epoch: noEpoch}
		restored.Incomplete = true
	}
	return &restored
}

// digest returns a short hash of the JSON of v.
func digest(v any) string {
	h := sha256.New()
	_ = json.NewEncoder(h).Encode(v) // the callers' types always encode
	return hex.EncodeToString(h.Sum(nil)[:12])
}
