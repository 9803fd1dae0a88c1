package triage

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// recoveryGrace is how long after its end a silence still covers a problem that is recovering. It exceeds
// the time after which such a problem ends. Released log entries expire silences by it, so it must not change.
const recoveryGrace = 11 * time.Minute

// silence is immutable once it is stored.
type silence struct {
	ID int64 `json:"id"`
	opsv1.SilenceScope
	Created int64  `json:"created"`
	Until   int64  `json:"until,omitempty"`
	Daily   string `json:"daily,omitempty"`
	Zone    string `json:"zone,omitempty"`
	// Offset is that of Zone when the silence was created, for members that do not know the zone. It is
	// missing in silences of v0.4.0.
	Offset string `json:"offset,omitempty"`
	By     string `json:"by,omitempty"`
	Reason string `json:"reason"`
	// Severity is that of Problem when the silence was created. If the problem gets worse, it is sent.
	Severity problem.Severity `json:"severity,omitempty"`
	// Grants are the author's permissions to write. An application may get further services, and the
	// silence covers only those that the grants allow. It is empty if the author may write the whole scope.
	Grants []auth.Grant `json:"grants,omitempty"`

	window *window      // nil without Daily
	rights *auth.Rights // nil without Grants
}

// prepare parses the fields of a silence that was decoded. It reads no file.
func (s *silence) prepare() (err error) {
	if s.Daily != "" {
		if s.window, err = parseWindow(s.Daily, s.Zone, s.Offset); err != nil {
			return err
		}
	}
	if len(s.Grants) > 0 {
		s.rights, err = auth.NewRights(s.Grants)
	}
	return err
}

// hasEnded reports whether the silence is over for good at a time in milliseconds.
func (s *silence) hasEnded(now int64) bool { return s.Until != 0 && s.Until <= now }

// quietUntil returns the end of the present or the last time in which the silence was in force. It is
// zero if there has been none.
func (s *silence) quietUntil(now time.Time) time.Time {
	until := time.UnixMilli(s.Until)
	if s.window == nil {
		return until
	}
	begin, end := s.window.latest(now)
	// Created is in the future if the clocks have been set back since.
	wasOver := end.UnixMilli() <= s.Created && s.Created <= now.UnixMilli()
	switch {
	case wasOver, s.hasEnded(begin.UnixMilli()):
		return time.Time{}
	case s.hasEnded(end.UnixMilli()):
		return until
	}
	return end
}

// covers reports whether the silence concerns a problem, at whatever time.
func (s *silence) covers(p *problem.Problem) bool {
	isWorse := s.Severity != "" && p.Severity.Rank() < s.Severity.Rank()
	return selects(&s.SilenceScope, p) && !isWorse && (s.rights == nil || mayWrite(s.rights, p))
}

func selects(scope *opsv1.SilenceScope, p *problem.Problem) bool {
	if scope.Problem != "" {
		return scope.Problem == p.Incident || scope.Problem == p.ID()
	}
	matches := func(pattern, value string) bool {
		return pattern == "" || value != "" && wildcard.Match(pattern, value)
	}
	if !matches(scope.Namespace, p.Namespace()) || !matches(scope.Application, p.App()) || !matches(scope.Kind, p.Kind) || !matches(scope.Group, p.Group()) {
		return false
	}
	// A loss on another host is not what the silence announced. A full list may lack such a host.
	isElsewhere := func(host string) bool { return !matches(scope.Host, host) }
	return scope.Host == "" || len(p.Hosts) > 0 && len(p.Hosts) < problem.MaxHosts && !slices.ContainsFunc(p.Hosts, isElsewhere)
}

// describe describes the silence for the history.
func (s *silence) describe() phrase.Phrase {
	fields := fieldsOf(&s.SilenceScope)
	if s.Daily != "" {
		fields = append(fields, field{"daily", s.Daily + " " + s.Zone})
	}
	if s.Until != 0 {
		fields = append(fields, field{"until", time.UnixMilli(s.Until).UTC().Format(time.RFC3339)})
	}
	var scope phrase.Phrase
	for _, f := range fields {
		switch {
		case f.value == "":
		case scope.Text == "":
			scope = phrase.New("silence-field", "%{field}s %{value}s", "{field}：{value}", f.name, f.value)
		default:
			scope = phrase.New("silence-fields", "%{cause}s, %{field}s %{value}s", "{cause}，{field}：{value}", scope, f.name, f.value)
		}
	}
	return phrase.New("silence", "silence %{id}d (%{cause}s): %{reason}s", "静默规则 {id}（{cause}）：{reason}", s.ID, scope, s.Reason)
}

// field is a parameter of a request.
type field struct{ name, value string }

func fieldsOf(s *opsv1.SilenceScope) []field {
	return []field{{"namespace", s.Namespace}, {"group", s.Group}, {"application", s.Application}, {"host", s.Host}, {"kind", s.Kind}, {"problem", s.Problem}}
}
