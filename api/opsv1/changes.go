package opsv1

// InstanceName names an instance of a service.
type InstanceName struct {
	IP      string `json:"ip"`
	Port    int32  `json:"port"`
	Cluster string `json:"cluster"`
}

// InstancesChanged is the answer of PATCH /rollcall/v1/instances.
type InstancesChanged struct {
	Service
	// Instances are the changed instances in their new state.
	Instances []InstanceState `json:"instances"`
}

// Deregistered is the answer of DELETE /rollcall/v1/instances.
type Deregistered struct {
	Service
	Deregistered []InstanceName `json:"deregistered"`
	// Kept are the instances that were not deregistered, because a connected client has
	// registered them.
	Kept []InstanceName `json:"kept"`
}

// ServiceSettings is the answer of GET /rollcall/v1/service, and of the calls that change it.
type ServiceSettings struct {
	Service
	ProtectThreshold float32           `json:"protectThreshold"`
	Metadata         map[string]string `json:"metadata"`
	// Selector is the expression by which look-ups choose instances; empty for none.
	Selector string `json:"selector"`
	// Disabled services refuse look-ups of 0.9 and 1.x.
	Disabled bool              `json:"disabled"`
	Clusters []ClusterSettings `json:"clusters"`
}

// ClusterSettings says how the server probes the persistent instances of a cluster.
type ClusterSettings struct {
	Name string `json:"name"`
	// Probe is tcp, http, mysql or none.
	Probe string `json:"probe"`
	// Port is what is probed; 0 for the port of each instance.
	Port int32 `json:"port"`
	// Path, Headers ("name:value", joined by "|") and Status belong to http.
	Path     string            `json:"path,omitempty"`
	Headers  string            `json:"headers,omitempty"`
	Status   int               `json:"status,omitempty"`
	Metadata map[string]string `json:"metadata"`
}

// Namespaces is the answer of GET /rollcall/v1/namespaces: those that were created, and
// those that have services.
type Namespaces struct {
	Namespaces []Namespace `json:"namespaces"`
	// Notices say who has access to a namespace that has just been created, or what a dry run would do.
	Notices []Notice `json:"notices,omitempty"`
	// Objections and Plan are set only in a dry run.
	Objections []Objection `json:"objections,omitempty"`
	Plan       string      `json:"plan,omitempty"`
}

// Namespace is a namespace with the number of its services.
type Namespace struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	Services    int    `json:"services"`
	Configs     int    `json:"configs,omitempty"`
	// Listed is true for namespaces that were created explicitly. Others exist only while they
	// have services or configurations.
	Listed bool `json:"listed"`
}
