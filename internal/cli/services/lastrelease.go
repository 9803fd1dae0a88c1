package services

import (
	"fmt"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// A member of v1.4 answers with facts, but without objections. These functions add them, so that a restart has its guards
// during a rolling upgrade.

func addRestartObjections(state *opsv1.Restart, address string) {
	if len(state.Objections) > 0 {
		return
	}
	object := func(kind confirm.Kind, subject, text string) {
		state.Objections = append(state.Objections, opsv1.Objection{Kind: string(kind), Subject: subject, Text: text})
	}
	switch isHeld := state.Drained && len(selectNames(state.Instances, func(i opsv1.RestartInstance) bool { return !i.Drained })) == 0; {
	case isHeld:
	case state.Vacant:
		object(confirm.VacantAddress, address, "no instance is registered at "+address)
	case state.Stopped:
		object(confirm.StoppingProcess, address, address+" stopped and registered again during the wait, so it may receive calls")
	}
	for _, s := range state.LastOf {
		object(confirm.LastInstance, subjectOf(s), "no other instance of "+subjectOf(s)+" stayed available during the wait")
	}
}

func addProxyObjections(change *opsv1.AddressChange) {
	if len(change.Objections) > 0 {
		return
	}
	for _, r := range change.Refusals {
		text := fmt.Sprintf("`rollcall render` has refused the new list for %q at %s. Its log says why", r.File, r.Address)
		change.Objections = append(change.Objections, opsv1.Objection{Kind: string(confirm.StaleProxy), Subject: r.Address + ":" + r.File, Text: text})
	}
}
