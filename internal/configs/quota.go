package configs

import (
	"cmp"
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// WriteMemory returns the memory that storing a number of changes with size bytes needs: the encoded
// command, its staged parts, the new versions, and the outcomes.
func WriteMemory(changes int, size int64) int64 {
	const changeBytes, copies = 2 << 10, 3
	return changeBytes*int64(changes) + copies*size
}

// reserve checks the limits of one write before anything is copied, and reserves its memory. It
// returns about the size of the encoded changes.
func reserve(ctx context.Context, changes []catalog.Change) (size int64, err error) {
	count := len(changes)
	for i := range changes {
		count += len(changes[i].Past)
	}
	if err := CheckChangeCount(count); err != nil {
		return 0, err
	}
	var contents, texts int64
	add := func(c *catalog.Change) {
		if contents+texts <= MaxWriteSize { // a clone can repeat one long text without end
			contents += int64(len(c.Content))
			texts += textSize(c)
		}
	}
	for i := range changes {
		add(&changes[i])
		for j := range changes[i].Past {
			add(&changes[i].Past[j])
		}
	}
	size = contents + texts
	if size > MaxWriteSize {
		return 0, errWriteTooLarge()
	}
	// Unlike contents, the other texts pass through a growing buffer of JSON.
	return size, budget.Reserve(ctx, WriteMemory(count, contents+2*texts))
}

func errWriteTooLarge() error {
	return command.Refuse(command.LimitExceeded, "", "",
		"the changes exceed the limit of %d bytes for one request, including names and attributes; split them", MaxWriteSize)
}

// textSize returns the size of the encoded texts of a change, without its content.
func textSize(c *catalog.Change) int64 {
	size := budget.JSONSize(c.Key.Namespace, c.Key.Group, c.Key.DataID, c.DataKey, c.GrayName, c.IfMD5)
	p := &c.Patch
	for _, text := range [...]*string{p.Type, p.App, p.Description, p.Tags, p.Use, p.Effect, p.Schema, p.ReleasedOff} {
		if text != nil {
			size += budget.JSONSize(*text)
		}
	}
	if r := c.Gray; r != nil {
		size += budget.JSONSize(r.Addresses, r.Tag, r.Label)
	}
	if o := c.Original; o != nil {
		size += budget.JSONSize(o.By, o.Message, string(o.MessageCode))
	}
	return size
}

// smallWrite is the size up to which a server that is full still updates configurations, in bytes.
const smallWrite = 64 << 10

// checkRoom asks whether the memory and the disk have room for a write of size bytes. Deletions,
// rollbacks and small updates need none, so that operators can get out of a full store.
func (s *Store) checkRoom(changes []catalog.Change, size int64) error {
	grows := func(c catalog.Change) bool {
		return c.Action == catalog.Publish && (size > smallWrite || s.catalog.Get(c.Key).Live(c.Gray.Name()) == nil)
	}
	if !slices.ContainsFunc(changes, grows) {
		return nil
	}
	if err := s.room.CheckMemory(); err != nil {
		return err
	}
	return s.room.CheckDisk(size, s.catalog.Usage().SnapshotBytes+size+catalog.SnapshotGrowth(changes))
}

// A namespace that uses at most 1/smallShare of a limit may grow until all namespaces together exceed
// the limit by 1/overdraftShare. So one team that fills the store does not stop the others.
const (
	smallShare     = 20
	overdraftShare = 10
)

// setLimits gives a write of size bytes the limits that all members check when they apply it. It
// also checks [catalog.Usage.Total]. The members compare only the size of the contents, so that a stored
// log keeps its outcomes. Concurrent writes may therefore exceed that limit a little.
func (s *Store) setLimits(w *catalog.Write, size int64) error {
	if s.opts.AnonymousUser != "" && w.Author.User == s.opts.AnonymousUser {
		return s.setAnonymousLimits(w, size)
	}
	w.Limits = catalog.Limits{Versions: s.cfg.HistoryVersions}
	limits := catalog.Limits{Configs: s.cfg.MaxCount, Bytes: s.cfg.MaxTotal, Versions: s.cfg.HistoryVersions}
	if s.surelyFits(w, size, limits) {
		w.Limits = limits
		return nil
	}
	before, after, planned := s.catalog.PlanUsage(w)
	if !planned { // the log decides, on a state that may be newer
		w.Limits = limits
		return nil
	}
	own := s.largestNamespace(w.Changes)
	limits = s.withOverdraft(limits, own.Usage, before, after)
	w.Limits = limits
	if after.Total() > limits.Bytes && after.Total() > before.Total() && !s.behind.Load() {
		return command.Refuse(command.LimitExceeded, "", "",
			"all configurations together would have %d bytes, and the limit is %d. The namespace %s uses %d bytes. Delete some configurations, or raise configs.max-total",
			after.Total(), s.cfg.MaxTotal, own.Namespace, own.Total())
	}
	return nil
}

// withOverdraft raises the limits of a write if its namespace, which uses own, stays small. before and after are the totals.
func (s *Store) withOverdraft(limits catalog.Limits, own, before, after catalog.Usage) catalog.Limits {
	if own.Total()+after.Total()-before.Total() <= s.cfg.MaxTotal/smallShare {
		limits.Bytes += s.cfg.MaxTotal / overdraftShare
	}
	if own.Configs+after.Configs-before.Configs <= s.cfg.MaxCount/smallShare {
		limits.Configs += s.cfg.MaxCount / overdraftShare
	}
	return limits
}

// surelyFits reports whether a write of size bytes stays within limits, without the cost of planning it.
func (s *Store) surelyFits(w *catalog.Write, size int64, limits catalog.Limits) bool {
	usage := s.catalog.Usage()
	// A change can also copy a stored content, or keep long attributes.
	const mostKept = 3 * 4 * maxLongText
	most := size + int64(len(w.Changes))*mostKept
	if slices.ContainsFunc(w.Changes, func(c catalog.Change) bool { return c.Action == catalog.Rollback || c.Action == catalog.Promote }) {
		most += s.cfg.MaxContent * int64(len(w.Changes))
	}
	return usage.Total()+most <= limits.Bytes && usage.Configs+len(w.Changes) <= limits.Configs
}

// setAnonymousLimits is [Store.setLimits] for a client without a login. Anybody can be that client, so it may fill only half
// of the store, and the overdraft of small namespaces. It starts no gray release, because one key could have any number
// of them, and so it stops none.
func (s *Store) setAnonymousLimits(w *catalog.Write, size int64) error {
	if slices.ContainsFunc(w.Changes, s.touchesGray) {
		return command.Refuse(command.InvalidArgument, "", "", "changing a gray release needs a login")
	}
	limits := s.anonymousLimits()
	if s.surelyFits(w, size, limits) {
		w.Limits = limits
		return nil
	}
	w.Limits = catalog.Limits{Versions: s.cfg.HistoryVersions}
	before, after, planned := s.catalog.PlanUsage(w)
	w.Limits = limits
	if !planned { // the log decides, on a state that may be newer
		return nil
	}
	w.Limits = s.withOverdraft(limits, s.largestNamespace(w.Changes).Usage, before, after)
	isTooMany := after.Configs > w.Limits.Configs && after.Configs > before.Configs
	isTooLarge := after.Total() > w.Limits.Bytes && after.Total() > before.Total()
	if isTooMany || isTooLarge {
		s.anonymousRefusal.Store(&before)
		return command.Refuse(command.LimitExceeded, "", "",
			"there would be %d configurations with %d bytes, and clients without a login may fill only half of configs.max-count and configs.max-total. "+
				"Give the client a login, delete some configurations, or raise these limits", after.Configs, after.Total())
	}
	return nil
}

func (s *Store) anonymousLimits() catalog.Limits {
	return catalog.Limits{Configs: max(s.cfg.MaxCount/2, 1), Bytes: max(s.cfg.MaxTotal/2, 1), Versions: s.cfg.HistoryVersions}
}

// AnonymousRefusal describes a limit that stops the publishes of clients without a login.
type AnonymousRefusal struct {
	// Setting is configs.max-count or configs.max-total.
	Setting string
	// Largest is the namespace that uses the most of it.
	Largest catalog.NamespaceUsage
}

// RefusesAnonymous reports whether this server has refused a client without a login because the store was full for such
// clients, and still is. A store with a fifth of their share free is not full: one write was too large.
func (s *Store) RefusesAnonymous() (refusal AnonymousRefusal, ok bool) {
	then := s.anonymousRefusal.Load()
	if then == nil {
		return refusal, false
	}
	now := s.catalog.Usage()
	limits := s.anonymousLimits()
	namespaces := func() []catalog.NamespaceUsage { return s.catalog.LargestNamespaces(now.Configs) }
	switch {
	case min(now.Configs, then.Configs) >= limits.Configs:
		if list := namespaces(); len(list) > 0 {
			refusal.Largest = slices.MaxFunc(list, func(a, b catalog.NamespaceUsage) int { return cmp.Compare(a.Configs, b.Configs) })
		}
		refusal.Setting = "configs.max-count"
	case now.Total() >= min(then.Total(), limits.Bytes) && then.Total() >= limits.Bytes-limits.Bytes/5:
		if list := namespaces(); len(list) > 0 {
			refusal.Largest = list[0]
		}
		refusal.Setting = "configs.max-total"
	default:
		s.anonymousRefusal.CompareAndSwap(then, nil)
		return refusal, false
	}
	return refusal, true
}

// touchesGray reports whether a change starts or ends a gray release. A deletion ends all releases of its key.
func (s *Store) touchesGray(change catalog.Change) bool {
	c := s.Peek(change.Key)
	return change.Gray != nil || change.GrayName != "" || change.Action == catalog.Delete && c != nil && len(c.Gray) > 0
}

// largestNamespace returns the namespace with the most bytes among the namespaces of changes. It also
// returns their highest number of configurations.
func (s *Store) largestNamespace(changes []catalog.Change) (largest catalog.NamespaceUsage) {
	configs := 0
	for i := range changes {
		namespace := changes[i].Key.Canonical().Namespace
		usage := s.catalog.NamespaceUsage(namespace)
		configs = max(configs, usage.Configs)
		if i == 0 || usage.Total() > largest.Total() {
			largest = catalog.NamespaceUsage{Namespace: namespace, Usage: usage}
		}
	}
	largest.Configs = configs
	return largest
}

// LargestNamespaces returns the n namespaces that use the most of configs.max-total.
func (s *Store) LargestNamespaces(n int) []catalog.NamespaceUsage {
	return s.catalog.LargestNamespaces(n)
}

// historyLimit returns the limit for [catalog.Usage.OldBytes] at which the history with its long
// names and attributes has configs.history-size.
func (s *State) historyLimit() int64 {
	usage := s.catalog.Usage()
	if usage.OldTextBytes == 0 {
		return s.cfg.HistorySize
	}
	counted := float64(usage.OldBytes) / float64(usage.OldBytes+usage.OldTextBytes)
	return max(int64(counted*float64(s.cfg.HistorySize)), 1)
}

// ReserveReport reserves the memory for [Store.Report] or [Store.ListenStatuses], and for an answer with
// their result.
func (s *Store) ReserveReport(ctx context.Context, q ListenQuery) error {
	const statusBytes = 2 << 10
	statuses := min(cmp.Or(q.Limit, MaxReported), MaxReported)
	if !s.log.IsClustered() {
		statuses = min(statuses, s.Stats().Listens)
	}
	return budget.Reserve(ctx, statusBytes*int64(statuses))
}

// EncodedContent returns the content of a version in a format, which all readers share; see
// [catalog.Version.Encoded]. Only the reader that has to call encode waits for the budget.
func EncodedContent(ctx context.Context, v *catalog.Version, format string, encode func(content string) []byte) ([]byte, error) {
	var err error
	encoded := v.Encoded(format, func() (b []byte) {
		cost := budget.Cost{Memory: budget.EncodeFactor * budget.JSONSize(v.Content), Input: int64(len(v.Content))}
		err = budget.Compute(ctx, cost, func() error {
			b = encode(v.Content)
			return nil
		})
		return b
	})
	return encoded, err
}

// SnapshotMemory returns the memory that writing a snapshot or backup of the configurations needs: a
// list of the keys, and a buffer for the largest version.
func (s *Store) SnapshotMemory() int64 {
	const pointerBytes = 8
	usage := s.catalog.Usage()
	escapes := usage.SnapshotBytes - usage.Total() - usage.OldBytes
	largest := min(usage.SnapshotBytes, s.cfg.MaxContent+min(escapes, 5*s.cfg.MaxContent))
	return pointerBytes*int64(usage.Configs+usage.OldVersions) + 2*largest
}

// CheckChangeCount returns an error with the code LimitExceeded if one request cannot have so many changes.
// A front-end calls it before it decodes them.
func CheckChangeCount(count int) error {
	if count > MaxChanges {
		return command.Refusal(command.LimitExceeded, "", "",
			phrase.New("too-many-changes", "there are %{n}d changes, and the limit for one request is %{limit}d; split them",
				"本次操作有 {n} 项变更，最多 {limit} 项，请拆分。", count, MaxChanges))
	}
	return nil
}
