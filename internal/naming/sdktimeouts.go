package naming

import (
	"fmt"
	"slices"
)

// AfterTimeout says how an SDK recovers when a registration or subscription over gRPC has timed out.
type AfterTimeout uint8

const (
	// MayGiveUp means that it is not known whether the SDK repeats the call.
	MayGiveUp AfterTimeout = iota
	// RepeatsCalls means that the SDK sends the call again on the same connection.
	RepeatsCalls
	// NeedsNewConnection means that the SDK registers and subscribes only once on each connection.
	NeedsNewConnection
)

// AfterTimeout returns how the SDK recovers from a timeout. Source: the SDKs; docs/compatibility.md has the table.
func (s SDK) AfterTimeout() AfterTimeout {
	var repeatsSince []int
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
	default:
		return MayGiveUp
	}
	version := make([]int, len(repeatsSince))
	if _, err := fmt.Sscanf(s.Version, "%d.%d.%d", &version[0], &version[1], &version[2]); err != nil {
		return MayGiveUp
	}
	if slices.Compare(version, repeatsSince) < 0 {
		return NeedsNewConnection
	}
	return RepeatsCalls
}
