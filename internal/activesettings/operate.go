package activesettings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// compared describes a setting with the value in force and another one.
func (s *State) compared(name string, inForce, own []string) opsv1.Setting {
	return opsv1.Setting{Name: name, InForce: s.local.Show(name, inForce), Own: s.local.Show(name, own), Differs: !sameItems(inForce, own)}
}

// changes returns the settings in which next differs from before. A setting that before lacks is
// compared with its default. In the result, InForce is the old value and Own the new one.
func (s *State) changes(before, next *record) (list []opsv1.Setting) {
	for _, name := range slices.Sorted(maps.Keys(next.Values)) {
		old, recorded := before.Values[name]
		if !recorded {
			old = s.local.Defaults[name]
		}
		if !sameItems(old, next.Values[name]) {
			list = append(list, s.compared(name, old, next.Values[name]))
		}
	}
	return list
}

// Differences returns the settings whose values on this member are not in force.
func (s *State) Differences() (list []opsv1.Setting) {
	r := s.record.Load()
	for _, name := range r.differing(s.local.Own) {
		list = append(list, s.compared(name, r.Values[name], s.local.Own[name]))
	}
	return list
}

// Differences is [State.Differences], and says for how long this member has had any.
func (k *Keeper) Differences() (list []opsv1.Setting, lasted time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.differsSince.IsZero() {
		lasted = time.Since(k.differsSince)
	}
	return k.differences(), lasted
}

func (k *Keeper) differences() []opsv1.Setting {
	return append(k.deps.State.Differences(), k.generationChanges(k.deps.Generation.Own)...)
}

// List returns all settings, with the values in force and those of this member.
func (k *Keeper) List() opsv1.Settings {
	s := k.deps.State
	list := opsv1.Settings{Recorded: s.IsRecorded() || k.deps.Others == nil}
	inForce := s.Values()
	list.Recipients = inForce[Recipients]
	if len(list.Recipients) == 0 {
		list.Recipients = s.local.Own[Recipients]
	}
	for _, name := range slices.Sorted(maps.Keys(s.local.Own)) {
		list.Settings = append(list.Settings, s.compared(name, inForce[name], s.local.Own[name]))
	}
	if g := k.deps.Generation; g.InForce != nil {
		list.Settings = append(list.Settings, k.comparedGeneration(g.Own))
		slices.SortFunc(list.Settings, func(a, b opsv1.Setting) int { return strings.Compare(a.Name, b.Name) })
	}
	return list
}

// Order says what [Keeper.Apply] does.
type Order struct {
	// Member is the ID of the member whose values come into force, or empty for this member.
	Member   string
	Accepted confirm.Accepted
	DryRun   bool
	// Only is [OnlySettings], [OnlyData] or empty.
	Only string
}

// The values of [Order].Only.
const (
	OnlySettings = "settings"
	OnlyData     = "data"
)

// Apply puts the values of a member into force, and returns what has changed, and the objections that it has found.
//
// It objects to the end of backups, of their encryption or of a target, and to other links between sites or another generation.
// An acceptance also covers backups or notifications that have ended earlier. If the objections about the data are accepted, it
// ends the [Doubts] instead. It never does both: if both are open, the order must choose one.
func (k *Keeper) Apply(ctx context.Context, order Order, cause command.Cause) (opsv1.Settings, []confirm.Objection, error) {
	applied := opsv1.Settings{Recorded: true, Settings: []opsv1.Setting{}}
	if order.Only != "" && order.Only != OnlySettings && order.Only != OnlyData {
		return applied, nil, command.Refuse(command.InvalidArgument, "only", order.Only, "only: %.64q is neither %s nor %s", order.Only, OnlySettings, OnlyData)
	}
	if err := k.deps.Log.Sync(ctx); err != nil {
		return applied, nil, command.Refusal(command.Unavailable, "", "",
			phrase.New("no-leader", "this member has no contact with a leader; try again or ask another member", "集群当前没有 Leader，请稍后重试。"))
	}
	before := k.deps.State.record.Load()
	voter, err := k.offerOfVoter(ctx, order.Member)
	if err != nil {
		return applied, nil, err
	}
	doubt, conflicts, keepData := k.doubts.Doubt(ctx)
	applied.Doubt = doubt
	next := before.with(voter.Values)
	changes := append(k.deps.State.changes(before, next), k.generationChanges(voter.Generation)...)
	pending := describePending(changes, before.Ended)
	meansEither := doubt != "" && order.Only == ""
	meansData := order.Only == OnlyData || meansEither && len(order.Accepted.Open(conflicts)) == 0
	found := conflicts
	if !meansData {
		found = k.objections(ctx, before, voter.Values, changes, meansEither)
		applied.Settings = append(applied.Settings, changes...)
	}
	switch {
	case meansEither && meansData && (pending != "" || order.Member != ""):
		return applied, found, fmt.Errorf("%w. With --only %s: %s. With --only %s: %s", ErrAmbiguous,
			OnlySettings, cmp.Or(pending, "no value changes"), OnlyData, strings.TrimSuffix(strings.ReplaceAll(doubt, "\n", " "), "."))
	case order.DryRun:
		return applied, found, nil
	}
	if err := confirm.Check(found, order.Accepted); err != nil {
		return applied, found, err
	}
	if meansData {
		if doubt != "" {
			applied.BackupID, err = keepData(ctx, cause)
		}
		return applied, found, err
	}
	isAcceptedEnd := func(name string, _ []string) bool { return order.Accepted.Covers(k.ending(name)) }
	maps.DeleteFunc(next.Ended, isAcceptedEnd)
	if isAcceptedEnd(Recipients, nil) {
		// Doubtful data may be from before the backups were encrypted, so only a listed change ends that.
		next.AllowPlain = len(next.Values[Recipients]) == 0 && (doubt == "" || len(before.Values[Recipients]) > 0)
	}
	return applied, found, k.put(ctx, next, voter, cause)
}

// put stores the next values, and the generation of the voter that has offered them.
func (k *Keeper) put(ctx context.Context, next *record, voter offer, cause command.Cause) error {
	if err := k.setGeneration(ctx, cause, voter.Generation); err != nil {
		return err
	}
	err := k.propose(ctx, next, cause)
	if errors.Is(err, errConflict) {
		return command.Refuse(command.Unavailable, "", "", "%v", err)
	}
	return err
}

// objections returns those to the changes of settings. What has ended earlier stops neither a harmless change nor a look at a doubt.
func (k *Keeper) objections(ctx context.Context, before *record, next Values, changes []opsv1.Setting, hasDoubt bool) (found []confirm.Objection) {
	for _, d := range changes {
		if needsConfirmation(d.Name, before.Values, next) {
			why := fmt.Sprintf("%s would be %s instead of %s", d.Name, d.Own, d.InForce)
			found = append(found, confirm.Objection{Kind: confirm.Setting, Subject: d.Name + "=" + d.Own, Why: phrase.Plain(why)})
		}
	}
	if len(found) == 0 && (len(changes) > 0 || hasDoubt) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(before.Ended)) {
		if len(next[name]) == 0 {
			found = append(found, k.ending(name))
		}
	}
	if len(before.Values[Recipients])+len(next[Recipients]) == 0 && !before.AllowPlain && k.doubts.AwaitsPlain(ctx) {
		plain := k.ending(Recipients)
		plain.Why = phrase.Plain("backups would no longer be encrypted, because " + Recipients + " is not set")
		found = append(found, plain)
	}
	return found
}

// ending returns the objection to doing without a setting.
func (k *Keeper) ending(name string) confirm.Objection {
	return confirm.Objection{Kind: confirm.Setting, Subject: name + "=" + k.deps.State.local.Show(name, nil), Why: phrase.Plain(name + " is no longer set")}
}

// needsConfirmation reports whether the change of a setting may be the result of a forgotten flag.
func needsConfirmation(name string, before, next Values) bool {
	switch name {
	case BackupTo:
		return len(next[name]) == 0
	case Recipients, Targets:
		return len(lacking(before[name], next[name])) > 0
	}
	return true
}

// ErrAmbiguous is wrapped by the error for an order that may mean the settings or the data.
var ErrAmbiguous = errors.New("nothing was changed, because the confirmation could mean either of two things")

// describePending says what a confirmation of the settings accepts, or returns "".
func describePending(changes []opsv1.Setting, ended Values) string {
	var parts []string
	for _, d := range changes {
		parts = append(parts, fmt.Sprintf("%s would be %s instead of %s", d.Name, d.Own, d.InForce))
	}
	if len(ended) > 0 {
		parts = append(parts, strings.Join(slices.Sorted(maps.Keys(ended)), " and ")+" is no longer set")
	}
	return strings.Join(parts, "; ")
}

// offerOfVoter returns the own values of a voter. It refuses other members, because the voters could
// agree on different values and would replace theirs in the next round.
func (k *Keeper) offerOfVoter(ctx context.Context, id string) (offer, error) {
	if id == "" {
		id = k.deps.ID
	}
	voters, _ := k.votersAmong(k.collectOffers(ctx))
	i := slices.IndexFunc(voters, func(o offer) bool { return o.id == id })
	if i < 0 {
		return offer{}, command.Refuse(command.InvalidArgument, "member", id, "member %.64q is not a reachable voting member; `rollcall members` lists the members", id)
	}
	return voters[i], nil
}
