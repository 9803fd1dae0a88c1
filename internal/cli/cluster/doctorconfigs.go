package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

const (
	// recentRefusal is the age up to which a refused read needs action. SDKs repeat their listens
	// at least every five minutes.
	recentRefusal = 10 * time.Minute
	// recentLoss is the age up to which a lost rollback needs action.
	recentLoss = 24 * time.Hour
	// maxNamed limits the clients and users that are named one by one.
	maxNamed = 5
)

// checkConfigs reports lost rollbacks, unencrypted secrets and refused reads. It also names the clients of the
// problem config-loop.
func (d *doctor) checkConfigs(ctx context.Context) []finding {
	var health opsv1.ConfigHealth
	err := d.Get(ctx, "/configs/health", nil, &health)
	if err != nil {
		return []finding{unknown("%v", err)}
	}
	return configFindings(&health, time.Now().Add(d.offset))
}

func configFindings(h *opsv1.ConfigHealth, now time.Time) (found []finding) {
	if lost := h.LostRollbacks; lost != nil && now.Sub(time.UnixMilli(lost.Time)) < recentLoss {
		found = append(found, action("Raise configs.history-size on all members. A backup may still have the deleted versions.",
			"configs.history-size is too small: %s can no longer be rolled back (configurations that have lost their previous version: %d)", lost.Last, lost.Count))
	}
	for i, key := range h.Unencrypted[:min(len(h.Unencrypted), maxNamed)] {
		more := ""
		if i == maxNamed-1 && h.UnencryptedTotal > maxNamed {
			more = fmt.Sprintf(" (other affected configurations: %d; `rollcall config list -n '*' cipher- --json` marks them)", h.UnencryptedTotal-maxNamed)
		}
		found = append(found, action("Only SDKs encrypt configurations. "+
			"Publish this configuration with an SDK that has an encryption plug-in, or remove cipher- from its name.",
			"%s is named cipher-* but has no encryptedDataKey, so it is probably stored in the clear%s", key, more))
	}
	for i, l := range h.Looping[:min(len(h.Looping), maxNamed)] {
		more := ""
		if i == maxNamed-1 && h.LoopingTotal > maxNamed {
			more = fmt.Sprintf(" (other affected listeners: %d; `rollcall config status -n '*'` lists them first)", h.LoopingTotal-maxNamed)
		}
		client := fmt.Sprintf("the client %q", l.Address)
		if l.App != "" {
			client += fmt.Sprintf(" of the application %q", l.App)
		}
		found = append(found, note("", "%s fetches %s again and again%s", client, l.ConfigKey, more))
	}
	found = append(found, refusalFindings(h.Refused, now)...)
	if len(found) == 0 && h.Configs > 0 {
		subject := fmt.Sprintf("%d configurations use", h.Configs)
		if h.Configs == 1 {
			subject = "1 configuration uses"
		}
		found = append(found, fine("%s %d%% of configs.max-total", subject, 100*h.Bytes/max(h.MaxBytes, 1)))
	}
	return found
}

// refusalFindings names the first of the recent refusals, and counts the others.
func refusalFindings(refused []opsv1.RefusedRead, now time.Time) (found []finding) {
	recent := slices.DeleteFunc(slices.Clone(refused), func(r opsv1.RefusedRead) bool { return now.Sub(time.UnixMilli(r.Time)) >= recentRefusal })
	for _, r := range recent[:min(len(recent), maxNamed)] {
		if r.SealedFor != (opsv1.ConfigKey{}) {
			found = append(found, sealedRefusalFinding(&r))
			continue
		}
		found = append(found, action(fmt.Sprintf("If the application needs this configuration, grant one of the user's roles read permission on %s:%s:config/%s.", r.Namespace, r.Group, r.DataID),
			"the user %q at %q may not read %s (attempts: %d)", r.User, r.Address, r.ConfigKey, r.Count))
	}
	if rest := len(recent) - maxNamed; rest > 0 {
		found = append(found, action("`rollcall history --kind access-refused` lists them.", "other refused reads: at least %d", rest))
	}
	return found
}

func sealedRefusalFinding(r *opsv1.RefusedRead) finding {
	advice := fmt.Sprintf("If the application needs this configuration, grant a role that only it has read permission on %s:%s:secret/%s.",
		r.Namespace, r.Group, r.DataID)
	switch {
	case r.User == opsv1.AnonymousUser:
		advice = "Give the application a login, because clients without one can never open sealed values."
	case r.SealedFor != r.ConfigKey:
		advice = fmt.Sprintf("One of its values was sealed for %s. Seal a value of its own in that place, with `rollcall config set-key --seal`.", r.SealedFor)
	}
	return action(advice, "the user %q at %q may not open the sealed values of %s (attempts: %d)", r.User, r.Address, r.ConfigKey, r.Count)
}
