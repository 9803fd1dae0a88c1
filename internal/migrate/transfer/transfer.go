// Package transfer imports what another server stores into Rollcall, and verifies that nothing is
// missing. Both are the same comparison: an import mends each difference that it finds, so it can
// be interrupted and repeated.
package transfer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// Mode says what [Run] does.
type Mode int

const (
	// Import changes the target.
	Import Mode = iota
	// DryRun reports what Import would do.
	DryRun
	// Verify also reports what an import does not take: ephemeral instances and clients.
	Verify
)

// The parts that [Options.Skip] can name.
const (
	Services = "services"
	Configs  = "configs"
	Accounts = "accounts"
	Switches = "switches"
)

// The parts that [Options.OverwriteOnly] can name besides Services, Configs, Accounts and Switches.
const (
	Namespaces = "namespaces"
	Passwords  = "passwords"
)

// Options say what is compared and changed.
type Options struct {
	Mode Mode
	// Namespaces limits the services and configurations; nil means all.
	Namespaces []string
	Skip       []string
	// History also imports the old versions of configurations.
	History bool
	// Overwrite replaces configurations, instances and settings that were edited or deleted in the target.
	Overwrite bool
	// OverwriteOnly is like Overwrite for the named parts. Only if it names them are passwords replaced, and
	// deleted accounts created again.
	OverwriteOnly []string
	// Accept has patterns for "KIND NAME", in which * stands for any text. Matching items become notes.
	Accept []string
	// SourceUser is logged in at the source. TrySourceLogin reports whether the target accepts this
	// user with the same password. It may be nil.
	SourceUser     string
	TrySourceLogin func(context.Context) (accepted bool, err error)
	// Nodes are the single nodes of the source, each of which lists only its own gRPC connections.
	// Without them, the source is asked once.
	Nodes []*admin.Server
	// OwnApps are the application names of the mirror and of the commands, which do not count as clients.
	OwnApps []string
	// Progress is called after each service and configuration, by one goroutine at a time. It may
	// be nil.
	Progress func(what string, done, total int)
}

// The kinds of objects.
const (
	KindNamespace  = "namespace"
	KindService    = "service"
	KindCluster    = "cluster"
	KindInstance   = "instance"
	KindConfig     = "configuration"
	KindUser       = "user"
	KindRole       = "role"
	KindPermission = "permission"
	KindSwitch     = "switch"
	// KindGray is for the gray releases of a configuration, and KindAI for entries of the AI registry.
	KindGray = "gray"
	KindAI   = "ai"
	// KindMCP only counts in [Report.Compared]. The items of MCP servers have KindAI.
	KindMCP = "MCP server"
)

// missing is the detail of an object that the target does not have.
const missing = "missing"

// Item is an object that differs.
type Item struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail"`
}

// Missing reports whether the target does not have the object at all.
func (i Item) Missing() bool { return i.Detail == missing }

// Report is the result of [Run].
type Report struct {
	// Changes are the differences that an import has mended, or would mend.
	Changes []Item `json:"changes"`
	// LeftOut is what an import cannot take or read, with the reason. For Verify it also has the
	// differences that need a decision, such as rights that only the target grants.
	LeftOut []Item `json:"leftOut"`
	// Unknown are the questions that got no reliable answer.
	Unknown []Item `json:"unknown,omitempty"`
	// Extra are configurations and persistent instances that only the target has, and that no import
	// is known to have created. Only Verify looks for them.
	Extra []Item `json:"extra,omitempty"`
	// Notes are worth knowing, but are no failure.
	Notes []Item `json:"notes,omitempty"`
	// PasswordsUnchecked is true if a server does not show what is needed to compare passwords.
	PasswordsUnchecked bool `json:"passwordsUnchecked,omitempty"`
	// Clients still use the source. Only Verify looks for them.
	Clients []Client `json:"clients,omitempty"`
	// Compared counts the objects of the source by kind.
	Compared map[string]int `json:"compared"`
}

// workers is the number of services or configurations that are read at once.
const workers = 12

// serviceWorkers is the number of services that are imported at once. Each takes several writes in
// sequence, and concurrent writes share a sync of the disk.
const serviceWorkers = 48

// run is one import or verification.
type run struct {
	Options
	from, to *admin.Server

	mu      sync.Mutex
	report  Report
	clients map[string]*Client

	newPasswords []admin.User // whose hashes replace those in the target

	findDeletions sync.Once // sets deleted
	deleted       *admin.Deletions
}

// Run compares two servers. It continues after a refused entry, and ends with an error if a
// server is unavailable. The report is valid in both cases.
func Run(ctx context.Context, from, to *admin.Server, options Options) (Report, error) {
	r := &run{Options: options, from: from, to: to, clients: make(map[string]*Client)}
	r.report = Report{Changes: []Item{}, LeftOut: []Item{}, Compared: make(map[string]int)}
	from.OpenSealed()
	to.OpenSealed()
	err := r.all(ctx)
	r.report.LeftOut = r.withoutAccepted(r.report.LeftOut)
	r.report.Unknown = r.withoutAccepted(r.report.Unknown)
	if r.Mode == Verify {
		r.report.Changes = r.withoutAccepted(r.report.Changes)
	}
	for _, items := range [][]Item{r.report.Changes, r.report.LeftOut, r.report.Unknown, r.report.Extra, r.report.Notes} {
		slices.SortStableFunc(items, func(a, b Item) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	}
	r.report.Clients = r.sortedClients()
	return r.report, err
}

func (r *run) all(ctx context.Context) error {
	if _, err := r.from.IsRollcall(ctx); err != nil {
		return err
	}
	if ok, err := r.to.IsRollcall(ctx); err != nil || !ok {
		return cmp.Or(err, fmt.Errorf("%s is not Rollcall; the target of an import must be a Rollcall server", r.to.Name))
	}
	namespaces, err := r.namespaces(ctx)
	if err != nil {
		return err
	}
	for _, part := range []struct {
		name, kind string
		run        func(context.Context, []string) error
	}{
		{Accounts, KindUser, r.accounts}, {Switches, KindSwitch, r.switches}, {Configs, KindConfig, r.configs}, {Services, KindService, r.services},
	} {
		if slices.Contains(r.Skip, part.name) {
			continue
		}
		if err := part.run(ctx, namespaces); admin.Refused(err) {
			r.leaveOut(part.kind, "*", err.Error())
		} else if err != nil {
			return err
		}
	}
	if err := r.aiRegistry(ctx, namespaces); err != nil {
		return err
	}
	if r.Mode == Verify {
		return r.connections(ctx)
	}
	return r.replacePasswords(ctx)
}

// withoutAccepted moves the items that [Options.Accept] names to the notes, and returns the others.
func (r *run) withoutAccepted(items []Item) []Item {
	for _, text := range r.Accept {
		accepted := newPattern(text, admin.PermissionSyntax{})
		items = slices.DeleteFunc(items, func(item Item) bool {
			if !accepted.allows(item.Kind+" "+item.Name) && !accepted.allows(item.Kind+" "+aiKindOf(item)) {
				return false
			}
			r.note(item.Kind, item.Name, "accepted: "+item.Detail)
			return true
		})
	}
	return items
}

// overwrites reports whether an import replaces what was edited in a part of the target.
func (r *run) overwrites(part string) bool {
	return r.Overwrite || slices.Contains(r.OverwriteOnly, part)
}

// mend records a difference. An import first calls fix, and records a refusal instead.
func (r *run) mend(item Item, fix func() error) error {
	if r.Mode == Import {
		if err := fix(); err != nil {
			return r.tolerate(item.Kind, item.Name, err)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Changes = append(r.report.Changes, item)
	return nil
}

// tolerate records a refusal. It returns other errors, which end the run.
func (r *run) tolerate(kind, name string, err error) error {
	switch {
	case err == nil:
	case admin.Refused(err):
		r.leaveOut(kind, name, err.Error())
	default:
		return fmt.Errorf("%s %s: %w", kind, name, err)
	}
	return nil
}

// add appends an item to a list of the report.
func (r *run) add(list *[]Item, item Item) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*list = append(*list, item)
}

func (r *run) leaveOut(kind, name, reason string) { r.add(&r.report.LeftOut, Item{kind, name, reason}) }

func (r *run) note(kind, name, text string) { r.add(&r.report.Notes, Item{kind, name, text}) }

func (r *run) unknown(kind, name, reason string) {
	r.add(&r.report.Unknown, Item{kind, name, "unknown: " + reason})
}

func (r *run) extra(kind, name string) {
	r.add(&r.report.Extra, Item{kind, name, "only in Rollcall (harmless)"})
}

// needsDecision records a difference that is normal during a move, but must be settled before its
// end. It is a note for an import, and a failure for a verification.
func (r *run) needsDecision(kind, name, text string) {
	if r.Mode == Verify {
		r.leaveOut(kind, name, text)
	} else {
		r.note(kind, name, text)
	}
}

func (r *run) count(kind string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Compared[kind] += n
}

// each calls f for all items, limit at a time, and reports the progress.
func each[T any](ctx context.Context, r *run, what string, limit int, items []T, f func(context.Context, T) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(limit)
	done := 0
	for _, item := range items {
		if running.Err() != nil {
			break
		}
		group.Go(func() error {
			err := f(running, item)
			r.mu.Lock()
			defer r.mu.Unlock()
			done++
			if r.Progress != nil && err == nil {
				r.Progress(what, done, len(items))
			}
			return err
		})
	}
	return cmp.Or(group.Wait(), context.Cause(ctx))
}

// namespaces compares the namespaces, and returns their IDs.
func (r *run) namespaces(ctx context.Context) (ids []string, err error) {
	theirs, err := r.from.Namespaces(ctx)
	if err != nil {
		return nil, err
	}
	ours, err := r.to.Namespaces(ctx)
	if err != nil {
		return nil, err
	}
	ids = slices.Clone(r.Namespaces)
	for _, n := range theirs {
		if r.Namespaces == nil {
			ids = append(ids, n.ID)
		}
		if !n.Listed || n.ID == admin.Public || !slices.Contains(ids, n.ID) {
			continue
		}
		r.count(KindNamespace, 1)
		n.Name = cmp.Or(n.Name, n.ID)
		if slices.Contains(ours, n) {
			continue
		}
		item := Item{KindNamespace, n.ID, missing}
		at := slices.IndexFunc(ours, func(o admin.Namespace) bool { return o.ID == n.ID && o.Listed })
		exists := at >= 0
		if exists {
			item.Detail = "differs in name or description"
		} else if ok, err := r.checkNewNamespace(ctx, n.ID); err != nil {
			return nil, err
		} else if !ok {
			ids = slices.DeleteFunc(ids, func(id string) bool { return id == n.ID })
			continue
		}
		customized := exists && ours[at] != admin.Namespace{ID: n.ID, Name: n.ID, Listed: true}
		if err := r.mendSettings(Namespaces, item, customized, func() error { return r.to.PutNamespace(ctx, n, exists) }); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

// checkNewNamespace reports whether an import may create a namespace and fill it. Its error ends the import before the
// permissions for a deleted namespace can read what it would copy.
func (r *run) checkNewNamespace(ctx context.Context, id string) (ok bool, err error) {
	if r.Mode == Verify {
		return true, nil
	}
	if !r.overwrites(Namespaces) {
		switch isDeleted, err := r.deletions().HasNamespace(ctx, id); {
		case err != nil:
			return false, err
		case isDeleted:
			r.leaveOut(KindNamespace, id, r.whyDeleted(Namespaces)+", and imports its services and configurations")
			return false, nil
		}
	}
	inherits, err := r.to.WouldInherit(ctx, id)
	if !inherits {
		return err == nil, err
	}
	return false, fmt.Errorf("the namespace %s was deleted in %s, and its permissions would apply again, or its old contents be shown. "+
		"First run `%s`, or list the other namespaces in --namespaces",
		id, r.to.Name, cmdline.Format("namespaces add", nil, id))
}

func (r *run) switches(ctx context.Context, _ []string) error {
	theirs, err := r.from.Switches(ctx)
	if err != nil {
		return err
	}
	ours, err := r.to.Switches(ctx)
	if err != nil {
		return err
	}
	r.count(KindSwitch, len(theirs))
	for name, value := range theirs {
		if ours[name] != value {
			item := Item{KindSwitch, name, fmt.Sprintf("%s instead of %s", ours[name], value)}
			if err := r.mendSettings(Switches, item, ours[name] != admin.DefaultSwitches()[name], func() error { return r.to.SetSwitch(ctx, name, value) }); err != nil {
				return err
			}
		}
	}
	return nil
}
