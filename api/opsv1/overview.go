package opsv1

// Overview is the answer of GET /rollcall/v1/overview.
type Overview struct {
	Time        int64 `json:"time"`
	Namespaces  int   `json:"namespaces"` // that have services
	Services    int64 `json:"services"`
	Instances   int64 `json:"instances"`
	Healthy     int64 `json:"healthy"`
	Subscribers int64 `json:"subscribers"`
	Members     int   `json:"members"` // servers of the cluster; 1 for a standalone one
	// Warnings are the states that need an operator's attention, the most urgent first.
	Warnings []Warning `json:"warnings"`
	// WarningsTruncated is true if there may be more warnings. GET /rollcall/v1/problems has all of their problems.
	WarningsTruncated bool `json:"warningsTruncated,omitempty"`
	// Clients are the connected gRPC clients by SDK.
	Clients []ClientCount `json:"clients"`
	// Minutes are the minutes of the last hour, or since the server started, oldest first. The
	// last one is the current minute.
	Minutes    []Minute     `json:"minutes"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// The kinds of warnings.
const (
	WarnDurable     = "durable"     // persistent data cannot be changed
	WarnDisk        = "disk"        // little free space, in Free
	WarnCertificate = "certificate" // it expires or has expired at Time; without Time, its changed files cannot be used
	WarnExpiryHeld  = "expiry held" // the brake holds the expiry of Service
	WarnMember      = "member"      // a member of the cluster has a problem; see [Member]
)

// Warning is a state that needs an operator's attention.
type Warning struct {
	Kind    string   `json:"kind"`
	Text    string   `json:"text"` // a sentence for people
	Service *Service `json:"service,omitempty"`
	Time    int64    `json:"time,omitempty"`
	Free    uint64   `json:"free,omitempty"` // bytes
}

// ClientCount is the number of clients that use an SDK.
type ClientCount struct {
	SDK     string `json:"sdk"`
	Version string `json:"version"` // its first two numbers
	Clients int    `json:"clients"`
}

// Minute has the numbers of changes and pushes in one minute.
type Minute struct {
	Time       int64 `json:"time"` // its beginning
	Changes    int64 `json:"changes"`
	Registered int64 `json:"registered"`
	Removed    int64 `json:"removed"`
	Unhealthy  int64 `json:"unhealthy"` // instances that became so
	// Pushes is the number of acknowledged pushes that were caused by a change. PushTime is the
	// mean time from the change to the acknowledgement, and SlowestPush the longest one.
	Pushes      int64   `json:"pushes"`
	PushTime    float64 `json:"pushTime"`
	SlowestPush float64 `json:"slowestPush"`
}

// Subscribers is the answer of GET /rollcall/v1/subscribers.
type Subscribers struct {
	Service
	// Revision is the latest revision of the service, to which Learned of each subscriber
	// refers; 0 if the service does not exist.
	Revision    int64        `json:"revision"`
	Subscribers []Subscriber `json:"subscribers"`
	Total       int          `json:"total"` // on all pages
	Unanswered  []Unanswered `json:"unanswered,omitempty"`
}
