package opsv1

// Maintenance is the mark of a network, a machine or a process. All instances there are drained, including
// those that register later.
type Maintenance struct {
	// IP is an address, or a network in CIDR notation if Network is true.
	IP      string `json:"ip"`
	Network bool   `json:"network,omitempty"`
	// Port is the port by which the process was named, and Ports has all its ports. Both are absent for a machine
	// or a network.
	Port  int32   `json:"port,omitempty"`
	Ports []int32 `json:"ports,omitempty"`
	// Namespace is absent if the mark covers all namespaces.
	Namespace string `json:"namespace,omitempty"`
	// Author is absent on a server without authentication.
	Author string `json:"author,omitempty"`
	Reason string `json:"reason,omitempty"`
	Since  int64  `json:"since"`
	// Until is the time limit; absent if there is none.
	Until int64 `json:"until,omitempty"`
	// Forbidden is true if the user may not end the maintenance. Only GET /maintenance and the calls that change instances set it.
	Forbidden bool `json:"forbidden,omitempty"`
}

// ApplicationImpact says what the maintenance of a network does to an application.
type ApplicationImpact struct {
	ApplicationName
	// Leaving and Staying count its available processes inside and outside the network.
	Leaving int `json:"leaving"`
	Staying int `json:"staying"`
}

// MaintenanceList is the answer of GET /rollcall/v1/maintenance.
type MaintenanceList struct {
	Maintenance []Maintenance `json:"maintenance"`
	// OutOfTraffic has the instances that get no calls for another reason than maintenance or their health.
	// It has at most 10,000 instances, and Omitted counts the others.
	OutOfTraffic []OutOfTraffic `json:"outOfTraffic,omitzero"`
	Omitted      int            `json:"omitted,omitempty"`
	// Instances counts the registered instances that are out of traffic, including those in maintenance.
	Instances int `json:"instances,omitempty"`
	// Leaderless is true if the member that answers has no leader, so that it may lack recent changes.
	Leaderless bool `json:"leaderless,omitempty"`
}

// The values of [OutOfTraffic.State].
const (
	TrafficDrained    = "drained"
	TrafficDisabled   = "disabled"
	TrafficZeroWeight = "zero-weight"
)

// OutOfTraffic is a group of instances with one IP address, port and namespace that one action has taken out of traffic.
// An instance that is in several states is in one group for each.
type OutOfTraffic struct {
	// State is drained, disabled or zero-weight.
	State     string           `json:"state"`
	Instances []ClientInstance `json:"instances"`
	// Absent is true if the instances are not registered. The state applies if they return within expiry.override-memory.
	Absent bool `json:"absent,omitempty"`
	// ByClient is true if the client has registered the instance in this state.
	ByClient bool `json:"byClient,omitempty"`
	// Author is the user, or the IP address of the request on a server without authentication. Author and Since are
	// absent if they are unknown.
	Author string `json:"author,omitempty"`
	Since  int64  `json:"since,omitempty"`
	// Until is the time limit; absent if there is none.
	Until int64 `json:"until,omitempty"`
	// Action is the command that ends the state: undrain, enable, or weight with a value above 0.
	Action string `json:"action"`
}

// Restart is the answer of GET /rollcall/v1/restart. It describes a machine or a process that is being restarted.
type Restart struct {
	Instances []RestartInstance `json:"instances"`
	// Drained is true if the drain of the restart is in force, or is remembered for the return of an instance.
	Drained bool `json:"drained"`
	// OtherRestart is true if another restart holds the drain of an instance, or runs while this one holds none.
	OtherRestart bool `json:"otherRestart,omitempty"`
	// Vacant is true if nothing is registered at the address, in any namespace.
	Vacant bool `json:"vacant,omitempty"`
	// Stopped is true if an instance has left since the restart began. It is false with the parameter ended.
	Stopped bool `json:"stopped,omitempty"`
	// LastOf has the services that need the process, because no other instance has been available ever since the restart
	// began. It is empty with the parameter ended.
	LastOf []Service `json:"lastOf"`
	// Interrupted has one instance for each service whose other instances have all been awaited since the restart began.
	// Wait until that instance has been back for as long as the drain has waited. LastOf has its service while it is awaited.
	Interrupted []InterruptedInstance `json:"interrupted,omitempty"`
	// Objections speak against stopping the process now. They are empty with the parameter ended.
	Objections []Objection `json:"objections,omitempty"`
}

// RestartInstance is a registered instance with its signs of life.
type RestartInstance struct {
	ClientInstance
	// Connections are the IDs of the gRPC connections that register the instance.
	Connections []string `json:"connections,omitempty"`
	// Responded is true if the instance has sent a heartbeat or passed a probe since the restart command ended.
	Responded bool `json:"responded,omitempty"`
	// Unprobed is true if the instance is persistent and is not probed, so that it is unknown whether it runs.
	Unprobed bool `json:"unprobed,omitempty"`
	// Drained is true during any drain or maintenance. Available is true if the instance gets calls.
	Drained   bool `json:"drained,omitempty"`
	Available bool `json:"available,omitempty"`
}

// The values of [Callers.Cache].
const (
	CacheDefault     = "default"
	CacheSpringCloud = "spring-cloud"
)

// Callers says how far the callers of drained instances are.
type Callers struct {
	// Subscribers counts the subscriptions to the services. Pending counts those that have not acknowledged the
	// drain in time. A client that polls has the new list anyway; one that hangs or is cut off may go on calling.
	Subscribers int `json:"subscribers"`
	Pending     int `json:"pending"`
	// Unanswered has the addresses of the members whose subscribers are unknown.
	Unanswered []string `json:"unanswered,omitempty"`
	// Cache is spring-cloud if a caller may use the cache of Spring Cloud, and otherwise default. CacheMillis is the
	// time that the server allows for the cache.
	Cache       string `json:"cache"`
	CacheMillis int64  `json:"cacheMillis"`
	// RemainingMillis is how much longer calls may arrive.
	RemainingMillis int64 `json:"remainingMillis"`
	// Shortened is true if the time does not cover callers that poll, because the drain has a time limit below 2 minutes.
	Shortened bool `json:"shortened,omitempty"`
}

// ProxyRefusal is a `rollcall render` that has not taken the new list of a service, so that its program still calls a
// drained instance.
type ProxyRefusal struct {
	// Address is that of its machine, and File the path of its file.
	Address  string         `json:"address"`
	File     string         `json:"file"`
	Instance ClientInstance `json:"instance"`
}

// InstancesDrained is the answer of POST /rollcall/v1/instances/drain and /instances/undrain.
type InstancesDrained struct {
	AddressChange
	// States has the named instances after the change.
	States []InstanceState `json:"states"`
	// Siblings counts the other instances of the same process that are still available, if one instance was drained.
	Siblings int `json:"siblings,omitempty"`
}
