package rollouts

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// This file decides which clients a step selects. Each site does that for its own clients.

// candidates returns the listeners that have the content of the rollout or can get it.
func candidates(status *opsv1.ConfigStatus) []opsv1.ConfigListener {
	return slices.DeleteFunc(slices.Clone(status.Listeners), func(l opsv1.ConfigListener) bool { return !isCandidate(l) })
}

func isCandidate(l opsv1.ConfigListener) bool {
	if isSelected(l) {
		l.Gray = ""
	}
	return canTest(l)
}

func isSelected(l opsv1.ConfigListener) bool { return l.Gray == Release }

// canTest reports whether a new rollout can give its content to a listener that would use it.
func canTest(l opsv1.ConfigListener) bool {
	return l.Protocol == "grpc" && l.Gray == "" && l.App != opsv1.CommandApp && !isInNetwork(l)
}

// testersOf returns the listeners from which a step takes its percentage.
func testersOf(status *opsv1.ConfigStatus) []opsv1.ConfigListener {
	return withoutBystanders(candidates(status))
}

func addressesOf(listeners []opsv1.ConfigListener) (addresses []string) {
	for i := range listeners {
		addresses = append(addresses, listeners[i].Address)
	}
	return addresses
}

// addedStep returns the percentage of the step that is added after another.
func addedStep(percent int) int { return min(percent+10, 100) }

// isAdded reports whether a step comes after the planned ones. Only such a step selects a client of each application, so
// that the planned percentages keep their meaning: 10% of 200 small applications would be all of them.
func isAdded(percent int, planned []int) bool {
	return len(planned) > 0 && percent > planned[len(planned)-1]
}

// selection is the next step of one configuration at one site.
type selection struct {
	key     catalog.Key
	testers []opsv1.ConfigListener
	// rule has the percentage and the ranking. [fit] completes it.
	rule catalog.Rule
	// last is the rule of the step before, with the same ranking, or nil. mayRepeat is set if it can stay as it is.
	last      *catalog.Rule
	mayRepeat bool
	// apps has the applications of which the step must select a client.
	apps map[string]bool
}

// fit completes the rules of steps that are stored together. Configurations that share a client get the same rule, so that
// each client has all their new contents or none.
func fit(steps []*selection) {
	for _, linked := range linkByClients(steps) {
		rule := commonRule(linked)
		for _, s := range linked {
			s.rule = rule
		}
	}
}

// linkByClients groups the steps with the same percentage and ranking that share an address, also through other steps.
func linkByClients(steps []*selection) (groups [][]*selection) {
	type place struct {
		rule    catalog.Rule
		address string
	}
	at := map[place][]*selection{}
	for _, s := range steps {
		for i := range s.testers {
			p := place{s.rule, s.testers[i].Address}
			at[p] = append(at[p], s)
		}
	}
	isTaken := map[*selection]bool{}
	for _, first := range steps {
		if isTaken[first] {
			continue
		}
		isTaken[first] = true
		group := []*selection{first}
		for n := 0; n < len(group) && first.rule.RankBy != ""; n++ { // without one, each ranks by its own key
			for _, address := range addressesOf(group[n].testers) {
				for _, s := range at[place{first.rule, address}] {
					if !isTaken[s] {
						isTaken[s], group = true, append(group, s)
					}
				}
				delete(at, place{first.rule, address})
			}
		}
		groups = append(groups, group)
	}
	return groups
}

// commonRule returns a rule that selects its share of the addresses, all that the steps before have selected, and a client of
// each configuration. It always has a cutoff, by which [isStep] knows it.
func commonRule(linked []*selection) catalog.Rule {
	first := linked[0]
	if !slices.ContainsFunc(linked, func(s *selection) bool { return !s.mayRepeat || *s.last != *first.last }) {
		return *first.last
	}
	var addresses []string
	for _, s := range linked {
		addresses = append(addresses, addressesOf(s.testers)...)
	}
	rule := first.rule.ShareOf(first.key, addresses)
	if rule.Cutoff == 0 {
		rule = rule.Restated()
	}
	for _, s := range linked {
		if s.last != nil {
			rule = rule.Including(first.key, *s.last)
		}
	}
	for _, s := range linked {
		rule = withOneOf(rule, s.key, s.testers)
		byApp := byApplication(s.testers, s.apps)
		for _, app := range slices.Sorted(maps.Keys(byApp)) {
			rule = withOneOf(rule, s.key, byApp[app])
		}
	}
	return rule
}

// withOneOf returns a rule that selects at least one of some listeners. It prefers one that gets calls, and then the one
// that a larger step would select first.
func withOneOf(rule catalog.Rule, key catalog.Key, listeners []opsv1.ConfigListener) catalog.Rule {
	if len(listeners) == 0 || slices.ContainsFunc(listeners, func(l opsv1.ConfigListener) bool { return rule.Selects(key, l.Address) }) {
		return rule
	}
	inTraffic := slices.DeleteFunc(slices.Clone(listeners), func(l opsv1.ConfigListener) bool { return l.OutOfTraffic })
	if len(inTraffic) > 0 {
		listeners = inTraffic
	}
	return rule.With(slices.MinFunc(addressesOf(listeners), func(a, b string) int { return cmp.Compare(rule.Rank(key, a), rule.Rank(key, b)) }))
}

// byApplication returns the listeners of each of some applications.
func byApplication(listeners []opsv1.ConfigListener, apps map[string]bool) map[string][]opsv1.ConfigListener {
	byApp := map[string][]opsv1.ConfigListener{}
	for i := range listeners {
		if app := applicationOf(&listeners[i]); apps[app] {
			byApp[app] = append(byApp[app], listeners[i])
		}
	}
	return byApp
}

// selection returns a step at the primary site. rankBy is the ranking for a first step; a later one keeps its own.
func (r *Rollout) selection(percent int, planned []int, rankBy string) *selection {
	s := &selection{key: catalog.Key(r.key), testers: testersOf(&r.Status), rule: catalog.Rule{Percent: percent, RankBy: rankBy}}
	if last := LiveVersion(r.Status.Config, Release); last != nil {
		s.last = new(catalog.Rule(last.Gray.GrayRule))
		s.rule.RankBy = s.last.RankBy
		// An interrupted rollout continues with the same canaries.
		s.mayRepeat = s.last.Percent == percent && !r.hasIgnored && !r.selectsOnlyBystanders()
	}
	if isAdded(percent, planned) && !r.isAtOldServer {
		s.apps = r.witnesses.apps
	}
	return s
}

// commonRanking returns the [catalog.Rule.RankBy] for the first steps of some rollouts. A single one needs none.
func commonRanking(rollouts []*Rollout) string {
	if len(rollouts) == 1 || rollouts[0].isAtOldServer {
		return ""
	}
	for _, r := range rollouts {
		if last := LiveVersion(r.Status.Config, Release); last != nil && last.Gray.RankBy != "" {
			return last.Gray.RankBy
		}
	}
	return catalog.Key(rollouts[0].key).Ranking()
}
