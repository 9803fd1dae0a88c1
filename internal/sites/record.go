package sites

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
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
	// Details describes the followers, by name.
	Details map[string]followerDetails `json:"details,omitempty"`
	// Starts has the latest moments of the epoch at which a member became the leader, oldest first.
	Starts []start `json:"starts,omitempty"`
	// Offer dates the namespaces and accounts of a primary, which have no versions.
	Offer offer `json:"offer,omitzero"`
	// OwnNamespaces has the IDs of the namespaces that were no copies when the site was promoted.
	OwnNamespaces []string `json:"ownNamespaces,omitempty"`
	// Inherited is true if a primary was restored from the backup of another primary.
	Inherited bool `json:"inherited,omitempty"`

	// Primary and URL identify the site that a follower follows. The name is empty before the first copy.
	Primary string `json:"primary,omitempty"`
	URL     string `json:"url,omitempty"`
	// Position is what the follower has copied. CopiedAt is the time of the last copy, in milliseconds.
	Position Position `json:"position,omitzero"`
	CopiedAt int64    `json:"copiedAt,omitempty"`
	// Stopped says why the follower did not copy the changes of a primary that answered. CurrentAt is when
	// it last had them all, if that is known. The next copy clears both.
	Stopped   string `json:"stopped,omitempty"`
	CurrentAt int64  `json:"currentAt,omitempty"`
	// Settings is the [selection] in force. Earlier releases store a digest, and keep any other text.
	Settings string `json:"settings,omitempty"`
	// Admin is the administrator who stays local. It is empty if accounts do not follow.
	Admin string `json:"admin,omitempty"`
	// Namespaces has the IDs of the namespaces that belong to the primary.
	Namespaces []string `json:"namespaces,omitempty"`
	// Incomplete is true while a new or restored follower waits for a copy.
	Incomplete bool `json:"incomplete,omitempty"`
}

// followerDetails is what a primary stores about a follower.
type followerDetails struct {
	// Added is when the follower was added, in milliseconds.
	Added int64 `json:"added,omitempty"`
	// Except has its patterns of the configurations that stay local.
	Except []string `json:"except,omitempty"`
	// Opens is [Request.Converted]: the follower opens sealed values. It is stored only once no member of this site runs v1.4.
	Opens bool `json:"opens,omitempty"`
}

// offer says that followers could first get the namespaces and accounts with a digest at the time At, in
// milliseconds. At grows with each offer.
type offer struct {
	At     int64  `json:"at"`
	Digest string `json:"digest"`
}

// start says that at the time At, in milliseconds, the newest version ID was LastID, and the newest [offer]
// was from the time Offered.
type start struct {
	At      int64 `json:"at"`
	LastID  int64 `json:"lastId"`
	Offered int64 `json:"offered,omitempty"`
}

// maxStarts limits [record.Starts].
const maxStarts = 64

func (r *record) addStart(now start) {
	starts := slices.DeleteFunc(slices.Clone(r.Starts), func(old start) bool { return old.LastID == now.LastID && old.Offered == now.Offered })
	starts = append(starts, now)
	r.Starts = starts[max(0, len(starts)-maxStarts):]
}

// offerTime returns the time for a new offer: now, unless the clocks were set back. An offer that is dated
// before a start would seem to have been lost in that start.
func (r *record) offerTime(now int64) int64 {
	at := max(now, r.Offer.At+1)
	for _, s := range r.Starts {
		at = max(at, s.At)
	}
	return at
}

// startedBefore reports whether the primary has started without the version of a position after that
// version was made. The start was then on an old copy of its disk.
func (r *record) startedBefore(p Position) bool {
	return p.Time != 0 && slices.ContainsFunc(r.Starts, func(s start) bool { return s.LastID < p.ID && s.At > p.Time })
}

// lacksOffer reports whether the primary lacks the offer of a position, or has started without it after it
// was made.
func (r *record) lacksOffer(p Position) bool {
	startedWithout := func(s start) bool { return s.Offered < p.Offered && s.At > p.Offered }
	return r.Offer.At < p.Offered || slices.ContainsFunc(r.Starts, startedWithout)
}

// Position identifies a state of a primary.
type Position struct {
	Epoch string `json:"epoch,omitempty"`
	// ID is the newest version ID. Time is the time of that version, if it is known.
	ID   int64 `json:"id,omitempty"`
	Time int64 `json:"time,omitempty"`
	// Namespaces and Accounts are digests. They are empty if the data was not copied.
	Namespaces string `json:"namespaces,omitempty"`
	Accounts   string `json:"accounts,omitempty"`
	// SealingKeys is a digest too. It is empty if the primary has none.
	SealingKeys string `json:"sealingKeys,omitempty"`
	// Offered is the time of the newest [offer] when namespaces or accounts were last copied, if that
	// is known.
	Offered int64 `json:"offered,omitempty"`
}

// wasPrimary reports whether the data of a site that does not follow is that of a group of sites.
func (r *record) wasPrimary() bool {
	return r.Role == promoted || r.Inherited || r.Epoch != "" || len(r.Followers) > 0
}

// awaitsFirstCopy reports whether the site is a follower that has neither a copy nor a confirmation.
func (r *record) awaitsFirstCopy() bool { return r.Role == follower && r.Position.Epoch == "" }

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
	restored.Starts = nil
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
