package naming

import "github.com/rollcall-registry/rollcall/internal/naming/registry"

// Traits says what an SDK does, as far as the server must allow for it.
type Traits struct {
	// Kind says how soon it registers again after it has lost its gRPC connection.
	Kind registry.SDKKind
	// MaxMessage is the largest gRPC message that it accepts, in bytes. A larger push would break the stream.
	MaxMessage int
	// WaitsForHungServer is true if it sends no HTTP heartbeat for 50 s while a server hangs.
	WaitsForHungServer bool
	// ComparesLastEntries is true if it notices only changes of the last entry of an address.
	ComparesLastEntries bool
	// IgnoresRedirectPort is true if a redirect sends it to the first server in its list that has the host.
	IgnoresRedirectPort bool
	// NextServer is the target of a redirect that sends such an SDK to the next server in its list. Java and C# need none.
	// Go stays if there is none, but replaces a host that its list lacks. Source: its RpcClient.
	NextServer string
	// InsistsOnRedirect is true if it tries the target of a redirect until that answers, and sends no health check meanwhile.
	InsistsOnRedirect bool
	// NeedsSingleRemovals is true if a fuzzy watch of services must get each removal in a message of its own.
	NeedsSingleRemovals bool
	// IsOwn is true for Rollcall's SDK, which learns the members from the server and needs no first push.
	IsOwn bool

	// The rest concerns configurations.

	// ListensAfterNotice is true if it answers a notice with a listen. An unmarked query before that listen comes
	// from its application.
	ListensAfterNotice bool
	// LosesNotices is true if it can acknowledge a notice and not act on it.
	LosesNotices bool
	// ForgetsListens is true if it may listen to only some of its keys after a reconnection.
	ForgetsListens bool
	// ForgetsUnchangedKeys is true if it forgets the unchanged keys of a listen whose queries a reconnection interrupts.
	ForgetsUnchangedKeys bool
	// SendsUnmarkedQueries is true if the queries that follow a listen look like those of its application.
	SendsUnmarkedQueries bool
	// RejectsTag is true if it declares the tag of an answer as a boolean, and cannot decode one.
	RejectsTag bool
	// NeedsContentType is true if it panics at an answer without a type.
	NeedsContentType bool
	// ReportsCache is true if it answers a ClientConfigMetricRequest.
	ReportsCache bool
}

// Traits returns the row of the SDK in the table of SDKs. The sizes are the defaults of the SDKs, or of their gRPC libraries.
func (s SDK) Traits() Traits {
	switch s.Name {
	case "java": // Its redo task runs every 3 s. Source: NamingGrpcRedoService.
		return Traits{
			Kind: registry.SDKQuick, MaxMessage: 10 << 20, WaitsForHungServer: true, ComparesLastEntries: true, IgnoresRedirectPort: true,
			NeedsSingleRemovals: true, ListensAfterNotice: true, ForgetsUnchangedKeys: true, ReportsCache: true,
		}
	case "go": // It registers as soon as it is connected. Source: its ConnectionEventListener.
		return Traits{
			Kind: registry.SDKQuick, MaxMessage: 10 << 20, InsistsOnRedirect: true, IgnoresRedirectPort: true, NextServer: "next-server.invalid:8848",
			ListensAfterNotice: true, LosesNotices: true, ForgetsListens: true, RejectsTag: true,
		}
	case "rollcall-go": // It registers as soon as it is connected.
		return Traits{Kind: registry.SDKQuick, MaxMessage: 10 << 20, IsOwn: true, ListensAfterNotice: true}
	case "csharp": // Its redo task runs every 3 s, like that of Java.
		return Traits{Kind: registry.SDKQuick, MaxMessage: 4 << 20, IgnoresRedirectPort: true}
	case "rust": // It doubles its pause between attempts. Source: the measurements in docs/compatibility.md.
		return Traits{Kind: registry.SDKMedium, MaxMessage: 4 << 20, ComparesLastEntries: true, NeedsContentType: true}
	case "python": // Its redo task runs every 30 s. Source: the measurements in docs/compatibility.md.
		return Traits{
			Kind: registry.SDKSlow, MaxMessage: 100 << 20, ListensAfterNotice: true, LosesNotices: true, SendsUnmarkedQueries: true, RejectsTag: true,
		}
	default: // An unknown SDK gets the time of the slowest.
		return Traits{Kind: registry.SDKSlow, MaxMessage: 10 << 20}
	}
}
