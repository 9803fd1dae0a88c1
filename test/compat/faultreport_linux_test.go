package compat

import (
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// What a cluster promises after a fault, beside the guarantees for lists.
const (
	configsArrive   listtest.Guarantee = "Listeners get the newest configuration"
	clusterRecovers listtest.Guarantee = "Members and calls recover"
)

// maxHistories limits the instances whose history is printed after one round.
const maxHistories = 10

func (r *faultRun) reportf(g listtest.Guarantee, format string, args ...any) {
	r.broken[g]++
	r.t.Errorf("BROKEN: %s: at %s, %s", g, time.Now().Format(timeOfDay), fmt.Sprintf(format, args...))
}

// reportFindings fails the test with the judge's new findings. The judge first gets the histories of their instances,
// which can show that a finding was harmless.
func (r *faultRun) reportFindings() {
	asked := map[listtest.Provider]bool{}
	for _, f := range r.record.Findings() {
		if !r.reported[f] && !asked[f.Provider] {
			asked[f.Provider] = true
			r.recordHistory(f.Provider)
		}
	}
	explained := map[listtest.Provider]bool{}
	for _, f := range r.record.Findings() {
		if r.reported[f] {
			continue
		}
		r.reported[f] = true
		r.broken[f.Guarantee]++
		text := f.String()
		if !explained[f.Provider] && len(explained) < maxHistories {
			explained[f.Provider] = true
			text = r.record.Explain(f)
		}
		r.t.Error("BROKEN: " + text)
	}
}

// printCounts logs what the run has done and found.
func (r *faultRun) printCounts() {
	var pushed, visits, quiet, answers int
	for _, p := range r.programs {
		for _, service := range r.services() {
			pushed += len(p.since(service, time.Time{}))
		}
		visits += len(p.visits)
	}
	for _, q := range r.quiet {
		quiet += q.changed
	}
	for _, o := range r.lookups {
		n, _ := o.count()
		answers += n
	}
	text := fmt.Sprintf("seed %d, %v, %d clients\n", r.seed, time.Since(r.began).Round(time.Second), len(r.programs)+len(r.quiet))
	row := func(n int, what string) { text += fmt.Sprintf("%7d  %s\n", n, what) }
	for _, f := range labFaults() {
		row(r.faults[f.name], "times "+f.name)
	}
	row(visits, "instances registered during the faults")
	row(quiet, "changes of quiet services")
	row(pushed, "lists that subscribers got")
	row(answers, "look-ups answered")
	row(r.editor.count(), "contents published")
	for _, guarantee := range append(listtest.Guarantees(), configsArrive, clusterRecovers) {
		row(r.broken[guarantee], "times broken: "+string(guarantee))
	}
	text += "  median  longest  from the end of the faults until right\n"
	for _, kind := range observerKinds() {
		if delays := r.delays[kind]; len(delays) > 0 {
			text += describeDelays(delays) + "  " + kind + "\n"
		}
	}
	r.t.Log(text)
}
