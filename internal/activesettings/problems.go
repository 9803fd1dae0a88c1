package activesettings

import (
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// confirmCommand is the advice for problems that wait for an operator. It accepts nothing, so that the
// operator first sees all that it would change: the member that answers may lack further settings.
const confirmCommand = "rollcall settings apply"

// Problems is a [problem.Source].
func (k *Keeper) Problems() (list []problem.Problem) {
	if !k.deps.Leadership.IsLeader() {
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
			Cause: problem.Textf("Notifications are sent by the leader, but these targets are not configured there. Leadership could not be moved to a member that has all targets.",
				"Leader 没有这些通知目标，也没有配置了全部目标的节点可以接替。"),
			Advice:  problem.Textf("Give all members the same notify.targets.", "请为所有节点配置相同的 notify.targets。"),
			Command: "rollcall members",
		})
	}
	if found.endsEncryption && len(r.Values[Recipients]) > 0 {
		list = append(list, problem.Problem{
			Kind: opsv1.KindSettingsPending, Subject: Recipients, Severity: problem.Warning, Command: confirmCommand,
			Summary: problem.Textf("backup-recipient is no longer set, but backups stay encrypted.", "backup-recipient 已不再设置，但备份仍然加密。"),
			Advice:  problem.Textf("Set backup-recipient again, or confirm that encryption should be turned off.", "请重新设置它，或确认停止加密。"),
		})
	}
	if site := r.Values[Site]; found.forgetsSite && !sameItems(site, k.deps.State.local.Defaults[Site]) {
		list = append(list, problem.Problem{
			Kind: opsv1.KindSettingsPending, Subject: Site, Severity: problem.Warning, Command: confirmCommand,
			Summary: problem.Textf("--site is no longer set, but the site keeps the name %s.", "--site 已不再设置，但站点仍使用名称 %s。", k.deps.State.local.Show(Site, site)),
			Advice:  problem.Textf("Set --site again, or confirm the switch to the default name.", "请重新设置它，或确认使用默认名称。"),
		})
	}
	for _, name := range slices.Sorted(maps.Keys(r.Ended)) {
		summary := problem.Textf("Scheduled backups are now turned off.", "定时备份已停止。")
		if name == Targets {
			summary = problem.Textf("Notifications are now turned off.", "通知已停止。")
		}
		list = append(list, problem.Problem{
			Kind: opsv1.KindSettingsEnded, Subject: name, Severity: problem.Warning, Summary: summary, Command: confirmCommand,
			Cause: problem.Textf("%s was %s, and is no longer set.", "%s 原为 %s，现已不再设置。", name, k.deps.State.local.Show(name, r.Ended[name])),
			Advice: problem.Textf("If this is intended, for example on a cloned machine, confirm the change. Otherwise restart the server with that setting.",
				"如果这是有意的（例如在克隆机上），请确认；否则请带上该参数重启服务端。"),
		})
	}
	return list
}
