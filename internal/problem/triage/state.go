package triage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// CommandPrefix begins the names of the commands of this package.
const CommandPrefix = "triage/"

const (
	commandSilence = CommandPrefix + "silence"
	// commandSilenceOne is commandSilence for a scope with a problem, which v1.4 would ignore.
	commandSilenceOne = CommandPrefix + "silence-problem"
	commandEndSilence = CommandPrefix + "end-silence"
	commandResolve    = CommandPrefix + "resolve"
)

// CommandNames returns the names of the commands that this version can apply.
func CommandNames() []string {
	return []string{commandSilence, commandSilenceOne, commandEndSilence, commandResolve}
}

const (
	// Every open problem is compared with every silence once a second. One user cannot take all places.
	maxSilences        = 500
	maxSilencesPerUser = 100
	// Resolutions are kept for resolutionLife, the newest maxResolutions of them.
	resolutionLife = 24 * time.Hour
	maxResolutions = 2000
)

// entry is a command in the log.
type entry struct {
	Name  string        `json:"op"`
	Time  int64         `json:"time"`
	Cause command.Cause `json:"cause"`
	// One of these is set, by the name.
	Silence     *silence             `json:"silence,omitempty"`
	ID          int64                `json:"id,omitempty"`
	Resolutions []problem.Resolution `json:"resolutions,omitempty"`
}

// contents is the state at one time. It is immutable.
type contents struct {
	LastID int64 `json:"lastId"`
	// Silences also has those that have ended within [recoveryGrace].
	Silences    []*silence           `json:"silences,omitempty"`
	Resolutions []problem.Resolution `json:"resolutions,omitempty"`
}

// Decision is what somebody has decided, for the history.
type Decision struct {
	Kind  DecisionKind
	Time  int64
	Cause command.Cause
	// Namespace, Group and Application say what it concerns. They may be empty or patterns.
	Namespace, Group, Application string
	Detail                        phrase.Phrase
}

// DecisionKind is the kind of a [Decision].
type DecisionKind int

// The kinds of decisions.
const (
	Silenced DecisionKind = iota
	SilenceEnded
	Resolved
	Marked
)

// State has the silences and resolutions. It is a state machine of the log.
type State struct {
	current atomic.Pointer[contents] // nil before the first command
	decided func(Decision)
}

// NewState returns an empty state. It calls decided for each decision that it applies.
func NewState(decided func(Decision)) *State { return &State{decided: decided} }

func (s *State) read() *contents {
	if c := s.current.Load(); c != nil {
		return c
	}
	return &contents{}
}

// Resolutions returns the resolutions of the last day, oldest first. The caller must not change them.
func (s *State) Resolutions() []problem.Resolution { return s.read().Resolutions }

// Covering returns the silence that keeps a problem quiet for the longest time, or nil.
func (s *State) Covering(p *problem.Problem, now time.Time) (found *problem.Silence) {
	for _, candidate := range s.read().Silences {
		if !candidate.covers(p) {
			continue
		}
		until := candidate.quietUntil(now)
		hasEnded := !until.After(now)
		if p.Recovering && hasEnded {
			until = until.Add(recoveryGrace)
		}
		if until.After(now) && (found == nil || until.After(found.Until)) {
			found = &problem.Silence{ID: candidate.ID, Until: until, Ended: hasEnded, By: candidate.By, Reason: problem.Untranslated(candidate.Reason)}
		}
	}
	return found
}

// Apply executes a committed command.
func (s *State) Apply(data []byte, _ uint64, _ int64) command.Result {
	var e entry
	if err := json.Unmarshal(data, &e); err != nil {
		return command.Result{Err: fmt.Errorf("decode a log entry that silences or resolves a problem: %w", err), Unreadable: true}
	}
	next := s.read().at(e.Time)
	var result command.Result
	var decisions []Decision
	switch {
	case (e.Name == commandSilence || e.Name == commandSilenceOne) && e.Silence != nil:
		result.Value = e.Silence
		decisions, result.Err = next.addSilence(e.Silence, e.Time)
	case e.Name == commandEndSilence:
		decisions, result.Err = next.endSilence(e.ID, e.Time)
	case e.Name == commandResolve:
		decisions = next.resolve(e.Resolutions)
	default:
		return command.Result{Err: fmt.Errorf("unknown command %.64q", e.Name), Unreadable: true}
	}
	if result.Err != nil {
		return command.Result{Err: result.Err}
	}
	s.current.Store(next)
	for _, d := range decisions {
		d.Time = e.Time
		d.Cause = e.Cause
		s.decided(d)
	}
	return result
}

// at returns a copy without what has expired at a time.
func (c *contents) at(now int64) *contents {
	return &contents{
		LastID:   c.LastID,
		Silences: slices.DeleteFunc(slices.Clone(c.Silences), func(s *silence) bool { return s.hasEnded(now - recoveryGrace.Milliseconds()) }),
		Resolutions: slices.DeleteFunc(slices.Clone(c.Resolutions), func(r problem.Resolution) bool {
			return r.Time < now-resolutionLife.Milliseconds()
		}),
	}
}

func (c *contents) addSilence(s *silence, now int64) ([]Decision, error) {
	if err := s.prepare(); err != nil {
		return nil, err
	}
	if len(c.Silences) >= maxSilences {
		c.Silences = slices.DeleteFunc(c.Silences, func(old *silence) bool { return old.hasEnded(now) })
	}
	own := 0
	for _, old := range c.Silences {
		if old.By == s.By && !old.hasEnded(now) {
			own++
		}
	}
	if len(c.Silences) >= maxSilences || s.By != "" && own >= maxSilencesPerUser {
		return nil, command.Refusal(command.LimitExceeded, "", "", phrase.New("too-many-silences",
			"the limit is %{limit}d silences in total and %{own}d per user; end some silences, or combine several with a * pattern",
			"静默规则最多 {limit} 条，每个用户最多 {own} 条。请结束一些，或使用带 * 的模式。", maxSilences, maxSilencesPerUser))
	}
	c.LastID++
	s.ID = c.LastID
	c.Silences = append(c.Silences, s)
	return []Decision{s.decision(Silenced)}, nil
}

// ErrNoSilence means that a silence does not exist, has ended, or may not be seen.
var ErrNoSilence = phrase.Errorf("silence-not-found", "there is no such silence; it may have ended", "该静默规则不存在，可能已经结束。")

func (c *contents) endSilence(id, now int64) ([]Decision, error) {
	i := slices.IndexFunc(c.Silences, func(s *silence) bool { return s.ID == id && !s.hasEnded(now) })
	if i < 0 {
		return nil, ErrNoSilence
	}
	ended := *c.Silences[i]
	ended.Until = now
	c.Silences[i] = &ended
	return []Decision{ended.decision(SilenceEnded)}, nil
}

func (s *silence) decision(kind DecisionKind) Decision {
	d := Decision{Kind: kind, Namespace: s.Namespace, Group: s.Group, Application: s.Application, Detail: s.describe()}
	if d.Application != "" && d.Group == "" {
		d.Group = "DEFAULT_GROUP" // it concerns every group, and people look for it in this one
	}
	return d
}

func (c *contents) resolve(resolutions []problem.Resolution) (decisions []Decision) {
	for _, r := range resolutions {
		d := Decision{Kind: Resolved, Namespace: r.Namespace, Group: r.Group, Application: r.Application}
		d.Detail = phrase.New("resolved-application", "application %{name}s", "应用 {name}", r.Application)
		if v := r.Config; v != nil {
			d = Decision{Kind: Resolved, Namespace: v.Namespace}
			d.Detail = phrase.New("resolved-version", "version %{version}d of %{name}s", "{name} 的版本 {version}", v.Version, problem.ConfigName(*v).EN)
		}
		if id, _ := r.ServerProblem(); id != "" {
			d = Decision{Kind: Resolved, Detail: phrase.New("resolved-problem", "problem %{id}s", "问题 {id}", id)}
		}
		if r.Reason != "" {
			d.Detail = phrase.New("resolved-because", "%{cause}s: %{reason}s", "{cause}：{reason}", d.Detail, r.Reason)
		}
		decisions = append(decisions, d)
	}
	c.Resolutions = append(c.Resolutions, resolutions...)
	c.Resolutions = c.Resolutions[max(len(c.Resolutions)-maxResolutions, 0):]
	return decisions
}

// Snapshot returns a function that writes the state as it is now. It returns nil before the first command.
func (s *State) Snapshot() func(io.Writer) error {
	c := s.current.Load()
	if c == nil {
		return nil
	}
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(c) }
}

// Backup returns nil: decisions about problems are not part of the data.
func (s *State) Backup() func(io.Writer) error { return nil }

// AdaptBackup keeps the present decisions, so that a planned restore can be silenced.
func (s *State) AdaptBackup(io.Reader) func(io.Writer) error { return s.Snapshot() }

// Restore reads what Snapshot has written. The returned function installs it.
func (s *State) Restore(r io.Reader) (install func(), err error) {
	var c contents
	if err := json.NewDecoder(r).Decode(&c); err != nil {
		return nil, fmt.Errorf("read the silences: %w", err)
	}
	for _, one := range c.Silences {
		if one == nil {
			return nil, errors.New("read the silences: an entry is null")
		}
		if err := one.prepare(); err != nil {
			return nil, fmt.Errorf("read silence %d: %w", one.ID, err)
		}
	}
	return func() { s.current.Store(&c) }, nil
}
