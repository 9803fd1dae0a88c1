// Package problem defines a problem: a present state that needs somebody's attention, such as a
// service without instances or a failing backup.
//
// A component reports its problems with a [Source]. The server collects the sources of all members
// into one list, which the console, the commands, the metrics and the notifications show.
package problem

import (
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Source returns the problems that a component has now. A problem is open while a source returns
// it, and ends when none does.
//
// Every member calls its sources about once a second. A source must be safe for concurrent use, and
// must return at once: it reads state in memory and does no I/O. Only the leader needs to report
// the problems of a task that runs on the leader.
type Source func() []Problem

// Problem is a state that needs somebody's attention. Kind and Subject identify it: if several
// members report the same pair, the cluster has one problem.
//
// The texts are sent to chats, so they must contain no secret, no URL with credentials, and no
// content of a configuration.
type Problem struct {
	// Kind is the name of one of the [Kinds], such as "service-down".
	Kind string `json:"kind"`
	// Subject names what has the problem, such as a service, a site or the location of backups. It
	// must not change while the problem is open.
	Subject string `json:"subject"`
	// Local is true if the problem concerns only the member that reports it, like a full disk. In a
	// cluster, the address of that member is then added to the subject and the summary.
	Local    bool     `json:"local,omitempty"`
	Severity Severity `json:"severity"`
	// Since is when the problem began. If it is zero, the time at which the problem was first
	// reported is used.
	Since time.Time `json:"since,omitzero"`

	// Summary says what is wrong, in one line that names the subject. Cause says why, and Advice
	// says what to do; both may be empty. All are whole sentences.
	Summary Text `json:"summary"`
	Cause   Text `json:"cause,omitzero"`
	Advice  Text `json:"advice,omitzero"`
	// CauseCode is the code of a Cause that is [Untranslated], or empty.
	CauseCode phrase.Code `json:"causeCode,omitempty"`
	// Command is a command line that mends or explains the problem; may be empty.
	Command string `json:"command,omitempty"`

	// Occurrence is set for a problem of the server or of a file that may be intended, so that somebody can resolve it.
	// It is different each time that the state arises, and a resolution ends only that occurrence. Accept, if set, is then
	// called at the reporting member, whose source must stop returning the problem. Accept must not block.
	Occurrence string `json:"occurrence,omitempty"`
	Accept     func() `json:"-"`

	// AdminOnly hides the problem from users who are not administrators. Other problems of the
	// server are shown to users who may read all services.
	AdminOnly bool `json:"adminOnly,omitempty"`

	// Service is the service that has the problem. Config is the version of a configuration that has
	// the problem or may have caused it. A user sees the problem who may read Service, or Config if
	// there is no Service.
	Service *Service `json:"service,omitempty"`
	Config  *Config  `json:"config,omitempty"`
	// OtherConfigs are further versions that Cause names.
	OtherConfigs []Config `json:"-"`
	// Changed has those of OtherConfigs that were merely published before the failure. Nothing advises their rollback.
	Changed []Config `json:"-"`
	// WithoutConfig is the form of the problem for users who may read Service but not all of these
	// versions.
	WithoutConfig *Problem `json:"-"`

	// Application is the name of the application that provides Service, or that Config has harmed.
	Application string `json:"application,omitempty"`
	// Incident is shared by all entries about one failure of an application: one for each service, and
	// one for a version that may be the cause. It stays the same when their kinds or severities change.
	// It is empty for the problems of the server.
	Incident string `json:"incident,omitempty"`
	// AppSummary says what is wrong with the application, for views that group the entries of an
	// incident. It names no service but a dropped one.
	AppSummary Text `json:"appSummary,omitzero"`
	// Bad is the time from the first to the last moment at which the state was bad. The problem is sent when that reaches
	// [SendAfter]. If it is zero, the time since the problem has opened counts.
	Bad time.Duration `json:"bad,omitempty"`
	// Recovering is true while the application is well, but not yet for long enough to end the problem.
	// It does not say how urgent the problem is; see [Problem.IsCalm].
	Recovering bool `json:"recovering,omitempty"`
	// Down is true if callers get no instance, or the application has no process left. It is false for a degraded
	// application, and for a dropped interface. While the problem is recovering, it describes the last bad state.
	Down bool `json:"down,omitempty"`
	// DownTime is the sum of the times in which the application was down, from the moment at which its last
	// instance left.
	DownTime time.Duration `json:"downTime,omitempty"`
	// Processes counts the available processes of the application now.
	Processes int `json:"processes,omitempty"`
	// Cluster is the cluster of all lost or stopped instances. It is empty if they have several, or the default one.
	Cluster string `json:"cluster,omitempty"`
	// Failures counts how often the application has gone down during the incident.
	Failures int `json:"failures,omitempty"`
	// Extent lets a review keep the texts of the worst moment.
	Extent Extent `json:"extent,omitzero"`
	// Hosts has the sorted addresses, without ports, of up to [MaxHosts] lost or stopped instances. For
	// a problem of a member, it has the member's host.
	Hosts []string `json:"hosts,omitempty"`

	// File is the file of the `rollcall render` whose refusal the member has seen. Hosts then has its address.
	File string `json:"-"`

	// Callers is the same for all entries of an incident. Sources leave it zero.
	Callers Callers `json:"-"`
	// Opened is when the problem entered the list of this member. Sources leave it zero.
	Opened time.Time `json:"-"`
	// Silence is nil unless the problem is silenced.
	Silence *Silence `json:"-"`
}

const (
	// SendAfter is how long a state must have been bad before anybody is notified.
	SendAfter = 10 * time.Second
	// MaxHosts limits [Problem.Hosts].
	MaxHosts = 32
)

// ID identifies the problem while it is open.
func (p *Problem) ID() string { return p.Kind + ":" + p.Subject }

// IsOfService reports whether Service itself is in trouble, and not only one of its callers.
func (p *Problem) IsOfService() bool {
	return p.Service != nil && p.Severity != Note && p.Kind != opsv1.KindUpdateRefused
}

// Key identifies the incident of the problem. A problem without one is an incident by itself.
func (p *Problem) Key() string {
	if p.Incident != "" {
		return p.Incident
	}
	return p.ID()
}

// HasRelapsed reports whether the application has gone down again after a recovery, as in a crash loop.
func (p *Problem) HasRelapsed() bool { return p.Failures > 1 }

// IsCalm reports whether the problem is recovering and has not relapsed. Only a calm problem gives up its place, its
// colour and its advice, because a crash loop is recovering between any two crashes.
func (p *Problem) IsCalm() bool { return p.Recovering && !p.HasRelapsed() }

// App returns the name of the application. A service for which none is known is its own application.
// The entry for unlisted services has none, because it stands for many. Nor has a file that only happens to contain Service.
func (p *Problem) App() string {
	if p.Application == "" && p.Service != nil && p.Kind != opsv1.KindServicesUnlisted && p.Kind != opsv1.KindUpdateRefused {
		return p.Service.Name
	}
	return p.Application
}

// Group returns the group of the service or the configuration, or "" for a problem of the server.
func (p *Problem) Group() string {
	switch {
	case p.Service != nil:
		return p.Service.Group
	case p.Config != nil:
		return p.Config.Group
	}
	return ""
}

// Namespace returns the namespace that the problem belongs to, or "" for a problem of the server.
func (p *Problem) Namespace() string {
	switch {
	case p.Service != nil:
		return p.Service.Namespace
	case p.Config != nil:
		return p.Config.Namespace
	}
	return ""
}

// Extent measures what the texts of a problem say. It compares only moments of the same problem.
type Extent struct {
	// Harm is higher for a worse moment. Each kind has its own scale, such as the number of failed processes.
	Harm int64 `json:"harm,omitempty"`
	// Outages is the number of outages that the cause counts, or 0 if it has no such count.
	Outages int `json:"outages,omitempty"`
}

// Service names a service.
type Service struct {
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	Name      string `json:"name"`
}

// Config names a version of a configuration.
type Config struct {
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	DataID    string `json:"dataId"`
	Version   int64  `json:"version"`
	// Gray is the name of the version's gray release, or empty.
	Gray string `json:"gray,omitempty"`
	// RollbackTo is the last version with other content that was neither suspect nor rolled back. It is
	// 0 for a gray release, and if the history has no such version.
	RollbackTo int64 `json:"rollbackTo,omitempty"`
}

// ToolApp is the application name of Rollcall's own commands. Their look-ups and listens say nothing
// about applications, so they open no problem.
const ToolApp = "rollcall-cli"

// PossibleProvider replaces the connection of a look-up that a provider of the service may have made while it starts or stops.
// Such a look-up counts only for as long as the service stays empty.
const PossibleProvider = "possible provider"

// MirrorApp is the application name of `rollcall mirror`, which subscribes to all services and calls none.
const MirrorApp = opsv1.MirrorApp

// RenderAppPrefix begins the application name of `rollcall render`.
const RenderAppPrefix = opsv1.RenderAppPrefix

// Severity says how urgent a problem is.
type Severity string

// The severities.
const (
	// Critical means that applications fail or data is at risk now.
	Critical Severity = "critical"
	// Warning means that somebody has to act soon.
	Warning Severity = "warning"
	// Note is a state that may be intended. It is shown, but not sent to anybody.
	Note Severity = "note"
)

// Rank returns 0 for the most urgent severity, and higher numbers for the others.
func (s Severity) Rank() int {
	switch s {
	case Critical:
		return 0
	case Note:
		return 2
	default:
		return 1
	}
}
