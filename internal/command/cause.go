package command

import (
	"net/netip"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Cause describes the origin of a change: the kind of trigger, the API call and the user.
// Every command has one, and its events repeat it.
type Cause struct {
	// Kind is the class of cause.
	Kind CauseKind `json:"kind"`
	// API and Op name the call, such as "http-v1" and "register". They are constants, so
	// that a cause costs no memory.
	API string `json:"api,omitempty"`
	Op  string `json:"op,omitempty"`
	// From is the client's address, when there is a client.
	From netip.Addr `json:"from,omitzero"`
	// Actor is the user who was logged in.
	Actor string `json:"actor,omitempty"`
	// AccessKey is the ID of the key in the request. Only records of the audit trail have it; commands do not.
	AccessKey string `json:"-"`
	// Detail holds specifics, such as "15s without a beat".
	Detail     string      `json:"detail,omitempty"`
	DetailCode phrase.Code `json:"detailCode,omitempty"`
}

// Because returns c with a detail that has a code.
func (c Cause) Because(detail phrase.Phrase) Cause {
	c.Detail = detail.Text
	c.DetailCode = detail.Code
	return c
}

// CauseKind is the class of a [Cause].
type CauseKind string

// The classes of causes.
const (
	CauseRequest    CauseKind = "request"           // a client's call
	CauseBeat       CauseKind = "beat"              // a heartbeat made the instance healthy again
	CauseBeatLost   CauseKind = "beat timeout"      // no heartbeat within the timeout
	CauseProbe      CauseKind = "probe"             // a server-side check
	CauseDisconnect CauseKind = "connection closed" // a gRPC connection ended
	CauseRestart    CauseKind = "restart"           // remembered from before a restart
	CauseExpiry     CauseKind = "expiry"            // a subscription, an override or an empty service ran out
	CauseBrake      CauseKind = "brake"             // mass expiry held or released
	CauseRestore    CauseKind = "restore"           // a backup replaced the durable state
	CauseOverruled  CauseKind = "overruled"         // the log of a cluster replaced a provisional change of this member
	CauseRepair     CauseKind = "repair"            // a member corrected the log of a cluster from what its client had registered
	CauseStart      CauseKind = "start"             // the server created it when it started
)

// OpFirstStart is the [Cause.Op] of what a server without data creates.
const OpFirstStart = "first start"

// OpTimeout is the [Cause.Op] of a connection that the server has closed because its client did not answer.
const OpTimeout = "timeout"

// IsClosedByClient reports whether a member has seen a client end its connection. The client has then crashed
// or stopped. Other connections end because nothing is heard from their clients or their members.
func (c Cause) IsClosedByClient() bool {
	return c.Kind == CauseDisconnect && c.From.IsValid() && c.Op == ""
}

// String renders the cause for people: "http-v1 register from 10.0.0.7".
func (c Cause) String() string {
	var b strings.Builder
	if c.Kind != CauseRequest {
		b.WriteString(string(c.Kind))
	}
	for _, part := range []string{c.API, c.Op} {
		if part == "" {
			continue
		}
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(part)
	}
	if c.Actor != "" {
		b.WriteString(" by " + c.Actor)
	}
	if c.From.IsValid() {
		b.WriteString(" from " + c.From.String())
	}
	if c.AccessKey != "" {
		b.WriteString(" with key " + c.AccessKey)
	}
	if c.Detail != "" {
		b.WriteString(": " + c.Detail)
	}
	return b.String()
}
