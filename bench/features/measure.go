package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

const (
	// A group is repeated until each step has used enough CPU time on average, which is read in nanoseconds, or until it has taken too long.
	fewestRepetitions = 3
	mostRepetitions   = 21
	enoughCPU         = 30 * time.Millisecond
	longestGroup      = time.Second

	// The groups with a failing row are measured again after the servers have settled: a collection of garbage ends, and caches expire.
	attempts = 3
)

// A side is one of the two things that a row compares.
type side struct {
	*server
	before string // a line that runs before each repetition; may be empty
}

// A result is the cost of a step, unless the program lacks it.
type result struct {
	cost
	missing bool
}

// A judge returns what is wrong with the costs of a step, or "".
type judge func(st step, usual, large cost) string

// A trial is a group with the outcome of each step: the first that has passed, or else the latest.
type trial struct {
	group group
	rows  []outcome
}

type outcome struct {
	usual, large result
	failure      string
}

// compare measures the selected groups of a table on both sides, and prints a row for each timed step. Groups that fail come last.
func (b *bench) compare(ctx context.Context, table string, usual, large side, judge judge) {
	var open []trial
	for _, g := range parse(table) {
		if b.selects(g) {
			open = append(open, trial{g, make([]outcome, len(g))})
		}
	}
	for attempt := 1; ; attempt++ {
		var again []trial
		for _, t := range open {
			costs, err := b.measure(ctx, t.group, [2]side{usual, large}, attempt)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				b.report(fmt.Sprintf("%55s  %s", "", t.group[0].line), err.Error())
				continue
			}
			for i, st := range t.group {
				if st.timed && (attempt == 1 || t.rows[i].failure != "") {
					t.rows[i] = outcome{costs[0][i], costs[1][i], judge(st, costs[0][i].cost, costs[1][i].cost)}
				}
			}
			if attempt < attempts && slices.ContainsFunc(t.rows, func(o outcome) bool { return o.failure != "" }) {
				again = append(again, t)
			} else {
				b.reportTrial(t)
			}
		}
		open = again
		if len(open) == 0 {
			return
		}
		// Earlier rows change what a server needs without calls, which decides the result of a command that mostly waits.
		if err := settle(ctx, usual.server, large.server); err != nil {
			b.report("the servers without calls", err.Error())
			return
		}
		fmt.Fprintf(b.out, "%8s(measuring %d groups again; without calls, %.1f and %.1f %% of a core)\n", "", len(open), 100*usual.idle, 100*large.idle)
	}
}

func (b *bench) selects(g group) bool {
	return slices.ContainsFunc(g, func(st step) bool { return st.timed && b.pattern.MatchString(st.line) })
}

// measure returns the median costs of a group's steps. The sides take turns, so that a busy machine slows both.
func (b *bench) measure(ctx context.Context, g group, sides [2]side, attempt int) (medians [2][]result, err error) {
	samples := [2][][]result{make([][]result, len(g)), make([][]result, len(g))}
	var used time.Duration
	began := time.Now()
	for repetition := range mostRepetitions {
		if sampled(attempt, repetition, used/time.Duration(len(g)), time.Since(began)) {
			break
		}
		b.counter++
		for n, s := range sides {
			s.values["{i}"] = strconv.Itoa(b.counter)
			var answers [][]byte
			if s.before != "" {
				if _, err := s.run(ctx, step{line: s.before}, &answers); err != nil {
					return medians, err
				}
			}
			for i, st := range g {
				c, err := s.run(ctx, st, &answers)
				missing := errors.Is(err, errMissing)
				if err != nil && !missing {
					return medians, fmt.Errorf("%s: %w", st.line, err)
				}
				samples[n][i] = append(samples[n][i], result{c, missing})
				used += c.total()
			}
		}
	}
	for n := range sides {
		for _, all := range samples[n] {
			medians[n] = append(medians[n], median(all))
		}
	}
	return medians, nil
}

// sampled reports whether a group has been repeated often enough, given the CPU time of its average step and its duration so far.
// Only the first attempt may cut a slow group short, because a single sample can include unrelated work of the server.
func sampled(attempt, repetitions int, used, elapsed time.Duration) bool {
	if repetitions < fewestRepetitions {
		return attempt == 1 && repetitions > 0 && elapsed > longestGroup
	}
	return used >= enoughCPU || elapsed > longestGroup
}

// median returns the median times, which the server's periodic work does not change.
func median(all []result) result {
	middle := (len(all) - 1) / 2
	slices.SortFunc(all, func(a, b result) int { return cmp.Compare(a.command, b.command) })
	command := all[middle].command
	slices.SortFunc(all, func(a, b result) int { return cmp.Compare(a.server, b.server) })
	r := all[middle]
	r.command = command
	return r
}

func (b *bench) reportTrial(t trial) {
	for i, st := range t.group {
		o := t.rows[i]
		switch {
		case !st.timed:
		case o.usual.missing:
			b.skipped++
			fmt.Fprintf(b.out, "%-7s %55s  %s\n", "skipped", errMissing, st.line)
		default:
			b.report(row(st, o.usual.cost, o.large.cost), o.failure)
		}
	}
}

const header = "              server, ms         command, ms      answer, bytes"

func row(st step, usual, large cost) string {
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	factor := ms(large.server) / ms(max(usual.server, 100*time.Microsecond))
	text := fmt.Sprintf("%7.2f %8.2f %5.1fx %5.0f %6.0f %8d %9d  %s", ms(usual.server), ms(large.server), factor,
		ms(usual.command), ms(large.command), usual.answer, large.answer, st.line)
	if st.reason != "" {
		text += " ! " + st.reason
	}
	return text
}

// report prints a row, and what is wrong with it.
func (b *bench) report(row, failure string) {
	if failure == "" {
		b.passed++
		fmt.Fprintf(b.out, "%-7s %s\n", "ok", row)
		return
	}
	b.failed++
	fmt.Fprintf(b.out, "%-7s %s\n%8s%s\n", "FAILED", row, "", failure)
}
