package sites

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Domains are the states that a follower copies.
type Domains struct {
	Configs  *configs.State
	Accounts *auth.Directory
	Registry *registry.Store
	// ApplyInCluster applies a command to Registry and to the committed state behind it. It is nil on a standalone server.
	ApplyInCluster func(registry.Command) (registry.Result, error)
	// AccountsCopied is called after the accounts were replaced by those of the named site. It must not block.
	AccountsCopied func(primary string)
}

// State is the state machine of a site. Its section must be the first of a snapshot: a restore then
// clears the epoch before it replaces any data, so no follower gets restored data under the old epoch.
type State struct {
	// own has the settings of this member. Commands must depend neither on own nor on settings.
	own      Config
	settings func() Settings
	domains  Domains
	record   atomic.Pointer[record]

	// staysPrimary is true if this member has found that the sites of the setting follow are followers of
	// this one. restricting serializes [State.restrict].
	staysPrimary atomic.Bool
	restricting  sync.Mutex

	// handover is set while a snapshot is installed. It belongs to the goroutine that applies commands.
	handover *handover

	// recordChanged wakes the goroutines that wait for another record. dataChanged wakes the followers
	// that wait for data.
	recordChanged, dataChanged broadcast

	mu     sync.Mutex // guards the staged copy
	upload string
	parts  [][]byte
}

// NewState returns the state of a site that neither follows nor is followed. own has the settings of
// this member, and inForce returns the settings of its cluster. inForce must not block.
func NewState(own Config, inForce func() Settings, d Domains) *State {
	s := &State{own: own, settings: inForce, domains: d}
	s.record.Store(&record{})
	changed := func([]catalog.Event) { s.DataChanged() }
	d.Configs.Subscribe(configs.Subscriber{Changed: changed, Erased: changed, Reset: s.DataChanged})
	return s
}

// SettingsChanged must be called when other settings have come into force. It does not block.
func (s *State) SettingsChanged() {
	s.staysPrimary.Store(false)
	s.restrict()
	s.recordChanged.wake()
}

// PrimaryOf returns the name and the address of the site at which a configuration can be changed, if
// the configuration is a copy. config may be nil.
func (s *State) PrimaryOf(config *catalog.Config) (site, url string, copied bool) {
	r := s.record.Load()
	if r.Role != follower || config == nil || !config.Followed {
		return "", "", false
	}
	return cmp.Or(r.Primary, r.URL), r.URL, true
}

// Primary returns the name of the site that this one follows, or "". It does not block.
func (s *State) Primary() string {
	r := s.record.Load()
	if r.Role != follower {
		return ""
	}
	return r.Primary
}

// DataChanged wakes the followers that wait. Call it after a change of the accounts. It does not block.
func (s *State) DataChanged() { s.dataChanged.wake() }

// IsPromoted reports whether an operator has made this site a primary. It does not block.
func (s *State) IsPromoted() bool { return s.record.Load().Role == promoted }

// Emit implements [registry.Sink] for the changes of namespaces.
func (s *State) Emit(e *registry.Event) {
	if e.Kind == registry.NamespaceCreated || e.Kind == registry.NamespaceUpdated || e.Kind == registry.NamespaceRemoved {
		s.DataChanged()
	}
}

// errOvertaken refuses a change that rests on an earlier record.
var errOvertaken = errors.New("another request changed the site at the same time")

// Apply executes a committed command.
func (s *State) Apply(data []byte, _ uint64, _ int64) command.Result {
	cmd, payload, err := decode(data)
	if err != nil {
		return command.Result{Err: fmt.Errorf("decode a command for sites: %w", err), Unreadable: true}
	}
	switch cmd := cmd.(type) {
	case *part:
		err = s.stage(cmd, payload)
	case *change:
		err = s.change(cmd, payload, s.domains.Accounts.Follow)
	case *convertingChange:
		cmd.converts = true
		err = s.change((*change)(cmd), payload, s.domains.Accounts.Follow)
	case *legacyChange:
		err = s.change((*change)(cmd), payload, s.domains.Accounts.FollowLegacy)
	}
	return command.Result{Err: err}
}

func (s *State) stage(p *part, payload []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Index == 0 {
		s.upload = p.Upload
		s.parts = nil
	}
	if p.Upload != s.upload || p.Index != len(s.parts) {
		return errOvertaken
	}
	s.parts = append(s.parts, bytes.Clone(payload))
	return nil
}

// takeParts ends the upload, and returns its parts if they belong to c.
func (s *State) takeParts(c *change) (parts []io.Reader, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	upload := s.upload
	staged := s.parts
	s.upload = ""
	s.parts = nil
	if c.Parts == 0 {
		return nil, nil
	}
	if c.Upload != upload || c.Parts != len(staged) {
		return nil, errOvertaken
	}
	for _, data := range staged {
		parts = append(parts, bytes.NewReader(data))
	}
	return parts, nil
}

func (s *State) change(c *change, payload []byte, followAccounts func(*auth.Shared, string)) error {
	parts, err := s.takeParts(c)
	if err != nil {
		return err
	}
	before := s.record.Load()
	if c.IfStamp != before.Stamp {
		return errOvertaken
	}
	more, keys, err := readBundle(append(parts, bytes.NewReader(payload)))
	if err != nil {
		return fmt.Errorf("decode a copy: %w", err)
	}
	if err := s.domains.Configs.Keyring().Add(more.SealingKeys); err != nil { // before the contents that need them
		return err
	}
	// Of the rest, only the configurations can be refused, so they come first.
	if len(keys) > 0 {
		cp := &catalog.Copy{At: c.At, Primary: c.Next.Primary, Limits: c.Limits, Keys: keys, SetBack: c.SetBack, Converts: c.converts}
		if err := s.domains.Configs.ApplyCopy(cp); err != nil {
			return err
		}
	}
	if more.Namespaces != nil {
		s.applyNamespaces(c, before.Namespaces, *more.Namespaces)
	}
	if more.Accounts != nil {
		followAccounts(more.Accounts, c.Next.Admin)
		s.domains.AccountsCopied(c.Next.Primary)
	}
	if c.KeepOwn {
		s.domains.Configs.KeepOwn()
	}
	s.install(c.Next)
	return nil
}

// applyNamespaces stores the namespaces of the primary, and removes those that it no longer has.
func (s *State) applyNamespaces(c *change, followed []string, wanted []registry.Namespace) {
	store := s.domains.Registry
	apply := s.domains.ApplyInCluster
	if apply == nil {
		apply = store.Apply
	}
	meta := registry.Meta{
		At: command.Instant{Wall: c.At},
		Cause: command.Cause{Kind: command.CauseRequest, API: "site", Op: "copy"}.Because(
			phrase.New("from-primary", "from the primary site %{site}s", "来自主站点 {site}", c.Next.Primary)),
	}
	for _, d := range compareNamespaces(store, followed, wanted) {
		var cmd registry.Command
		switch {
		case !d.before:
			cmd = &registry.CreateNamespace{Meta: meta, Namespace: d.Namespace}
		case d.after:
			cmd = &registry.UpdateNamespace{Meta: meta, Namespace: d.Namespace}
		default:
			cmd = &registry.DeleteNamespace{Meta: meta, ID: d.ID}
			s.domains.Configs.EndCopiedBases(d.ID)
		}
		_, _ = apply(cmd) // the comparison has checked whether the namespace exists
	}
}

// namespaceChange is a namespace that a copy changes. before and after say whether it exists.
type namespaceChange struct {
	registry.Namespace
	before, after bool
}

// compareNamespaces returns the changes that give store the wanted namespaces. followed has the IDs of
// the namespaces that came from the primary earlier.
func compareNamespaces(store *registry.Store, followed []string, wanted []registry.Namespace) (changes []namespaceChange) {
	stays := make(map[string]bool, len(wanted))
	for _, n := range wanted {
		stays[n.ID] = true
		if old, exists := store.NamespaceByID(n.ID); digest(old) != digest(n) {
			changes = append(changes, namespaceChange{Namespace: n, before: exists, after: true})
		}
	}
	for _, id := range followed {
		if old, exists := store.NamespaceByID(id); exists && !stays[id] {
			changes = append(changes, namespaceChange{Namespace: old, before: true})
		}
	}
	return changes
}

// install stores a record, and tells the other domains what is read-only.
func (s *State) install(r *record) {
	s.record.Store(r)
	s.domains.Configs.SetPrimary(r.primaryText())
	var accounts auth.Following
	if r.Admin != "" {
		accounts = auth.Following{Primary: r.primaryText(), Admin: r.Admin}
	}
	s.domains.Accounts.SetFollowing(accounts)
	if r.Role != original || !r.wasPrimary() {
		s.staysPrimary.Store(false)
	}
	s.restrict()
	s.recordChanged.wake()
	s.dataChanged.wake()
}

// snapshotHead is the first line of a snapshot. Each staged part follows as a line of base64.
type snapshotHead struct {
	Record *record `json:"record"`
	Upload string  `json:"upload,omitempty"`
	Parts  int     `json:"parts,omitempty"`
	// Site is set in a backup. It names the site that has made it.
	Site string `json:"site,omitempty"`
	// Handover may be set in the snapshot that a backup becomes.
	Handover *handover `json:"handover,omitempty"`
}

// Snapshot captures the state. It returns nil if the site has never followed or been followed.
func (s *State) Snapshot() func(io.Writer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return snapshotHead{Record: s.record.Load(), Upload: s.upload}.writer(slices.Clone(s.parts))
}

// Backup is like Snapshot, without the epoch, the position and a staged copy.
func (s *State) Backup() func(io.Writer) error {
	r := s.record.Load()
	if r.Stamp == "" {
		return nil
	}
	return snapshotHead{Record: r.forBackup(), Site: s.settings().Name}.writer(nil)
}

// Comparable is like Snapshot, without a staged copy. Members compare its hash.
func (s *State) Comparable() func(io.Writer) error {
	return snapshotHead{Record: s.record.Load()}.writer(nil)
}

// writer returns a function that writes h and the staged parts, or nil if there is nothing to store.
func (h snapshotHead) writer(parts [][]byte) func(io.Writer) error {
	if h.Record.Stamp == "" && len(parts) == 0 {
		return nil
	}
	h.Parts = len(parts)
	return func(w io.Writer) error {
		encoder := json.NewEncoder(w)
		if err := encoder.Encode(h); err != nil {
			return err
		}
		for _, data := range parts {
			if err := encoder.Encode(data); err != nil {
				return err
			}
		}
		return nil
	}
}

func readSnapshot(r io.Reader) (head snapshotHead, parts [][]byte, err error) {
	decoder := json.NewDecoder(r)
	if err := decoder.Decode(&head); err != nil {
		return head, nil, fmt.Errorf("read the state of the site: %w", err)
	}
	if head.Record == nil {
		return head, nil, errors.New("read the state of the site: the record is missing")
	}
	for range head.Parts {
		var data []byte
		if err := decoder.Decode(&data); err != nil {
			return head, nil, fmt.Errorf("read a staged copy: %w", err)
		}
		parts = append(parts, data)
	}
	return head, parts, nil
}

// Restore reads a snapshot or backup. The returned function installs it; see [State.FinishRestore].
func (s *State) Restore(r io.Reader) (install func(), err error) {
	head, parts, err := readSnapshot(r)
	if err != nil {
		return nil, err
	}
	return func() {
		s.mu.Lock()
		s.upload = head.Upload
		s.parts = parts
		s.mu.Unlock()
		s.handover = head.Handover
		s.install(head.Record)
	}, nil
}

// broadcast wakes any number of waiting goroutines. While none waits, waking costs one atomic load.
type broadcast struct{ waiting atomic.Pointer[chan struct{}] }

// next returns a channel that the next call of wake closes. Call it before reading the state.
func (b *broadcast) next() <-chan struct{} {
	for {
		if c := b.waiting.Load(); c != nil {
			return *c
		}
		b.waiting.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

func (b *broadcast) wake() {
	if b.waiting.Load() == nil {
		return
	}
	if c := b.waiting.Swap(nil); c != nil {
		close(*c)
	}
}
