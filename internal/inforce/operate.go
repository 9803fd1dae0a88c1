package inforce

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// This file has what operators see and do.

// compared describes a setting with the value in force and another one.
func (s *State) compared(name string, inForce, own []string) opsv1.Setting {
	return opsv1.Setting{Name: name, InForce: s.local.Show(name, inForce), Own: s.local.Show(name, own), Differs: !same(inForce, own)}
}

// changes returns the settings in which next differs from before, or else from the defaults.
func (s *State) changes(before, next *record) (list []opsv1.Setting) {
	for _, name := range slices.Sorted(maps.Keys(next.Values)) {
		old, recorded := before.Values[name]
		if !recorded {
			old = s.local.Defaults[name]
		}
		if !same(old, next.Values[name]) {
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
	return k.deps.State.Differences(), lasted
}

// List returns all settings, with the values in force and those of this member.
func (k *Keeper) List() opsv1.Settings {
	s := k.deps.State
	list := opsv1.Settings{Recorded: s.IsRecorded() || k.deps.Others == nil}
	inForce := s.Values()
	for _, name := range slices.Sorted(maps.Keys(s.local.Own)) {
		list.Settings = append(list.Settings, s.compared(name, inForce[name], s.local.Own[name]))
	}
	return list
}

// Apply puts the values of the member with an ID into force, or those of this member if id is empty. It
// returns what has changed. Unless confirmed is set, it refuses to end backups, their encryption or a
// target, and to change the links between sites. A confirmation also accepts what has ended before.
func (k *Keeper) Apply(ctx context.Context, id string, confirmed bool, cause command.Cause) (opsv1.Settings, error) {
	applied := opsv1.Settings{Recorded: true, Settings: []opsv1.Setting{}}
	if err := k.deps.Log.CheckCommand(commandRecord); err != nil {
		return applied, command.Refuse(command.InvalidArgument, "", "", "nothing is recorded yet: %v", err)
	}
	if err := k.deps.Log.Sync(ctx); err != nil {
		return applied, command.Refusal(command.Unavailable, "", "",
			phrase.New("no-leader", "this member has no contact with a leader; try again or ask another member"))
	}
	before := k.deps.State.record.Load()
	values, err := k.valuesOfVoter(ctx, id)
	if err != nil {
		return applied, err
	}
	next := before.with(values)
	applied.Settings = append(applied.Settings, k.deps.State.changes(before, next)...)
	isRisky := func(d opsv1.Setting) bool { return needsConfirmation(d.Name, before.Values, values) }
	switch {
	case confirmed:
		next.Ended = nil
		next.AllowPlain = len(next.Values[Recipients]) == 0
	case slices.ContainsFunc(applied.Settings, isRisky):
		return applied, unconfirmed(applied.Settings)
	case len(applied.Settings) == 0 && len(before.Ended) > 0:
		return applied, fmt.Errorf("%w: %s is no longer set", ErrUnconfirmed, strings.Join(slices.Sorted(maps.Keys(before.Ended)), " and "))
	}
	err = k.propose(ctx, next, cause)
	if errors.Is(err, errOvertaken) {
		err = command.Refuse(command.Unavailable, "", "", "%v", err)
	}
	return applied, err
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

// ErrUnconfirmed is wrapped by the error for a change that needs a confirmation.
var ErrUnconfirmed = errors.New("nothing was changed without a confirmation")

func unconfirmed(changes []opsv1.Setting) error {
	var parts []string
	for _, d := range changes {
		parts = append(parts, fmt.Sprintf("%s would be %s instead of %s", d.Name, d.Own, d.InForce))
	}
	return fmt.Errorf("%w: %s", ErrUnconfirmed, strings.Join(parts, "; "))
}

// valuesOfVoter returns the own values of a voter. The values of another member would not last, because
// all voters may have the same others.
func (k *Keeper) valuesOfVoter(ctx context.Context, id string) (Values, error) {
	if id == "" {
		id = k.deps.ID
	}
	voters, _ := k.votersAmong(k.ask(ctx))
	i := slices.IndexFunc(voters, func(o offer) bool { return o.id == id })
	if i < 0 {
		return nil, command.Refuse(command.InvalidArgument, "member", id, "member %.64q is not a voter that answers; `rollcall members` lists them", id)
	}
	return voters[i].Values, nil
}

// confirmCommand ends the problems that wait for an operator's decision. It has no --yes, so that it first
// shows all that it would change: the member that answers may lack further settings.
const confirmCommand = "rollcall settings apply"

// Problems is a [problem.Source].
func (k *Keeper) Problems() (list []problem.Problem) {
	if !k.deps.Log.IsLeader() {
		return nil
	}
	k.mu.Lock()
	found := k.found
	k.mu.Unlock()
	r := k.deps.State.record.Load()
	if missing := found.missingTargets; len(missing) > 0 {
		list = append(list, problem.Problem{
			Kind: opsv1.KindTargetMissing, Subject: Targets, Severity: problem.Critical,
			Summary: problem.Textf("No notifications are sent to %s.", "没有通知发送到 %s。", strings.Join(missing, ", ")),
			Cause:   problem.Textf("The leader lacks these targets, and no member that has all targets can take over.", "Leader 没有这些通知目标，也没有配置了全部目标的节点可以接替。"),
			Advice:  problem.Textf("Give all members the same notify.targets.", "请为所有节点配置相同的 notify.targets。"),
			Command: "rollcall members",
		})
	}
	if found.endsEncryption && len(r.Values[Recipients]) > 0 {
		list = append(list, problem.Problem{
			Kind: opsv1.KindSettingsPending, Subject: Recipients, Severity: problem.Warning, Command: confirmCommand,
			Summary: problem.Textf("backup-recipient is no longer set, but backups stay encrypted.", "backup-recipient 已不再设置，但备份仍然加密。"),
			Advice:  problem.Textf("Set it again, or confirm the end of the encryption.", "请重新设置它，或确认停止加密。"),
		})
	}
	if site := r.Values[Site]; found.forgetsSite && !same(site, k.deps.State.local.Defaults[Site]) {
		list = append(list, problem.Problem{
			Kind: opsv1.KindSettingsPending, Subject: Site, Severity: problem.Warning, Command: confirmCommand,
			Summary: problem.Textf("site is no longer set, but the site keeps the name %s.", "site 已不再设置，但站点仍使用名称 %s。", k.deps.State.local.Show(Site, site)),
			Advice:  problem.Textf("Set it again, or confirm the default name.", "请重新设置它，或确认使用默认名称。"),
		})
	}
	for _, name := range slices.Sorted(maps.Keys(r.Ended)) {
		summary := problem.Textf("Scheduled backups have ended.", "定时备份已停止。")
		if name == Targets {
			summary = problem.Textf("Notifications have ended.", "通知已停止。")
		}
		list = append(list, problem.Problem{
			Kind: opsv1.KindSettingsEnded, Subject: name, Severity: problem.Warning, Summary: summary, Command: confirmCommand,
			Cause:  problem.Textf("%s was %s, and is no longer set.", "%s 原为 %s，现已不再设置。", name, k.deps.State.local.Show(name, r.Ended[name])),
			Advice: problem.Textf("Set it again, or confirm that this is intended.", "请重新设置它，或确认这是有意的。"),
		})
	}
	return list
}
