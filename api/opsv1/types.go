// Package opsv1 has the response types of Rollcall's operator API, /rollcall/v1. All times are
// milliseconds since the Unix epoch, and all durations milliseconds. Fields with omitempty are
// absent if they are empty, zero or false.
//
// "make generate" writes openapi.json from these types, their comments and a table of calls. Generating the
// types instead would change a released API, and existing generators need net/http handlers. Tests compare
// the file with the server's routes and answers, but cannot notice a parameter that the table lacks.
package opsv1

// Error is the body of every answer that is not 2xx.
type Error struct {
	Error string `json:"error"` // a sentence for people
	// ErrorCode is the code of the text. It is not named "code", which clients read as the number that Nacos sends.
	ErrorCode *Phrase `json:"errorCode,omitempty"`
	// Elsewhere has the services of the same name in other groups and namespaces, if the
	// requested one does not exist.
	Elsewhere []Service `json:"elsewhere,omitempty"`
	// Config has the details of some errors about configurations.
	Config *ConfigProblem `json:"config,omitempty"`
	// Objections has all objections that the request must accept as well.
	Objections []Objection `json:"objections,omitempty"`
}

// Instance is one instance of a service.
type Instance struct {
	IP        string            `json:"ip"`
	Port      int32             `json:"port"`
	Cluster   string            `json:"cluster"`
	Weight    float64           `json:"weight"`
	Healthy   bool              `json:"healthy"`
	Enabled   bool              `json:"enabled"`
	Ephemeral bool              `json:"ephemeral"`
	Metadata  map[string]string `json:"metadata,omitempty"`
}

// ChangedInstance is an instance in the history. Removals and changes of health
// have neither weight, enabled nor metadata.
type ChangedInstance struct {
	IP        string            `json:"ip"`
	Port      int32             `json:"port"`
	Cluster   string            `json:"cluster"`
	Healthy   bool              `json:"healthy"`
	Ephemeral bool              `json:"ephemeral"`
	Weight    *float64          `json:"weight,omitempty"`
	Enabled   *bool             `json:"enabled,omitempty"`
	Metadata  map[string]string `json:"metadata,omitempty"`
	// Application replaces Metadata if the query has applications=true. It is missing if the entry does not tell.
	Application string `json:"application,omitempty"`
}

// Service names a service.
type Service struct {
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	Service   string `json:"service"`
}

// ServiceSummary is one line of a list of services.
type ServiceSummary struct {
	Service
	Instances   int     `json:"instances"`
	Healthy     int     `json:"healthy"`
	Subscribers int     `json:"subscribers"`
	Threshold   float32 `json:"protectThreshold"`
	Held        bool    `json:"expiryHeld"` // the brake delays its expiry
	Disabled    int     `json:"disabled"`   // instances
	Drained     int     `json:"drained"`    // instances of weight 0
	// Missing counts the instances that are lost, no longer registered and not replaced. Instances leaves
	// them out.
	Missing int `json:"missing,omitempty"`
	// Problems are the instances that get no traffic: unhealthy, disabled or drained.
	Problems int   `json:"problems"`
	Changed  int64 `json:"changed"` // when the service last changed
	// OpenProblem is the kind of the service's most severe open [Problem], or empty.
	OpenProblem string `json:"openProblem,omitempty"`
	// Recovering is true if that problem is recovering.
	Recovering bool `json:"recovering,omitempty"`
	// Relapsed is true if that problem has relapsed.
	Relapsed bool `json:"relapsed,omitempty"`
}

// Services is the answer of GET /rollcall/v1/services.
type Services struct {
	Services   []ServiceSummary `json:"services"`
	Total      int              `json:"total"` // on all pages
	Unanswered []Unanswered     `json:"unanswered,omitempty"`
}

// Cause is the cause of a change.
type Cause struct {
	Text       string  `json:"text"` // the complete cause as text
	Kind       string  `json:"kind"`
	API        string  `json:"api,omitempty"`
	Op         string  `json:"op,omitempty"`
	From       string  `json:"from,omitempty"` // address of the client
	Actor      string  `json:"actor,omitempty"`
	AccessKey  string  `json:"accessKey,omitempty"` // the ID of the key in a fetch, a read or a refused request
	Peer       string  `json:"peer,omitempty"`      // the address of a fetch's connection, if the client has stated another one
	Detail     string  `json:"detail,omitempty"`
	DetailCode *Phrase `json:"detailCode,omitempty"`
}

// Unanswered is a member of the cluster that did not answer. Data that only this member has is
// missing from the result.
type Unanswered struct {
	ID      string `json:"id"`
	Server  string `json:"server"`  // host:port for clients
	Problem string `json:"problem"` // why, as a clause such as "it did not answer within 2s"
}

// Event is one entry of the history.
type Event struct {
	// Seq is the number of the entry in the history of the server. In a cluster, it is the
	// number in the history of the first of Members.
	Seq  uint64 `json:"seq"`
	Time int64  `json:"time"`
	Kind string `json:"kind"`
	Service
	// Config is set for the kinds "config changed", "config fetched" and "config read", which have no service.
	Config *EventConfig `json:"config,omitempty"`
	// Instance is the state after the change.
	Instance *ChangedInstance `json:"instance,omitempty"`
	// Others counts the further instances that the same action on an address has changed. The histories of
	// their services have their entries.
	Others int `json:"others,omitempty"`
	// Owner is the owner whose registration changed: http, connection or durable.
	Owner      string  `json:"owner,omitempty"`
	Client     string  `json:"client,omitempty"` // the connection, for that owner
	Revision   int64   `json:"revision,omitempty"`
	Cause      Cause   `json:"cause"`
	Detail     string  `json:"detail,omitempty"`
	DetailCode *Phrase `json:"detailCode,omitempty"`
	// Lost is the number of missing entries before this one, because the disk could not keep
	// up.
	Lost uint64 `json:"lost,omitempty"`
	// Count is the number of equal requests that an entry of the audit trail stands for; 0 means one.
	Count uint64 `json:"count,omitempty"`
	// RepeatOf is set if these requests have repeated an earlier entry, which Count leaves out. It is the Seq of that entry.
	RepeatOf uint64 `json:"repeatOf,omitempty"`
	// FirstRepeat and LastRepeat are the times of the first and the last repeat. With RepeatOf, Time is LastRepeat.
	// Entries that v0.7.0 has recorded have neither, and their Time is when they were counted.
	FirstRepeat int64 `json:"firstRepeat,omitempty"`
	LastRepeat  int64 `json:"lastRepeat,omitempty"`
	// Members are the members of a cluster that recorded the entry, as host:port for
	// clients. All of them record the changes that they share.
	Members []string `json:"members,omitempty"`
}

// History is the answer of GET /rollcall/v1/history.
type History struct {
	Events []Event `json:"events"`
	// Begins is the time of the history's oldest entry, if the query has applications=true and its period begins earlier.
	// The audit trail may reach further back.
	Begins int64 `json:"begins,omitempty"`
	// Next is the cursor of the following page, or 0 if there is none. In a cluster, it
	// only says that there is one, and Position is the cursor.
	Next uint64 `json:"next,omitempty"`
	// Position is the cursor after this page in the histories of all members of a cluster. It is
	// set on the last page as well, to ask for later entries.
	Position string `json:"position,omitempty"`
	// Damaged is the number of damaged entries that were skipped.
	Damaged    int          `json:"damaged,omitempty"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
	// Inapplicable names the parameters of the query, such as service, that hide requests in the audit trail,
	// because the entries of requests have no such field.
	Inapplicable []string `json:"inapplicable,omitempty"`
	// Notices say which requests the audit trail lacks. Only the first page has all of them.
	Notices []Notice `json:"notices,omitempty"`
}

// Owner is one owner of an instance. An instance is removed with its last owner.
type Owner struct {
	Kind    string `json:"kind"` // http, connection or durable
	Client  string `json:"client,omitempty"`
	Agent   string `json:"agent,omitempty"` // as the client names itself
	Healthy bool   `json:"healthy"`
}

// Override has the fields of an instance that operators have set. They replace the values that
// its client registers. Absent fields are not overridden.
type Override struct {
	// RegisteredWeight is the weight of the client, if Weight is set and the instance is
	// registered.
	RegisteredWeight *float64 `json:"registeredWeight,omitempty"`

	// Drained is true during a drain, which ends at DrainedUntil if that is set. Weight is then 0, and KeptWeight is
	// the weight of an operator that applies again after the drain.
	Drained      bool     `json:"drained,omitempty"`
	DrainedUntil int64    `json:"drainedUntil,omitempty"`
	KeptWeight   *float64 `json:"keptWeight,omitempty"`

	Weight  *float64 `json:"weight,omitempty"`
	Enabled *bool    `json:"enabled,omitempty"`
	App     *string  `json:"app,omitempty"`
	// Metadata has the entries that were set, and MetadataRemoved the client's keys that are
	// hidden.
	Metadata        *map[string]string `json:"metadata,omitempty"`
	MetadataRemoved []string           `json:"metadataRemoved,omitempty"`
	// MetadataReplaced is true if all entries of the client are hidden. Only older versions
	// stored such overrides.
	MetadataReplaced bool `json:"metadataReplaced,omitempty"`
}

// InstanceState is an instance with its owners, its lease and its override.
type InstanceState struct {
	Instance
	Owners []Owner `json:"owners"`
	// Entries is set if callers get the instance several times. The other fields then show one entry, an available one if possible.
	Entries []InstanceEntry `json:"entries,omitempty"`
	// SinceBeat is the time since the last heartbeat; absent if no HTTP client owns it.
	SinceBeat *int64 `json:"sinceBeat,omitempty"`
	// ExpiresIn is the time until it is removed if there is no further heartbeat.
	ExpiresIn *int64    `json:"expiresIn,omitempty"`
	Override  *Override `json:"override,omitempty"`
	// Drained is true if look-ups leave the instance out because of a drain or maintenance. Its Weight is then 0.
	Drained bool `json:"drained,omitempty"`
	// KeptWeight is the weight that a drained instance has again afterwards.
	KeptWeight *float64 `json:"keptWeight,omitempty"`
	// Awaited is set while only ended connections keep the instance listed.
	Awaited *Wait `json:"awaited,omitempty"`
	// Maintenance is the mark that covers the instance.
	Maintenance *Maintenance `json:"maintenance,omitempty"`
	// Unprobed is true for a persistent instance whose cluster has no probe. Only an operator changes its health.
	Unprobed bool `json:"unprobed,omitempty"`
}

// InstanceEntry is one of the registrations of an instance that differ in their metadata, as callers get it.
type InstanceEntry struct {
	Weight   float64           `json:"weight"`
	Enabled  bool              `json:"enabled"`
	Metadata map[string]string `json:"metadata,omitempty"`
	// Clients are the connections among the owners that have registered the entry.
	Clients []string `json:"clients"`
}

// Instances is the answer of GET /rollcall/v1/instances.
type Instances struct {
	Service
	// Awaited counts the instances of the service that get calls although they are awaited.
	Awaited int `json:"awaited,omitempty"`
	// Protected is true if look-ups report unhealthy instances as healthy, because the protect threshold is reached.
	Protected bool `json:"protected,omitempty"`

	ExpiryHeld bool            `json:"expiryHeld"`
	Instances  []InstanceState `json:"instances"`
	Total      int             `json:"total"` // on all pages
	// Summary counts all instances of the service, not only the requested ones.
	Summary  ServiceSummary `json:"summary"`
	Clusters []string       `json:"clusters"` // that the service has
	// Problem is the most severe open problem of the service.
	Problem *Problem `json:"problem,omitempty"`
	// Leaderless is true if the member that answers has no leader, so that it may lack recent changes.
	Leaderless bool `json:"leaderless,omitempty"`
	// Unanswered members may have received later heartbeats than those in this answer.
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// Candidate is one instance of a service and whether a look-up returns it.
type Candidate struct {
	InstanceState
	Kept    bool   `json:"kept"`
	Verdict string `json:"verdict"` // the rule that kept or dropped it
	// Shown is the health in the result of the look-up. If the protect threshold is reached, all
	// instances are shown as healthy.
	Shown bool `json:"shownHealthy"`
	// RegisteredFrom has the IP addresses of the instance's clients that differ from the registered one. The cause may be a
	// wrong network interface, NAT or a proxy. Host names, persistent registrations and copies are not compared, and the
	// address of an HTTP client is known only while the history has its registration.
	RegisteredFrom []string `json:"registeredFrom,omitempty"`
}

// OverrideEnded is the answer of DELETE /rollcall/v1/override.
type OverrideEnded struct {
	Service
	IP      string `json:"ip"`
	Port    int32  `json:"port"`
	Cluster string `json:"cluster"`
}

// Explanation is the answer of GET /rollcall/v1/explain.
type Explanation struct {
	Service
	Exists           bool    `json:"exists"`
	Disabled         bool    `json:"disabled,omitempty"`
	ProtectThreshold float32 `json:"protectThreshold"`
	Healthy          int     `json:"healthy"` // among all instances
	Total            int     `json:"total"`
	Protected        bool    `json:"protected"` // the threshold is reached
	ExpiryHeld       bool    `json:"expiryHeld"`
	Revision         int64   `json:"revision"`
	// Candidates are the instances of the service, or those with the address in the
	// request. Omitted is how many more there are beyond the limit.
	Candidates []Candidate `json:"candidates"`
	Omitted    int         `json:"omitted,omitempty"`
	// Maintenance has the marks that cover the address in the request, whether an instance is there or not.
	Maintenance []Maintenance `json:"maintenance,omitempty"`
	// Override is an operator's change that will apply to the next instance at the
	// address in the request; there is none at present.
	Override *Override `json:"override,omitempty"`
	// Change is the event that led to this state: the removal, if the instance does not
	// exist, otherwise the latest change that look-ups show.
	Change *Event `json:"change,omitempty"`
	// History has the latest events of the service, or of the instance in the request,
	// newest first. HistoryPartial is true if not all stored events were searched.
	History        []Event `json:"history"`
	HistoryPartial bool    `json:"historyPartial,omitempty"`
	// HistoryTruncated is true if there are older events, which GET /rollcall/v1/history has.
	HistoryTruncated bool `json:"historyTruncated,omitempty"`
	// Fetches are the last versions of configurations that the address of the instance in Change
	// read in the ten minutes before it was removed or marked unhealthy, newest first.
	Fetches []Event `json:"fetches,omitempty"`
	// Elsewhere names other services that have the address, or if the request has no
	// address, other services of the same name.
	Elsewhere []Service `json:"elsewhere,omitempty"`
	// Subscribers are the subscribers of the service, and those that have unsubscribed since
	// Change was pushed to them.
	Subscribers []Subscriber `json:"subscribers"`
	// Problem is the most severe open problem of the service, or else that of a version in Fetches.
	Problem *Problem `json:"problem,omitempty"`
	// Summary answers the question in a few sentences.
	Summary    string       `json:"summary"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// Subscription names a subscriber of a service.
type Subscription struct {
	Protocol string `json:"protocol"`
	Address  string `json:"address"`
	Client   string `json:"client,omitempty"` // the connection
	Agent    string `json:"agent,omitempty"`  // as the client names itself
	Clusters string `json:"clusters,omitempty"`
}

// Subscriber is a client that subscribed to a service.
type Subscriber struct {
	Subscription
	// IP is the address that a gRPC client states as its own. Behind a proxy, Address is that of the proxy.
	IP string `json:"ip,omitempty"`
	// App is the application that a gRPC client reports, or else the one that it belongs to.
	App string `json:"app,omitempty"`
	// Since is when the subscription began.
	Since int64 `json:"since,omitempty"`
	// Gone is true if its subscription has ended since the change was pushed.
	Gone bool `json:"gone,omitempty"`
	// Refused is the reason why the server never pushes to it.
	Refused     string  `json:"refused,omitempty"`
	RefusedCode *Phrase `json:"refusedCode,omitempty"`
	// Acknowledged is the newest revision that it acknowledged, and Failed the newest
	// whose push failed.
	Acknowledged int64 `json:"acknowledged,omitempty"`
	Failed       int64 `json:"failed,omitempty"`
	// Learned says whether it has received the change.
	Learned Learned `json:"learned"`
	// Member is the member of a cluster that pushes to it, as host:port for clients.
	Member string `json:"member,omitempty"`
}

// Learned says whether and when a subscriber has received a change.
type Learned struct {
	State LearnedState `json:"state"`
	// Time is when it acknowledged the change, or when the push failed. Took is the time from
	// the change to the acknowledgement.
	Time int64   `json:"time,omitempty"`
	Took float64 `json:"took,omitempty"`
	// Problem is the reason why the push failed.
	Problem     string  `json:"problem,omitempty"`
	ProblemCode *Phrase `json:"problemCode,omitempty"`
}

// LearnedState says whether a subscriber has received a change.
type LearnedState string

// The states of a subscriber with regard to a change.
const (
	Acknowledged LearnedState = "acknowledged"
	Waiting      LearnedState = "waiting" // not acknowledged yet
	Failed       LearnedState = "failed"
	Later        LearnedState = "subscribed later" // its first look-up contained the change
	NeverPushed  LearnedState = "never pushed to"
	Unknown      LearnedState = "unknown" // there is no change, or no record of it
)

// Push is one entry of the history of pushes: the acknowledgement or failure of a push.
type Push struct {
	Seq  uint64 `json:"seq"`
	Time int64  `json:"time"`
	Kind string `json:"kind"` // acknowledged or push failed
	Service
	Revision   int64        `json:"revision"`
	Subscriber Subscription `json:"subscriber"`
	// Took is the time since the change that was pushed; absent if no change caused the push,
	// such as the first one of a subscription.
	Took        float64 `json:"took,omitempty"`
	Problem     string  `json:"problem,omitempty"`
	ProblemCode *Phrase `json:"problemCode,omitempty"`
	// Lost is the number of missing entries before this one, because the disk could not keep
	// up.
	Lost uint64 `json:"lost,omitempty"`
	// Members has the member of the cluster that sent the push, as host:port for clients.
	Members []string `json:"members,omitempty"`
}

// Pushes is the answer of GET /rollcall/v1/pushes.
type Pushes struct {
	Pushes []Push `json:"pushes"`
	// Next and Position are as in [History].
	Next     uint64 `json:"next,omitempty"`
	Position string `json:"position,omitempty"`
	// Damaged is the number of damaged entries that were skipped.
	Damaged    int          `json:"damaged,omitempty"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// BackupInfo is the answer of a restore.
type BackupInfo struct {
	Index uint64 `json:"index"`
	ID    string `json:"id"`   // the member that made the backup
	Time  int64  `json:"time"` // when
	// Replaced is the file on the server that holds the state from before the
	// restore, itself a backup; empty from servers that keep none.
	Replaced string `json:"replaced,omitempty"`
	// Kept names the kinds of data that the backup has no part for, such as "configs" or "accounts",
	// separated by spaces. The restore has left them as they were.
	Kept string `json:"kept,omitempty"`
}
