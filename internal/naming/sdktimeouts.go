package naming

import (
	"fmt"
	"slices"
)

// AfterTimeout says how an SDK recovers when a registration or subscription over gRPC has timed out.
type AfterTimeout uint8

const (
	// MayGiveUp means that the SDK is not known to repeat the call, nor to need a new connection.
	MayGiveUp AfterTimeout = iota
	// RepeatsCalls means that the SDK sends the call again on the same connection.
	RepeatsCalls
	// NeedsNewConnection means that the SDK gives up its remaining registrations and subscriptions until it reconnects.
	NeedsNewConnection
)

// AfterTimeout returns how the SDK recovers from a timeout. Source: the SDKs; test/compat/README.md has the table.
func (s SDK) AfterTimeout() AfterTimeout {
	var repeatsSince []int
	older := NeedsNewConnection
	switch s.Name {
	case "rollcall-go":
		return RepeatsCalls
	case "go":
		repeatsSince = []int{2, 2, 7}
	case "java":
		repeatsSince = []int{2, 0, 3}
	case "csharp":
		repeatsSince = []int{1, 2, 0}
	case "python": // 2.0.11 repeats calls too, but sends the same version string as 2.0.9, which does not
		repeatsSince = []int{3, 0, 0}
		// 2.x goes on with its other calls after a timeout, and a new connection would harm it: up to 2.0.6 it can
		// deadlock, and up to 2.0.9 it forgets its batches.
		older = MayGiveUp
	default:
		return MayGiveUp
	}
	version := make([]int, len(repeatsSince))
	if _, err := fmt.Sscanf(s.Version, "%d.%d.%d", &version[0], &version[1], &version[2]); err != nil {
		return MayGiveUp
	}
	if slices.Compare(version, repeatsSince) < 0 {
		return older
	}
	return RepeatsCalls
}
