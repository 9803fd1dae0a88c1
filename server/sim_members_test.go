package server

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

// watchMembers is the workload of an operator, who only looks after the servers.
func watchMembers(w *world, _ *rand.Rand) []invariant {
	return []invariant{
		{name: "no member stops by itself", always: w.replaceRefused},
		{name: "a new member votes only with the data", always: w.votersHaveData},
		{name: "all members become healthy voters", settled: w.allAreVoters},
		{name: "members have the same durable data", settled: w.exportsAgree},
	}
}

// replaceRefused starts a server with an empty directory if the cluster has refused its outdated
// one, as the error advises. No other server may stop.
func (w *world) replaceRefused() error {
	for _, s := range w.machines {
		run := s.process
		if run == nil || !run.ended.Load() {
			continue
		}
		if !s.outdated || run.err == nil || !strings.Contains(run.err.Error(), "empty") {
			return fmt.Errorf("machine %d: %w", s.number, run.err)
		}
		w.logf("machine %d is refused: %v", s.number, run.err)
		s.abandon()
		s.wipe()
		s.start()
	}
	return nil
}

func (w *world) allAreVoters() error {
	for _, s := range w.machines {
		run := s.run.Load()
		if run == nil {
			return fmt.Errorf("machine %d is not ready", s.number)
		}
		if !run.healthy.lasts(3 * time.Second) {
			return fmt.Errorf("machine %d says: %s", s.number, run.get("/readyz"))
		}
		members := run.components.log.Members()
		if len(members) != len(w.machines) || slices.ContainsFunc(members, func(m consensus.MemberStatus) bool { return m.Role == consensus.RoleObserver }) {
			return fmt.Errorf("machine %d knows these members: %s", s.number, run.get("/rollcall/v1/members"))
		}
		if n := run.components.replica.Pending(); n > 0 {
			return fmt.Errorf("machine %d has %d provisional changes", s.number, n)
		}
	}
	return nil
}

// exportsAgree compares the exports of all members, except for the revisions of services: members
// raise them for provisional changes.
func (w *world) exportsAgree() error {
	revisions := regexp.MustCompile(`"revision":\d+`)
	var first []string
	for n, run := range w.serving() {
		var export strings.Builder
		if err := run.components.log.Export(&export); err != nil {
			return err
		}
		lines := strings.Split(revisions.ReplaceAllString(export.String(), ""), "\n")
		if n == 0 {
			first = lines
		}
		for i := range min(len(first), len(lines)) { // both end with an empty line
			if lines[i] != first[i] {
				return fmt.Errorf("machine %d exports %q where another one has %q", run.machine.number, lines[i], first[i])
			}
		}
	}
	return nil
}
