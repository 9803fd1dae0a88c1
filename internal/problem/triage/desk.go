package triage

import (
	"cmp"
	"context"
	"encoding/json"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// maxText limits a reason and each pattern, in bytes.
	maxText = 512
	// maxDuration limits a silence that has an end.
	maxDuration = 366 * 24 * time.Hour
	// maxGrants limits the permissions that a silence keeps.
	maxGrants = 200
)

// Log is the replicated log.
type Log interface {
	// Propose stores a command and waits until it is applied. It returns Value and Err of its
	// [command.Result], or why it cannot be stored. If ctx ends first, the command may still take
	// effect.
	Propose(ctx context.Context, data []byte) (any, error)
	// Sync waits until this member has applied all acknowledged commands. It returns an error if it
	// cannot confirm that before ctx ends.
	Sync(context.Context) error
}

// Desk checks the decisions of users, and proposes them. Its errors are of the types [command.Error] and
// [auth.Error], [ErrNoSilence], or those of the log.
type Desk struct {
	State *State
	Marks *Marks
	Log   Log
	// ServicesOf returns the names of the services that an application provides or has provided.
	ServicesOf func(application.Key) []string
	// Open returns the open problems of the cluster.
	Open func() []problem.Problem
	// Stored is called after a decision of this desk was applied.
	Stored func()
	// Now returns the time of the cluster.
	Now func() time.Time
}

// User is who asks.
type User struct {
	Rights *auth.Rights
	Cause  command.Cause
}

// Request describes a new silence. It needs For or Daily, or both.
type Request struct {
	opsv1.SilenceScope
	For time.Duration
	// Daily and Zone are those of [opsv1.Silence].
	Daily, Zone string
	Reason      string
}

func invalid(param string, why phrase.Phrase) error {
	why.Text = param + ": " + why.Text
	return command.Refusal(command.InvalidArgument, param, "", why)
}

func checkText(name, text string) error {
	if len(text) > maxText || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return invalid(name, phrase.New("not-one-line", "it must be one line of up to %{limit}d bytes", "只能有一行，最多 {limit} 字节。", maxText))
	}
	return nil
}

func (r *Request) check() error {
	for _, f := range append(fieldsOf(&r.SilenceScope), field{"reason", r.Reason}) {
		if err := checkText(f.name, f.value); err != nil && f.name != "problem" { // that must be the ID of an open problem
			return err
		}
	}
	isKind := func(k problem.Kind) bool { return wildcard.Match(r.Kind, k.Name) }
	_, portErr := netip.ParseAddrPort(r.Host)
	switch {
	case r.SilenceScope == opsv1.SilenceScope{}:
		return invalid("application",
			phrase.New("silence-without-scope", "specify an application, a namespace, a host or a kind. To silence everything, use the kind *",
				"请指定应用、命名空间、主机或问题类型；类型 * 表示静默全部问题。"))
	case r.Problem != "" && r.SilenceScope != opsv1.SilenceScope{Problem: r.Problem}:
		return invalid("problem", phrase.New("silence-problem-alone", "a silence of one problem takes no application, namespace, group, host or kind",
			"静默单个问题时，不能再指定应用、命名空间、分组、主机或类型。"))
	case r.Kind != "" && !slices.ContainsFunc(problem.Kinds(), isKind):
		return invalid("kind", phrase.New("kind-unknown", "%{value}q is not a problem kind; write for example service-down, harmful-version or member-*",
			"“{value}”不是问题类型，请写成 service-down、harmful-version 或 member-* 的形式。", r.Kind))
	case portErr == nil || strings.ContainsAny(r.Host, "/ ,"):
		return invalid("host", phrase.New("silence-host-invalid", "%{value}q is not a valid host; use a single address without a port, or a pattern such as 10.0.3.*",
			"“{value}”应为一个不带端口的地址，或 10.0.3.* 这样的模式。", r.Host))
	case strings.TrimSpace(r.Reason) == "":
		return invalid("reason", phrase.New("silence-without-reason", "give a reason for the silence", "请说明不发送这些问题的原因。"))
	case r.For < 0 || r.For > maxDuration || r.For == 0 && r.Daily == "":
		return invalid("for", phrase.New("silence-time-invalid", "give a duration of up to a year, such as 2h, or a daily time range",
			"请指定不超过一年的时长（例如 2h），或每天的时段。"))
	case r.Daily == "" && r.Zone != "":
		return invalid("zone", phrase.New("zone-without-daily", "a time zone applies only to a daily silence", "时区只用于每天的时段。"))
	}
	return nil
}

// Silence keeps the problems that a request selects from being sent.
func (d *Desk) Silence(ctx context.Context, user User, r Request) (opsv1.Silence, error) {
	if err := r.check(); err != nil {
		return opsv1.Silence{}, err
	}
	if address, err := netip.ParseAddr(r.Host); err == nil {
		r.Host = address.Unmap().String()
	}
	now := d.Now()
	s := &silence{SilenceScope: r.SilenceScope, Created: now.UnixMilli(), Daily: r.Daily, Zone: r.Zone, By: user.Cause.Actor, Reason: r.Reason}
	if r.For > 0 {
		s.Until = now.Add(r.For).UnixMilli()
	}
	open := d.Open()
	name := commandSilence
	if s.Problem != "" {
		name = commandSilenceOne
		if err := s.beginAtProblem(open, user.Rights); err != nil {
			return opsv1.Silence{}, err
		}
	}
	if !maySilence(user.Rights, &s.SilenceScope, filter(open, s.covers)) {
		return opsv1.Silence{}, refuseSilence(&s.SilenceScope)
	}
	if !allowsWhole(user.Rights, auth.Write, &s.SilenceScope) {
		s.Grants = writeGrants(user.Rights, s.Namespace)
	}
	if len(s.Grants) > maxGrants {
		return opsv1.Silence{}, command.Refusal(command.LimitExceeded, "", "", phrase.New("silence-too-many-grants",
			"you have more than %{limit}d separate permissions, which is too many to store with a silence; ask a user with write permission for the whole group",
			"一条静默规则最多保存创建者的 {limit} 项权限，请让对整个分组有写权限的用户来添加。", maxGrants))
	}
	if err := s.prepare(); err != nil {
		return opsv1.Silence{}, err
	}
	if s.Daily != "" {
		offset, err := offsetOf(s.Zone, now)
		if err != nil {
			return opsv1.Silence{}, err
		}
		s.Offset = offset
	}
	stored, err := d.propose(ctx, user, entry{Name: name, Silence: s})
	if err != nil {
		return opsv1.Silence{}, err
	}
	s.ID = stored.(*silence).ID // the state returns no other type
	shown, _ := describe(s, user, open, now)
	return shown, nil
}

// beginAtProblem completes the silence of one problem. All entries of an incident count as that problem.
func (s *silence) beginAtProblem(open []problem.Problem, rights *auth.Rights) error {
	named := filter(open, func(p *problem.Problem) bool { return s.covers(p) && mayRead(rights, p) })
	if len(named) == 0 {
		return auth.Refusal(auth.NotFound, phrase.New("silence-problem-not-found",
			"problem: %{id}.300q is not open; `rollcall problems --json` lists the IDs of the open problems", "问题“{id}”不存在，可能已经结束。", s.Problem))
	}
	s.Problem, s.Namespace, s.Severity = named[0].Key(), named[0].Namespace(), problem.Note
	for _, p := range filter(open, func(p *problem.Problem) bool { return selects(&s.SilenceScope, p) }) {
		if p.Severity.Rank() < s.Severity.Rank() {
			s.Severity = p.Severity
		}
	}
	return nil
}

// Silences returns the silences that have not ended, and that a user may see.
func (d *Desk) Silences(user User) opsv1.Silences {
	now := d.Now()
	open := d.Open()
	list := opsv1.Silences{Time: now.UnixMilli(), Silences: []opsv1.Silence{}}
	for _, s := range d.State.read().Silences {
		if shown, isVisible := describe(s, user, open, now); isVisible && !s.hasEnded(list.Time) {
			list.Silences = append(list.Silences, shown)
		}
	}
	return list
}

// describe returns a silence as a user sees it.
func describe(s *silence, user User, open []problem.Problem, now time.Time) (shown opsv1.Silence, isVisible bool) {
	covered := filter(open, s.covers)
	isOwn := s.By != "" && s.By == user.Cause.Actor
	shown = opsv1.Silence{
		ID: s.ID, SilenceScope: s.SilenceScope, Created: s.Created, Until: s.Until, Daily: s.Daily, Zone: s.Zone, By: s.By, Reason: s.Reason,
		Active: s.quietUntil(now).After(now), MayEnd: isOwn || maySilence(user.Rights, &s.SilenceScope, covered),
	}
	shown.Covers = len(problem.Incidents(slices.DeleteFunc(covered, func(p *problem.Problem) bool { return !mayRead(user.Rights, p) })))
	mayReadScope := allowsWhole(user.Rights, auth.Read, &s.SilenceScope) || allowsApplication(user.Rights, auth.Read, &s.SilenceScope)
	return shown, shown.MayEnd || shown.Covers > 0 || mayReadScope
}

// EndSilence ends a silence. Its author may do that, and whoever could have made it.
func (d *Desk) EndSilence(ctx context.Context, user User, id int64) error {
	if err := d.Log.Sync(ctx); err != nil {
		return err
	}
	visible := d.Silences(user).Silences
	i := slices.IndexFunc(visible, func(s opsv1.Silence) bool { return s.ID == id })
	switch {
	case i < 0:
		return ErrNoSilence
	case !visible[i].MayEnd:
		return auth.Refusal(auth.Forbidden, phrase.New("silence-end-forbidden", "to end a silence, you need write permission for everything that the silence covers",
			"结束静默需要对它覆盖的全部内容有写权限。"))
	}
	_, err := d.propose(ctx, user, entry{Name: commandEndSilence, ID: id})
	return err
}

// Target names the problem to resolve.
type Target struct {
	// Name is the ID or the incident of a problem, or the name of an application, a service or a
	// configuration in Namespace. Group may be empty. The subject of a local problem, such as tls.cert, names it at all members.
	Name, Namespace, Group string
}

func (t *Target) names(p *problem.Problem) bool {
	if t.Name == p.ID() || t.Name == p.Incident || p.Local && t.Name == path.Base(p.Subject) {
		return true
	}
	if p.Kind == opsv1.KindUpdateRefused { // the name of a service or a configuration does not mean the files that contain it
		return false
	}
	isNamed := t.Name == p.App() || t.Name == resourceOf(p).Name
	return isNamed && p.Namespace() == t.Namespace && cmp.Or(t.Group, p.Group()) == p.Group()
}

// Resolve says that the state of an application, a version or a certificate is intended, which ends its problems.
func (d *Desk) Resolve(ctx context.Context, user User, target Target, reason string) (resolved opsv1.Resolved, err error) {
	if err := cmp.Or(checkText("reason", reason), checkText("namespace", target.Namespace)); err != nil {
		return resolved, err
	}
	entries, err := d.entriesOf(user, target)
	if err != nil {
		return resolved, err
	}
	var resolutions []problem.Resolution
	for _, p := range entries {
		resolved.Problems = append(resolved.Problems, p.ID())
		r := problem.Resolution{Time: d.Now().UnixMilli(), By: user.Cause.Actor, Reason: reason}
		switch c := p.Config; {
		case p.Occurrence != "":
			r.SetServerProblem(p)
		case p.Service == nil:
			r.Config = c
			resolved.Versions = append(resolved.Versions, opsv1.ProblemConfig{
				ConfigKey: opsv1.ConfigKey{Namespace: c.Namespace, Group: c.Group, DataID: c.DataID}, Version: c.Version, Gray: c.Gray,
			})
		case slices.Contains(resolved.Applications, p.App()):
			continue
		default:
			r.Namespace = p.Namespace()
			r.Group = p.Group()
			r.Application = p.App()
			resolved.Applications = append(resolved.Applications, p.App())
		}
		resolutions = append(resolutions, r)
	}
	_, err = d.propose(ctx, user, entry{Name: commandResolve, Resolutions: resolutions})
	return resolved, err
}

// entriesOf returns all entries that a resolution would end, if the user may resolve them.
func (d *Desk) entriesOf(user User, target Target) ([]*problem.Problem, error) {
	if target.Name == "" {
		return nil, invalid("problem", phrase.New("problem-unnamed", "specify an application, a configuration or the ID of a problem",
			"请指定应用、配置或问题的 ID。"))
	}
	open := d.Open()
	named := filter(open, func(p *problem.Problem) bool { return target.names(p) && mayRead(user.Rights, p) })
	if len(named) == 0 {
		return nil, auth.Refusal(auth.NotFound, phrase.New("problem-not-found",
			"%{name}.128q has no open problem in the namespace %s; `rollcall problems` lists the open problems",
			"“{name}”没有未结束的问题。", target.Name, target.Namespace))
	}
	if ofServer := filter(open, func(p *problem.Problem) bool { return p.Occurrence != "" && slices.Contains(named, p) }); len(ofServer) > 0 {
		switch p := ofServer[0]; {
		case mayWrite(user.Rights, p):
		case p.Namespace() != "":
			return nil, auth.Refusal(auth.Forbidden, phrase.New("resolve-file-forbidden", "to resolve the problem of this file, you need write permission for %{name}q",
				"把该文件的问题标记为符合预期需要对“{name}”有写权限。", resourceOf(p).Name))
		default:
			return nil, auth.Refusal(auth.Forbidden, phrase.New("resolve-needs-admin", "only administrators may resolve a problem of the server",
				"只有管理员可以把服务端的问题标记为符合预期。"))
		}
		return ofServer, nil
	}
	incidents := problem.Incidents(slices.DeleteFunc(named, func(p *problem.Problem) bool { return !isResolvable(p) }))
	if len(incidents) == 0 {
		return nil, invalid("problem", phrase.New("problem-not-resolvable", "this problem ends only when its cause is fixed; silence it instead",
			"该问题只会随其原因消除而结束，请改用静默。"))
	}
	if len(incidents) > 1 {
		return nil, invalid("problem", phrase.New("problem-ambiguous",
			"%{name}.128q has %{n}d problems; specify the group or a problem ID, such as %{id}s",
			"“{name}”有 {n} 个问题，请指定分组或其中一个问题的 ID，例如 {id}。", target.Name, len(incidents), incidents[0].Lead().ID()))
	}
	entries := filter(open, func(p *problem.Problem) bool {
		return p.Incident == incidents[0].Lead().Incident && isResolvable(p)
	})
	if slices.ContainsFunc(entries, func(p *problem.Problem) bool { return !mayWrite(user.Rights, p) }) {
		return nil, auth.Refusal(auth.Forbidden, phrase.New("resolve-forbidden",
			"to resolve a problem, you need write permission for all affected services and for any suspected configuration",
			"标记为符合预期需要对该问题的所有服务以及可疑版本所属的配置有写权限。"))
	}
	return entries, nil
}

// isResolvable reports whether a problem is a judgement about an application or a version, not a fact
// about the server.
func isResolvable(p *problem.Problem) bool {
	return p.Incident != "" && p.Namespace() != "" && p.Kind != opsv1.KindExpiryDelayed
}

func (d *Desk) propose(ctx context.Context, user User, e entry) (any, error) {
	e.Time = d.Now().UnixMilli()
	e.Cause = user.Cause
	data, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	result, err := d.Log.Propose(ctx, data)
	if err != nil {
		return nil, err
	}
	d.Stored()
	return result, nil
}

func filter(problems []problem.Problem, keep func(*problem.Problem) bool) (kept []*problem.Problem) {
	for i := range problems {
		if keep(&problems[i]) {
			kept = append(kept, &problems[i])
		}
	}
	return kept
}
