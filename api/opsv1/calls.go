package opsv1

// Calls is the answer of GET /rollcall/v1/calls: which applications subscribe to which
// services, and therefore probably call them.
type Calls struct {
	// Services have callers or call others. Those with the most callers come first.
	Services []CallsSummary `json:"services,omitempty"`
	Total    int            `json:"total,omitempty"` // on all pages
	// Callers call the service in the request, and Callees are what its instances call. Those
	// with the most clients come first.
	Callers []Caller `json:"callers,omitempty"`
	Callees []Callee `json:"callees,omitempty"`
	// TotalCallers and TotalCallees count them on all pages.
	TotalCallers int          `json:"totalCallers,omitempty"`
	TotalCallees int          `json:"totalCallees,omitempty"`
	Unanswered   []Unanswered `json:"unanswered,omitempty"`
}

// CallsSummary counts the neighbours of a service.
type CallsSummary struct {
	Service
	Callers int `json:"callers"` // applications
	Callees int `json:"callees"` // services
}

// Caller is an application that subscribes to a service.
type Caller struct {
	// Name is the name of the service that the application provides. If it provides several or
	// none, it is the name that its clients send, or else their address.
	Name string `json:"name"`
	// Services are the first ten of the TotalServices services that the application provides.
	Services      []Service `json:"services,omitempty"`
	TotalServices int       `json:"totalServices,omitempty"`
	Clients       int       `json:"clients"`
}

// Callee is a service that an application subscribes to.
type Callee struct {
	Service
	Clients   int `json:"clients"`
	Instances int `json:"instances"`
	Healthy   int `json:"healthy"`
}
