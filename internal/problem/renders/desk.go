package renders

import (
	"cmp"
	"context"
	"encoding/json"
	"hash/fnv"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// maxText limits the texts that identify a command, and maxNames the names of a source together, in bytes.
	maxText  = 256
	maxNames = 2048
	// maxServices limits the services of one file. A connection cannot subscribe to more.
	maxServices = 100_000
)

// Log is the replicated log.
type Log interface {
	// Propose stores a command and waits until it is applied. It returns the result, or why the command cannot be stored.
	Propose(ctx context.Context, data []byte) (any, error)
	// Sync waits until this member has applied all acknowledged commands. It fails if it cannot confirm that.
	Sync(context.Context) error
	IsLeader() bool
}

// Config connects a [Desk] to the rest of the server.
type Config struct {
	State *State
	Log   Log
	// Members is nil on a standalone server.
	Members members.Cluster
	// Resolutions returns the resolutions of the last day.
	Resolutions func() []problem.Resolution
	// Version completes a configuration with the version that has a checksum, or else with its newest.
	Version func(c problem.Config, md5 string) problem.Config
	// Now returns the time of the cluster in milliseconds.
	Now    func() int64
	Logger *slog.Logger
}

// Desk takes the reports of the commands, and says which files are out of date.
type Desk struct {
	cfg Config

	mu    sync.Mutex
	heard map[uint64]time.Time // when each command last reported to this member, by the hash of its subject
}

// New returns a desk. Without [Desk.Run], it takes no command for lost.
func New(cfg Config) *Desk {
	d := &Desk{cfg: cfg, heard: map[uint64]time.Time{}}
	if cfg.Members != nil {
		cfg.Members.Handle(callHeard, func(context.Context, []byte) ([]byte, error) { return json.Marshal(d.recentlyHeard()) })
	}
	return d
}

// Sender is who has sent a report.
type Sender struct {
	User   string
	Rights *auth.Rights
	From   netip.Addr
}

func hash(parts ...string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(strings.Join(parts, "\x00")))
	return h.Sum64()
}

func hashOfService(s problem.Service) uint64 { return hash(s.Namespace, s.Group, s.Name) }

func check(report *opsv1.RenderReport) error {
	isOdd := func(text string) bool { return len(text) > maxText || strings.ContainsFunc(text, unicode.IsControl) }
	isUnknown := func(f *opsv1.RenderFault) bool {
		return f != nil && !slices.Contains([]string{opsv1.RenderRefused, opsv1.RenderUnreadable, opsv1.RenderEmpty}, f.Cause)
	}
	_, addressErr := netip.ParseAddr(report.Address)
	var field string
	switch {
	case report.File == "" || isOdd(report.File):
		field = "file"
	case isOdd(report.Host):
		field = "host"
	case addressErr != nil || isOdd(report.Address):
		field = "address"
	case report.Run == "" || isOdd(report.Run):
		field = "run"
	case report.Exit != "" && report.Exit != opsv1.RenderStopped && report.Exit != opsv1.RenderFailed:
		field = "exit"
	case len(report.Services) > maxServices:
		field = "services"
	case isUnknown(report.Stale), isUnknown(report.Held):
		field = "cause"
	default:
		return nil
	}
	return command.Refusal(command.InvalidArgument, field, "", phrase.New("render-report-invalid",
		"%{field}s: the value is missing, unknown or too long; send the report as `rollcall render` does",
		"{field} 的值缺失、未知或过长，请按 rollcall render 的格式发送报告。", field))
}

// Report records the state of a file. What the sender may not read is left out of it.
func (d *Desk) Report(ctx context.Context, from Sender, report *opsv1.RenderReport) error {
	if err := check(report); err != nil {
		return err
	}
	if err := d.cfg.Log.Sync(ctx); err != nil { // a member that the leader cannot ask must not take the report
		return err
	}
	r := &record{File: report.File, Host: report.Host, Address: report.Address, Peer: from.From.String(), Run: report.Run, User: from.User, Polls: report.Polls}
	old := d.findPredecessor(r, report.Exit, from.Rights)
	d.addSources(r, report, from.Rights)
	isUnread := r.Source == source{}
	switch {
	case old == nil && isUnread && len(report.Services)+len(report.Configs) > 0 && (report.Exit == "" || r.IsNamesake):
		return errForbidden()
	case old == nil && (isUnread || report.Exit == opsv1.RenderFailed):
		return nil // nobody depends on that file yet
	case old == nil:
		old = &record{}
	case report.Exit == opsv1.RenderFailed && old.hasVanished():
		return nil // a command that fails at each start has not returned
	case isUnread:
		r.Source, r.Services = old.Source, old.Services
	}
	d.addState(r, old, report, from.Rights)
	if old.Run == r.Run {
		r.Peer = old.Peer // a load balancer may have several
	}
	if !reflect.DeepEqual(r, old) {
		if err := d.propose(ctx, entry{Name: commandPut, Record: r}); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.heard[hash(r.subject())] = time.Now()
	return nil
}

// findPredecessor returns the record that r replaces, or nil, and sets r.IsNamesake. A sender can name any file and machine. So a
// command that may not take over the record of another user gets one of its own, and neither can hide the file of the other.
func (d *Desk) findPredecessor(r *record, exit string, rights *auth.Rights) *record {
	first := d.cfg.State.get(r.subject())
	r.IsNamesake = true
	own := d.cfg.State.get(r.subject())
	if own != nil && own.Exit != opsv1.RenderStopped || first != nil && !r.mayTakeOver(first, exit, rights) {
		return own
	}
	r.IsNamesake = false
	return first
}

// mayTakeOver reports whether r comes from the command of old, perhaps with new credentials. Only that command knows its run.
// After a restart, the address that the server has seen must tell that it is on the same machine.
func (r *record) mayTakeOver(old *record, exit string, rights *auth.Rights) bool {
	if r.User == old.User || r.Run == old.Run {
		return true
	}
	isOnMachine := r.Peer == old.Peer || r.Peer == r.Address
	return isOnMachine && r.User != auth.AnonymousUser && exit != opsv1.RenderStopped && old.Source.isReadableWith(rights)
}

func errForbidden() error {
	return auth.Refusal(auth.Forbidden, phrase.New("render-report-forbidden",
		"to report on a file, you need read permission for a service or a configuration in it", "报告文件的状态需要对其中的某个服务或配置有读权限。"))
}

func (s source) isReadableWith(rights *auth.Rights) bool {
	if c := s.Config; c.DataID != "" {
		return rights.Allow(auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: c.Namespace, Group: c.Group, Name: c.DataID})
	}
	return rights.Allow(auth.Read, auth.Resource{Namespace: s.Service.Namespace, Group: s.Service.Group, Name: s.Service.Name})
}

// sourceOf returns a service or a configuration, or the zero value if it is invalid or may not be read.
func sourceOf(service *opsv1.Service, config *opsv1.ConfigKey, rights *auth.Rights) (s source) {
	var names []string
	switch {
	case service != nil:
		s.Service = problem.Service{Namespace: service.Namespace, Group: service.Group, Name: service.Service}
		names = []string{service.Namespace, service.Group, service.Service}
	case config != nil:
		s.Config = problem.Config{Namespace: config.Namespace, Group: config.Group, DataID: config.DataID}
		names = []string{config.Namespace, config.Group, config.DataID}
	}
	all := strings.Join(names, "")
	if all == "" || slices.Contains(names, "") || len(all) > maxNames || strings.ContainsFunc(all, unicode.IsControl) || !s.isReadableWith(rights) {
		return source{}
	}
	return s
}

func (d *Desk) addSources(r *record, report *opsv1.RenderReport, rights *auth.Rights) {
	for i := range report.Services {
		if s := sourceOf(&report.Services[i], nil, rights); s != (source{}) {
			r.Source = cmp.Or(r.Source, s)
			r.Services = append(r.Services, hashOfService(s.Service))
		}
	}
	slices.Sort(r.Services)
	for i := range report.Configs {
		r.Source = cmp.Or(r.Source, sourceOf(nil, &report.Configs[i], rights))
	}
}

// addState sets the faults and the exit of a record that follows old.
func (d *Desk) addState(r, old *record, report *opsv1.RenderReport, rights *auth.Rights) {
	now := d.cfg.Now()
	before := *old
	switch {
	case old.Exit != "" && now-old.ExitAt >= watchTime, old.Exit == opsv1.RenderStopped && now-old.ExitAt >= problem.RefusalPatience.Milliseconds():
		before = record{}
	case old.hasVanished() && old.Stale.Cause == "":
		before.Stale = fault{Cause: opsv1.RenderUnreadable, Since: old.ExitAt}
	}
	if report.Exit != "" { // the faults say which problems end with it
		r.Exit, r.ExitAt, r.Stale, r.Held = report.Exit, now, before.Stale, before.Held
		return
	}
	// A fault counts once it has lasted. That of an earlier run goes on, so that a restart does not look like a recovery.
	next := func(before fault, told *opsv1.RenderFault) fault {
		if told == nil || before.Cause == "" && told.For < problem.RefusalPatience.Milliseconds() {
			return fault{}
		}
		f := fault{Cause: told.Cause, Since: cmp.Or(before.Since, now-min(told.For, now-1)), Source: sourceOf(told.Service, told.Config, rights)}
		if f.Source.Config.DataID != "" {
			f.Source.Config = d.cfg.Version(f.Source.Config, told.MD5)
		}
		return f
	}
	r.Stale, r.Held = next(before.Stale, report.Stale), next(before.Held, report.Held)
}

func (d *Desk) propose(ctx context.Context, e entry) error {
	e.Time = d.cfg.Now()
	data, err := json.Marshal(e)
	if err == nil {
		_, err = d.cfg.Log.Propose(ctx, data)
	}
	return err
}
