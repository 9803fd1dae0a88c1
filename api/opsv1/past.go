package opsv1

// Past is the answer of GET /rollcall/v1/past: the registry at a past time, compared with the
// current one.
type Past struct {
	At int64 `json:"at"`
	// From is the earliest time that the history covers.
	From int64 `json:"from"`
	// Lost is the number of changes since At that the history could not record. They are
	// missing from the answer.
	Lost uint64 `json:"lost,omitempty"`
	// Damaged is above 0 if a history file that was read is damaged, so that changes may be missing.
	Damaged int `json:"damaged,omitempty"`
	// Services is one page of the selected services. Total counts all pages.
	Services []PastService `json:"services"`
	Total    int           `json:"total"`
	// Instances is one page of the instances of the requested service. TotalInstances counts all pages.
	Instances      []PastInstance `json:"instances,omitempty"`
	TotalInstances int            `json:"totalInstances,omitempty"`
	// Unanswered are the members of a cluster whose histories were needed but could not be
	// read, so that changes may be missing.
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// Difference says how a service or an instance differs from a past time.
type Difference string

// The differences between the past time and now.
const (
	Same    Difference = ""
	Added   Difference = "added"
	Removed Difference = "removed"
	Changed Difference = "changed"
)

// PastService is a service that existed at the past time or exists now.
type PastService struct {
	Service
	Difference Difference `json:"difference,omitempty"`
	Then       int        `json:"then"` // instances
	Now        int        `json:"now"`
	Added      int        `json:"added"`
	Removed    int        `json:"removed"`
	// Changed instances exist at both times. In a list of services, they are the instances that were
	// updated or registered again in between, or whose health differs.
	Changed int `json:"changed"`
}

// PastInstance is an instance that existed at the past time or exists now.
type PastInstance struct {
	IP         string     `json:"ip"`
	Port       int32      `json:"port"`
	Cluster    string     `json:"cluster"`
	Difference Difference `json:"difference,omitempty"`
	// Then and Now are the states of the instance; absent if it did not exist then, or does
	// not exist now. Then has no weight, enabled and metadata if the history does not reach
	// back to the registration.
	Then *ChangedInstance `json:"then,omitempty"`
	Now  *ChangedInstance `json:"now,omitempty"`
	// Event is the change that caused the difference.
	Event *Event `json:"event,omitempty"`
}
