package opsv1

// The values of [Arrival.State].
const (
	ArrivalWaiting   = "waiting"
	ArrivalDelivered = "delivered"
	ArrivalFailing   = "failing"
	ArrivalUnknown   = "unknown"
)

// The values of [Arrival.Open].
const (
	// OpenListeners: listeners that get the version have not fetched it.
	OpenListeners = "listeners"
	// OpenGray: gray releases keep a normal version from listeners.
	OpenGray = "gray"
	// OpenSites: a follower site has not stored the version.
	OpenSites = "sites"
	// OpenMembers: members have not said what their listeners have.
	OpenMembers = "members"
	// OpenClients: clients that have fetched the version are failing, or are not known to run.
	OpenClients = "clients"
	// OpenReplaced: clients get a later version by now, so they say nothing about this one.
	OpenReplaced = "replaced"
)

// Arrival says whether a version has reached its clients, and harms none of them so far.
type Arrival struct {
	Version int64 `json:"version"`
	// Gray names the release of a gray version.
	Gray string `json:"gray,omitempty"`
	// State is waiting, delivered, failing or unknown.
	State string `json:"state"`
	// Open says why the state is not delivered: listeners, gray, sites, members, clients or replaced.
	Open []string `json:"open,omitempty"`
	// Total counts the listeners that get the content of the version, and Current those of them that have fetched it.
	ConfigCount
	// OtherReleases names the releases whose listeners get another content. The empty name stands for the normal version.
	OtherReleases []string `json:"otherReleases,omitempty"`
	// InGray counts the listeners that gray releases keep from a normal version.
	InGray int `json:"inGray,omitempty"`
}
