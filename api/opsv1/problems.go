package opsv1

// Problems is the answer of GET /rollcall/v1/problems. It has what the user may read.
type Problems struct {
	Time int64 `json:"time"`
	// Problems are the open problems, the critical ones first, and then the newest first. Recovering ones
	// come last, unless they have relapsed.
	Problems []Problem `json:"problems"`
	// Notes are states that may be intended, such as a subscription to a service that never had an
	// instance. They are sent to nobody.
	Notes []Problem `json:"notes"`
	// Total and TotalNotes count both lists before the limit was applied.
	Total      int `json:"total"`
	TotalNotes int `json:"totalNotes"`
	// Incidents and NoteIncidents have the same problems and notes, with one element for all entries of an
	// application. Those that fail now or have relapsed come first, then recovering ones, and then silenced
	// ones. Within a severity the namespaces take turns.
	Incidents     []Incident `json:"incidents,omitempty"`
	NoteIncidents []Incident `json:"noteIncidents,omitempty"`
	// TotalIncidents and TotalNoteIncidents count them before the limit was applied. Silenced is the part
	// of TotalIncidents that is not sent.
	TotalIncidents     int `json:"totalIncidents"`
	TotalNoteIncidents int `json:"totalNoteIncidents"`
	Silenced           int `json:"silenced"`
	// Ended is set if the query has ended=true. It has the problems of applications that have ended within the last day,
	// the latest first, and without texts. GET /rollcall/v1/history/problems has all past problems.
	Ended []Problem `json:"ended,omitempty"`
	// Shared says what the failures of several applications have in common, such as a host or a version.
	Shared        string `json:"shared,omitempty"`
	ChineseShared string `json:"zhShared,omitempty"`
	// Unanswered lists the members whose problems may be missing.
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// Problem is a present state that needs somebody's attention.
type Problem struct {
	// ID is the kind and the subject. It stays the same while the problem is open.
	ID string `json:"id"`
	// Kind is for example service-down, service-degraded, harmful-version or member-down. Later
	// versions may add others.
	Kind    string `json:"kind"`
	Subject string `json:"subject"`
	// Severity is critical, warning or note.
	Severity string `json:"severity"`
	Since    int64  `json:"since"`
	// Ended is when the problem ended. It is missing while the problem is open, and if its end was not seen.
	Ended int64 `json:"ended,omitempty"`
	ProblemTexts
	// Chinese has the same texts in Chinese.
	Chinese ProblemTexts `json:"zh"`
	// CauseCode is the code of a cause that quotes an error, and so is English in both languages.
	CauseCode *Phrase `json:"causeCode,omitempty"`
	// Command is a command line that mends or explains the problem.
	Command string `json:"command,omitempty"`
	// Service is the service that has the problem.
	Service *Service `json:"service,omitempty"`
	// Config is the version that has the problem, or that may have caused the problem of Service.
	Config *ProblemConfig `json:"config,omitempty"`
	// Application is the name of the application. Incident is the same for all its entries in one failure.
	Application string `json:"application,omitempty"`
	Incident    string `json:"incident,omitempty"`
	// Recovering is true while the application is well, but not yet for long enough to end the problem.
	Recovering bool `json:"recovering,omitempty"`
	// Relapsed is true if the application has gone down again after a recovery, as in a crash loop. The problem then
	// stays urgent while it is recovering.
	Relapsed bool `json:"relapsed,omitempty"`
	// Silence is missing unless the problem is silenced.
	Silence *ProblemSilence `json:"silence,omitempty"`
	// Callers is missing unless the services of the incident have subscribers. The cause ends with the same facts.
	Callers *ProblemCallers `json:"callers,omitempty"`
}

// ProblemCallers describes the applications that subscribe to the services of an incident.
type ProblemCallers struct {
	// Names has up to 5 of the Total direct callers that the user may see. A client without a name goes by its IP address.
	Names []string `json:"names,omitempty"`
	Total int      `json:"total"`
	// Indirect counts the applications that call only through others.
	Indirect int `json:"indirect,omitempty"`
}

// Incident has the problems of one failure of an application, or any other problem alone.
type Incident struct {
	// Problem is the most urgent entry. Its summary is that of the application.
	Problem
	// Services has the first 100 of the TotalServices affected services. It is missing if the summary names
	// the only one.
	Services      []Service `json:"services,omitempty"`
	TotalServices int       `json:"totalServices,omitempty"`
	// Resolvable is true for a problem without an incident that can be resolved.
	Resolvable bool `json:"resolvable,omitempty"`
	// Hosts has addresses of lost instances, or that of a member.
	Hosts []string `json:"hosts,omitempty"`
	// Changed has versions that were published before the failure. The evidence is too weak to advise their rollback.
	Changed []ProblemConfig `json:"changed,omitempty"`
}

// ProblemTexts describe a problem in one language.
type ProblemTexts struct {
	Summary string `json:"summary"`
	Cause   string `json:"cause,omitempty"`
	Advice  string `json:"advice,omitempty"`
}

// ProblemConfig names a version of a configuration, and the way back from it.
type ProblemConfig struct {
	ConfigKey
	Version int64 `json:"version"`
	// Gray is the name of the version's gray release. Ending that release takes the version back.
	Gray string `json:"gray,omitempty"`
	// RollbackTo is the last version with other content that was neither suspect nor rolled back, if
	// the history has one.
	RollbackTo int64 `json:"rollbackTo,omitempty"`
}

// The values of [Problem.Severity].
const (
	SeverityCritical = "critical"
	SeverityWarning  = "warning"
	SeverityNote     = "note"
)

// VersionVerdict says what became of the clients that fetched a recent version while they ran.
type VersionVerdict struct {
	ProblemConfig
	// State is "fine", "unknown", "suspect" or "harmful". A version is suspect as soon as half of the clients
	// of one application have failed, until clients keep running with it. It is harmful if it is the suspected
	// cause of an open problem. If it is neither, and clients are missing, the state is unknown. A version that is
	// fine so far may still have awaited or absent clients.
	State string `json:"state"`
	// Tentative is true while a version is suspect only because of clients that may be reconnecting, as after the
	// restart of a proxy. That lasts while their instances are awaited, and otherwise at most 45 s after they have left.
	Tentative bool `json:"tentative,omitempty"`
	// Fetched counts the clients that changed to this content. Failed says how many of them stopped
	// listening or lost their instance within 2 minutes. An instance that an operator stopped does not
	// count.
	Fetched int `json:"fetched"`
	Failed  int `json:"failed"`
	// Rejected counts those of Failed that still listen, and report that they could not apply the version.
	Rejected int `json:"rejected,omitempty"`
	// Missing counts the clients of lost members that have not come back. Fetched includes them, and Failed
	// does not.
	Missing int `json:"missing,omitempty"`
	// Absent counts the same clients from the first moment, whereas Missing allows them 5 s. AbsentClients has the first of them.
	// For the step of a rollout, it also counts those that have lost their instance, or have started, ended and not come back.
	Absent        int             `json:"absent,omitempty"`
	AbsentClients []AwaitedClient `json:"absentClients,omitempty"`
	// Awaited counts the clients whose instances wait for them to reconnect. It is unknown whether these clients still
	// run. AwaitedClients has the first of them.
	Awaited        int             `json:"awaited,omitempty"`
	AwaitedClients []AwaitedClient `json:"awaitedClients,omitempty"`
	// Returned is when a client has last come back after what may have been a crash. For the step of a rollout, it may also
	// be the end of a connection, and EndedClients has the latest of those. Watch the clients again from then on.
	Returned     int64           `json:"returned,omitempty"`
	EndedClients []AwaitedClient `json:"endedClients,omitempty"`
	// Looping counts the clients whose connections have ended twice in a row with the step of a rollout. They count as
	// failed, and one makes the step suspect. LoopingAlike counts them instead if a client of the same application has done
	// so with the old content.
	Looping      int `json:"looping,omitempty"`
	LoopingAlike int `json:"loopingAlike,omitempty"`
	// Listening counts the clients that have the content now, including those that started with it.
	Listening int `json:"listening"`
	// Others counts the listeners that did not fetch the content. OthersFailed says how many of them
	// went away or failed.
	Others       int `json:"others"`
	OthersFailed int `json:"othersFailed"`
	// Failures has the first of the failed clients.
	Failures []ClientFailure `json:"failures,omitempty"`
	// NetworkMaintenance counts the clients that changed to this content, and whose instances are all in networks in
	// maintenance. The numbers above leave out all clients in such networks.
	NetworkMaintenance int `json:"networkMaintenance,omitempty"`
	// Excused counts the clients that ended with the content but do not count as failed, the largest number first. It
	// includes clients that started with the content, so the numbers can exceed Fetched.
	Excused []Excuse `json:"excused,omitempty"`
	// Applications has the first of the applications with failed clients, the failing ones first.
	Applications []ApplicationVerdict `json:"applications,omitempty"`
	// Primary is the URL of the site at which the configuration can be changed, if it is a copy. Versions have
	// other numbers there.
	Primary string `json:"primary,omitempty"`
}

// OnlyLooping returns Looping, or 0 if half of the clients of an application have failed anyway.
func (v *VersionVerdict) OnlyLooping() int {
	for _, app := range v.Applications {
		if app.Failing {
			return 0
		}
	}
	return v.Looping
}

// Excuse counts the clients of one application that ended with a version, and do not count as failed for one reason.
type Excuse struct {
	// Reason is "usual-age", "replaced", "started-with-version", "stopped", "instance-available", "late" or "network-maintenance".
	// Later releases may add reasons.
	Reason string `json:"reason"`
	// Application is empty if it is not known, or if the verdict already has 20 excuses.
	Application string `json:"application,omitempty"`
	// HiddenApplication is like that of [ConfigListener].
	HiddenApplication string `json:"-"`
	Clients           int    `json:"clients"`
	// Ran is how long these clients listened in all, with any version.
	Ran DurationRange `json:"ran"`
	// RanBefore is the same for such clients that ended with earlier versions. It is missing if there were too few.
	RanBefore DurationRange `json:"ranBefore,omitzero"`
}

// The values of [Excuse.Reason].
const (
	ExcuseUsualAge           = "usual-age"            // they ran about as long as before the version
	ExcuseReplaced           = "replaced"             // new listeners took their place, and there is no crash loop
	ExcuseStartedWithVersion = "started-with-version" // they never ran with another content
	ExcuseStopped            = "stopped"              // an operator drained, disabled or removed their instances
	ExcuseInstanceAvailable  = "instance-available"   // their instances outlived them
	ExcuseLate               = "late"                 // they ended too long after the fetch
	ExcuseNetworkMaintenance = "network-maintenance"  // their instances were in networks in maintenance
)

// DurationRange has the shortest and the longest of some durations.
type DurationRange struct {
	MinMillis int64 `json:"minMillis"`
	MaxMillis int64 `json:"maxMillis"`
}

// ApplicationVerdict counts the clients of one application that fetched a version.
type ApplicationVerdict struct {
	// Name is empty for the clients whose application is not known.
	Name    string `json:"name"`
	Fetched int    `json:"fetched"`
	Failed  int    `json:"failed"`
	// Failing is true if these clients make the version suspect.
	Failing bool `json:"failing,omitempty"`
}

// The values of [VersionVerdict.State].
const (
	VerdictFine    = "fine"
	VerdictUnknown = "unknown"
	VerdictSuspect = "suspect"
	VerdictHarmful = "harmful"
)

// IsFailing reports whether the version is suspect or harmful.
func (v *VersionVerdict) IsFailing() bool {
	return v.State == VerdictSuspect || v.State == VerdictHarmful
}

// FailureRefused is the [ClientFailure.Kind] of a client that could not apply a version.
const FailureRefused = "refused"

// ClientFailure describes a client that went away or failed after it had fetched a version.
type ClientFailure struct {
	Address string `json:"address"`
	App     string `json:"app,omitempty"`
	// Kind is what happened to an instance at the address, "removed" or "unhealthy", or else "stopped
	// listening". It is "refused" if the client still listens, and reports that it could not apply the version.
	Kind string `json:"kind"`
	// Service, Instance and Cause describe an instance that failed at the address at that time.
	Service  *Service `json:"service,omitempty"`
	Instance string   `json:"instance,omitempty"`
	Cause    string   `json:"cause,omitempty"`
	Time     int64    `json:"time"`
	Fetched  int64    `json:"fetched"` // when the client fetched the version
	// Deregistered is true if a client has removed the instance in order.
	Deregistered bool `json:"deregistered,omitempty"`
}

// NotifyTest is the answer of POST /rollcall/v1/notify/test.
type NotifyTest struct {
	// Results has one entry for each target that got a message. It is empty if the server has none.
	Results []NotifyResult `json:"results"`
}

// NotifyResult is what a target of notifications answered.
type NotifyResult struct {
	Target string `json:"target"`
	Format string `json:"format"`
	// Status is the HTTP status, and Answer the beginning of the body. Both are missing if the target
	// did not answer.
	Status int    `json:"status,omitempty"`
	Answer string `json:"answer,omitempty"`
	// Error says why the message was not delivered. It is empty after a success.
	Error string `json:"error,omitempty"`
	// Warning names the filters of the target that match nothing.
	Warning string `json:"warning,omitempty"`
}
