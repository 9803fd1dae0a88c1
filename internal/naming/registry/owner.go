package registry

import (
	"strconv"
	"strings"
)

// OwnerKind is the kind of an [Owner].
type OwnerKind uint8

// The kinds of owners. An instance may have one HTTP owner, one durable owner and any
// number of connections. It is removed with its last owner.
const (
	// OwnerHTTP is a client that registered over HTTP and sends beats.
	OwnerHTTP OwnerKind = iota
	// OwnerConnection is a gRPC connection.
	OwnerConnection
	// OwnerDurable is the durable store. Its instances are persistent.
	OwnerDurable
)

// String names the kind in histories.
func (k OwnerKind) String() string {
	switch k {
	case OwnerHTTP:
		return "http"
	case OwnerConnection:
		return "connection"
	default:
		return "durable"
	}
}

// ClientID names a gRPC connection. It begins with the time of the connection in milliseconds, and an underscore.
type ClientID string

// IsOlderThan reports whether a connection is known to have begun before another one.
func (id ClientID) IsOlderThan(other ClientID) bool {
	begun, ok := id.begun()
	otherBegun, otherOK := other.begun()
	return ok && otherOK && begun < otherBegun
}

// BeginsAfter reports whether a connection has a time after the given one, in milliseconds.
func (id ClientID) BeginsAfter(millis int64) bool {
	begun, ok := id.begun()
	return ok && begun > millis
}

func (id ClientID) begun() (millis int64, ok bool) {
	text, _, _ := strings.Cut(string(id), "_")
	millis, err := strconv.ParseInt(text, 10, 64)
	return millis, err == nil
}

// Address returns the IP address that the client connects from, which follows the time in the ID. It is empty if the ID has none.
func (id ClientID) Address() string {
	_, rest, _ := strings.Cut(string(id), "_")
	address, _, _ := strings.Cut(rest, "_")
	return address
}

// Hash returns a short form of the ID that is the same on all members. It is 0 only for the empty ID.
func (id ClientID) Hash() uint64 {
	if id == "" {
		return 0
	}
	return stableHash(string(id)) | 1
}

// stableHash returns the FNV-1a hash of a text. The log and snapshots contain such hashes.
func stableHash(text string) uint64 {
	hash := uint64(14695981039346656037)
	for i := range len(text) {
		hash = (hash ^ uint64(text[i])) * 1099511628211
	}
	return hash
}

// Owner keeps an instance alive. Fingerprint, Client and Run are set for connections only.
type Owner struct {
	Kind        OwnerKind   `json:"kind"`
	Fingerprint Fingerprint `json:"fingerprint,omitempty"`
	Client      ClientID    `json:"client,omitempty"`
	// Run is the run of the member that the client is connected to. It is zero on a standalone server.
	Run MemberRun `json:"home,omitzero"`
}

// MemberRun identifies one run of a member, from its start to its stop. The connections to the member end with the run.
type MemberRun struct {
	Member string `json:"member"`
	Epoch  uint64 `json:"epoch"` // counts the starts of the member
}

// ephemeral reports whether the instances of such owners are ephemeral.
func (k OwnerKind) ephemeral() bool { return k != OwnerDurable }
