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

// isOlderThan reports whether a connection is known to have begun before another one.
func (id ClientID) isOlderThan(other ClientID) bool {
	begun, ok := id.begun()
	otherBegun, otherOK := other.begun()
	return ok && otherOK && begun < otherBegun
}

func (id ClientID) begun() (millis int64, ok bool) {
	text, _, _ := strings.Cut(string(id), "_")
	millis, err := strconv.ParseInt(text, 10, 64)
	return millis, err == nil
}

// Hash returns a short form of the ID that is the same on all members. It is 0 only for the empty ID.
func (id ClientID) Hash() uint64 {
	if id == "" {
		return 0
	}
	hash := uint64(14695981039346656037) // FNV-1a
	for i := range len(id) {
		hash = (hash ^ uint64(id[i])) * 1099511628211
	}
	return hash | 1
}

// Owner keeps an instance alive. Client and Run are set for connections only.
type Owner struct {
	Kind   OwnerKind `json:"kind"`
	Client ClientID  `json:"client,omitempty"`
	// Run is where the connection ends; zero on a standalone server.
	Run MemberRun `json:"home,omitzero"`
}

// MemberRun is one run of a member of the cluster: its connections end with it.
type MemberRun struct {
	Member string `json:"member"`
	Epoch  uint64 `json:"epoch"` // counts the starts of the member
}

// ephemeral reports whether the instances of such owners are ephemeral.
func (k OwnerKind) ephemeral() bool { return k != OwnerDurable }
