package cluster

import (
	"context"
	"errors"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// Standalone answers operators in place of a [Node] on a server without a cluster.
type Standalone struct {
	*Membership
	Version string
	Auth    bool
	// Clients returns the number of gRPC connections.
	Clients func() int
}

var errStandalone = errors.New("this is a standalone server; it has no other members")

// List returns this server.
func (s Standalone) List(context.Context) opsv1.Members {
	self := s.Self()
	return opsv1.Members{Members: []opsv1.Member{{
		Server: self.Address(), Role: "standalone", State: "up", Self: true, Seen: self.Seen,
		Version: s.Version, Auth: new(s.Auth), Clients: new(s.Clients()),
	}}}
}

// Readiness returns true.
func (Standalone) Readiness() (ready bool, warning string) { return true, "" }

// Leaderless returns false.
func (Standalone) Leaderless() bool { return false }

// IsCurrent returns true.
func (Standalone) IsCurrent() bool { return true }

// SecretsMatch returns true.
func (Standalone) SecretsMatch() bool { return true }

// Remove returns an error.
func (Standalone) Remove(context.Context, string) error { return errStandalone }

// Drain returns an error.
func (Standalone) Drain(context.Context, string) (opsv1.MemberDrained, error) {
	return opsv1.MemberDrained{}, errStandalone
}
