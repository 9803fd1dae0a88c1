package opsv1

// ApplicationName identifies an application: the metadata "application" of its instances, or else the name
// of their service.
type ApplicationName struct {
	Namespace string `json:"namespace"`
	// Group is empty for clients that register no instance. Application is then their name or address.
	Group       string `json:"group"`
	Application string `json:"application"`
}

// ApplicationSummary is one line of a list of applications.
type ApplicationSummary struct {
	ApplicationName
	ApplicationSize
	Processes ProcessCount `json:"processes"`
	Services  int          `json:"services"`
	Callers   int          `json:"callers"` // applications
	Callees   int          `json:"callees"` // applications
	// HiddenCallers and HiddenCallees count the callers and callees that the user may not read. Callers and Callees leave them out.
	HiddenCallers int `json:"hiddenCallers,omitempty"`
	HiddenCallees int `json:"hiddenCallees,omitempty"`
	// Down is true if it has a critical problem now, or no available instance after a failure.
	Down bool `json:"down,omitempty"`
	// Severity is that of its open problem, critical or warning. It is empty if there is none.
	Severity   string `json:"severity,omitempty"`
	Recovering bool   `json:"recovering,omitempty"`
	Relapsed   bool   `json:"relapsed,omitempty"`
	Silenced   bool   `json:"silenced,omitempty"`
	// MustRun is true if it has the mark; see [MustRun].
	MustRun bool `json:"mustRun,omitempty"`
}

// ProcessCount counts the processes of applications. Total is the sum of the other fields. An application that is down
// counts at least one process as missing.
type ProcessCount struct {
	Total     int `json:"total"`
	Available int `json:"available"`
	Unhealthy int `json:"unhealthy"`
	Stopped   int `json:"stopped"` // disabled or drained
	Missing   int `json:"missing"` // lost, no longer registered, and not replaced
}

// ApplicationSize counts the addresses of applications, so a process with two ports counts twice. Instances is the sum
// of the other fields.
type ApplicationSize struct {
	Instances int `json:"instances"`
	Available int `json:"available"`
	Unhealthy int `json:"unhealthy"`
	Stopped   int `json:"stopped"` // disabled or drained
	Missing   int `json:"missing"` // lost, no longer registered, and not replaced
}

// Applications is the answer of GET /rollcall/v1/applications.
type Applications struct {
	// Applications lists the applications with problems first.
	Applications []ApplicationSummary `json:"applications"`
	Total        int                  `json:"total"` // on all pages
	// Namespaces, Size and Processes count on all pages.
	Namespaces int             `json:"namespaces"`
	Size       ApplicationSize `json:"size"`
	Processes  ProcessCount    `json:"processes"`
	Unanswered []Unanswered    `json:"unanswered,omitempty"`
}

// Application is the answer of GET /rollcall/v1/application. Its lists have at most the requested number
// of elements.
type Application struct {
	Time    int64              `json:"time"`
	Summary ApplicationSummary `json:"summary"`
	// Problems has its open problem and its notes.
	Problems []Incident `json:"problems"`
	// Processes lists the processes, and Instances each of their ports. Those that get no traffic come first.
	Processes []ApplicationProcess  `json:"processes"`
	Instances []ApplicationInstance `json:"instances"`
	Services  []ServiceSummary      `json:"services"`
	// Callers subscribe to its services, and Callees provide the services that it subscribes to.
	Callers []ApplicationSummary `json:"callers"`
	Callees []ApplicationSummary `json:"callees"`
	// Affected counts the applications that call it, directly or through others.
	Affected int `json:"affected"`
	// HiddenCallers and HiddenCallees count the callers and callees that the user may not read.
	HiddenCallers int `json:"hiddenCallers,omitempty"`
	HiddenCallees int `json:"hiddenCallees,omitempty"`
	// Configs are the configurations that it listens to, or did before it failed.
	Configs []ApplicationConfig `json:"configs"`
	// UnlinkedListeners counts the listeners at its addresses that belong to no application.
	UnlinkedListeners int          `json:"unlinkedListeners,omitempty"`
	Unanswered        []Unanswered `json:"unanswered,omitempty"`
}

// ApplicationProcess is one process of an application. Port is the lowest of its Ports.
type ApplicationProcess struct {
	ApplicationInstance
	Ports []int32 `json:"ports"`
}

// ApplicationInstance has the registrations of an application at one address and port, or of one process.
type ApplicationInstance struct {
	IP   string `json:"ip"`
	Port int32  `json:"port"`
	// State is available if any of its services gets traffic. Otherwise it is unhealthy, disabled, drained
	// or missing.
	State string `json:"state"`
	// Services counts the services in which it is registered. Available, Drained and Disabled are parts of that.
	Services  int `json:"services"`
	Available int `json:"available"`
	Drained   int `json:"drained,omitempty"`
	Disabled  int `json:"disabled,omitempty"`
	// Version is the version of the program, if its metadata has one.
	Version string `json:"version,omitempty"`
	// Awaited is set if one of its registrations is awaited.
	Awaited *Wait `json:"awaited,omitempty"`
	// Lost and Cause say when and why a missing instance was lost.
	Lost  int64  `json:"lost,omitempty"`
	Cause *Cause `json:"cause,omitempty"`
}

// The values of [ApplicationInstance.State].
const (
	InstanceAvailable = "available"
	InstanceUnhealthy = "unhealthy"
	InstanceDisabled  = "disabled"
	InstanceDrained   = "drained"
	InstanceMissing   = "missing"
)

// ApplicationConfig is a configuration that an application listens to.
type ApplicationConfig struct {
	ConfigKey
	// Version is the version in force, or 0 if the configuration does not exist. Time and User are its own.
	Version int64  `json:"version"`
	Time    int64  `json:"time,omitempty"`
	User    string `json:"user,omitempty"`
	// ByAddress is true if nothing but their address links the listeners to the application.
	ByAddress bool `json:"byAddress,omitempty"`
	// Uncertain is no longer set. It marked listeners that might belong to another application.
	Uncertain bool                  `json:"uncertain,omitempty"`
	Listeners []ApplicationListener `json:"listeners"`
}

// ApplicationListener says which version of a configuration the client at an address has.
type ApplicationListener struct {
	IP string `json:"ip"`
	// Version is 0 if the client has no content, or one that the server does not know.
	Version int64 `json:"version"`
	// Current is true if that is the content which the server has for this client.
	Current bool   `json:"current"`
	Gray    string `json:"gray,omitempty"`
	// Refused is true if the client may not read the configuration.
	Refused bool `json:"refused,omitempty"`
}

// ApplicationMap is the answer of GET /rollcall/v1/applications/map. If not all applications fit, the
// map has the neighbourhood of the selected application, or else of the applications with problems.
type ApplicationMap struct {
	Applications []MappedApplication `json:"applications"`
	Calls        []ApplicationCall   `json:"calls"`
	// Total counts the applications before the limit was applied. Affected counts the ones among them
	// that have a distance.
	Total      int          `json:"total"`
	Affected   int          `json:"affected"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// MappedApplication is one box of a map.
type MappedApplication struct {
	ApplicationSummary
	// Distance is 1 for a caller of the selected application, 2 for a caller of such a caller, and so
	// on. Without a selection, it is counted from the applications that are down.
	Distance int `json:"distance,omitempty"`
	// HiddenCallers and HiddenCallees count the callers and callees that the user may not read.
	HiddenCallers int `json:"hiddenCallers,omitempty"`
	HiddenCallees int `json:"hiddenCallees,omitempty"`
}

// ApplicationCall says that an application subscribes to services of another. From and To are indexes
// of [ApplicationMap.Applications].
type ApplicationCall struct {
	From int `json:"from"`
	To   int `json:"to"`
}

// ApplicationChanges is the answer of GET /rollcall/v1/applications/changes.
type ApplicationChanges struct {
	// Changes has the newest first.
	Changes []ApplicationChange `json:"changes"`
	// Truncated is true if there may be older changes, which GET /rollcall/v1/history has.
	Truncated  bool         `json:"truncated,omitempty"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
	// Damaged is above 0 if a history file that was read is damaged, so that changes may be missing.
	Damaged int `json:"damaged,omitempty"`
}

// ApplicationChange stands for the entries of the history that one process has caused in all its services,
// or for any other entry.
type ApplicationChange struct {
	// Event is the newest of the entries.
	Event
	// Application is missing if the entry is about no instance.
	Application string `json:"application,omitempty"`
	Services    int    `json:"services,omitempty"`
}

// Timeline is the answer of GET /rollcall/v1/applications/timeline.
type Timeline struct {
	// From is later than requested if the history begins later, or has too many changes to read.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Points has the oldest first. Each holds until the next. Where many changes are close together, the
	// lowest and the last are kept.
	Points []TimelinePoint `json:"points"`
	// Marks has the newest publishes and problems, oldest first.
	Marks []TimelineMark `json:"marks"`
	// MarksTruncated is true if older marks may be missing. GET /rollcall/v1/history has all publishes.
	MarksTruncated bool         `json:"marksTruncated,omitempty"`
	Unanswered     []Unanswered `json:"unanswered,omitempty"`
	// Damaged is above 0 if a history file that was read is damaged, so that changes may be missing.
	Damaged int `json:"damaged,omitempty"`
}

// TimelinePoint counts the registered processes of applications. Drained and disabled ones count by
// their health.
type TimelinePoint struct {
	Time      int64 `json:"time"`
	Healthy   int   `json:"healthy"`
	Unhealthy int   `json:"unhealthy"`
}

// TimelineMark is a new version of a configuration, or the beginning of a problem.
type TimelineMark struct {
	Time   int64        `json:"time"`
	Config *EventConfig `json:"config,omitempty"`
	// Application and Severity are set for a problem.
	Application string `json:"application,omitempty"`
	Severity    string `json:"severity,omitempty"`
}

// AddressChange is the answer of POST /rollcall/v1/address/{action}.
type AddressChange struct {
	// Instances lists the instances that the action has changed, or would change in a dry run.
	Instances []AddressInstance `json:"instances"`
	// Applications lists the applications that lose available processes when a network goes into maintenance.
	Applications []ApplicationImpact `json:"applications,omitempty"`
	// Unchanged counts the instances at the address that need no change. Forbidden counts the instances
	// that the user may not change.
	Unchanged int  `json:"unchanged"`
	Forbidden int  `json:"forbidden,omitempty"`
	DryRun    bool `json:"dryRun,omitempty"`
	// Plan identifies what a dry run would change. Send it as ifPlan.
	Plan string `json:"plan,omitempty"`
	// Maintenance has the marks that cover the address or a part of it after the action, and Ended those that
	// the action has ended. A dry run lacks the mark that it would add.
	Maintenance []Maintenance `json:"maintenance,omitempty"`
	Ended       []Maintenance `json:"ended,omitempty"`
	// OtherPorts are available ports of the same application and machine that may belong to the process. The server
	// cannot pair the HTTP and Dubbo ports of an application that runs there several times.
	OtherPorts []int32 `json:"otherPorts,omitempty"`
	// Elsewhere counts the available instances at the address that stay in traffic, because the request names another
	// namespace. ElsewhereInstances lists those of them that the user may read.
	Elsewhere          int              `json:"elsewhere,omitempty"`
	ElsewhereInstances []ClientInstance `json:"elsewhereInstances,omitempty"`
	// OthersDrained is the largest number of other drained instances in a service that loses its last available one.
	OthersDrained int `json:"othersDrained,omitempty"`
	// Awaited is set if the action would empty services only because their other instances are awaited. It has one
	// of these instances for each service whose objection is not accepted.
	Awaited []InterruptedInstance `json:"awaited,omitempty"`
	// Refusals is set in the dry run of a drain. It has the proxies that still call instances which are drained already.
	Refusals []ProxyRefusal `json:"refusals,omitempty"`
	// Unwatched is set for a drain. It has the files that may keep its instances, because their `rollcall render` has gone.
	Unwatched []ProxyRefusal `json:"unwatched,omitempty"`
	// Objections has all objections in a dry run, and otherwise those that the request has accepted.
	Objections []Objection `json:"objections,omitempty"`
	// Callers is set if the request had wait=auto or wait=push.
	Callers *Callers `json:"callers,omitempty"`
}

// AddressInstance is the registration of an address in one service.
type AddressInstance struct {
	ClientInstance
	Application string `json:"application"`
	// Last is true if the action leaves the service without an available instance.
	Last bool `json:"last,omitempty"`
	// LastOf is cluster, protocol or revision if the service keeps an available instance, but none with the cluster,
	// the Dubbo protocol or the Dubbo revision of this one.
	LastOf string `json:"lastOf,omitempty"`
	// MirroredFrom is the registry from which the mirror has copied the instance. Its callers are not affected.
	MirroredFrom string `json:"mirroredFrom,omitempty"`
}
