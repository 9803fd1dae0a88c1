package listtest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestManualHasTheFigures checks that passages of the manual contain the durations of the judge, in whatever words.
// Where the judge needs no figure, the test takes the server's.
func TestManualHasTheFigures(t *testing.T) {
	const guarantees, deadlines, expiry = "guarantees-for-lists", "deadlines-for-grpc-clients", "expiry"
	type figures = []time.Duration
	english := readPage(t, "../../docs/cluster-failures.md")
	chinese := readPage(t, "../../docs/zh-CN/cluster-failures.md")
	for _, tt := range []struct {
		anchor string // of the English section
		start  string // of its items or rows; empty for the whole section
		want   figures
	}{
		{guarantees, "1. ", figures{FollowTime}},
		{guarantees, "2. ", figures{TimeError}},
		{guarantees, "3. ", figures{FollowTime}},
		{guarantees, "4. ", figures{closeTime, silenceTime, deadLimit, reconnect.ReplaceTime, giveUpTime}},
		{guarantees, "5. ", figures{reconnectTime, row(registry.SDKQuick)[1], silenceTime}},
		{deadlines, "| Java", row(registry.SDKQuick)},
		{deadlines, "| Rust", row(registry.SDKMedium)},
		{deadlines, "| Python", row(registry.SDKSlow)},
		{deadlines, "", figures{reconnectTime, quietTime, reconnect.MaxExtension}},
		{expiry, "| HTTP", figures{expiryTime, lateExpiryTime, hungExpiryTime}},
		{expiry, "- ", figures{holdTime}},
		{"other-guarantees", "- ", figures{RecoveryTime}},
	} {
		position := english.find(t, tt.anchor) // translations have the same headings
		for _, p := range []page{english, chinese} {
			got := durationsIn(t, itemsOf(p.withInternals(t, position), tt.start))
			if !hasFigures(got, tt.want, strings.HasPrefix(tt.start, "|")) {
				t.Errorf("%s, section %s, at %q: the manual has %v, which lacks some of %v", p.path, tt.anchor, tt.start, got, tt.want)
			}
		}
	}
}

// hasFigures reports whether all wanted figures are among those of a passage. Their order matters only in a table.
func hasFigures(got, want []time.Duration, isTable bool) bool {
	got = slices.Clone(got)
	for _, figure := range want {
		i := slices.Index(got, figure)
		switch {
		case i < 0:
			return false
		case isTable:
			got = got[i+1:]
		default:
			got = slices.Delete(got, i, i+1)
		}
	}
	return true
}

// TestManualHasTheFigures ties these rows to the manual.
func TestDeadlinesForHealth(t *testing.T) {
	for sdk, kind := range map[SDK]registry.SDKKind{JavaOrGo: registry.SDKQuick, Rust: registry.SDKMedium, OtherSDK: registry.SDKSlow} {
		afterStop, afterHang := sdk.healthDeadlines()
		if got, want := []time.Duration{afterStop, afterHang}, row(kind)[1:]; !slices.Equal(got, want) {
			t.Errorf("%s: the judge has %v, and the manual %v", sdk, got, want)
		}
	}
}

// row returns the deadlines of a kind of SDK, in the order of the manual's table.
func row(sdk registry.SDKKind) (deadlines []time.Duration) {
	for _, cause := range []registry.WaitCause{registry.WaitAfterFault, registry.WaitServerLost, registry.WaitStall} {
		end := reconnect.End{SDK: sdk, Cause: cause}
		unhealthy, _ := end.Deadlines(reconnectTime)
		deadlines = append(deadlines, unhealthy)
	}
	return deadlines
}

// page is a Markdown file, cut before each heading.
type page struct {
	path  string
	parts []string
}

func readPage(t *testing.T, path string) page {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return page{path, strings.Split(strings.ReplaceAll(string(text), "\n##", "\n\x00##"), "\x00")}
}

// find returns the position of the heading with an anchor.
func (p page) find(t *testing.T, anchor string) int {
	t.Helper()
	position := slices.IndexFunc(p.parts, func(part string) bool {
		heading, _, _ := strings.Cut(strings.TrimLeft(part, "# "), "\n")
		return strings.Join(regexp.MustCompile(`[\w-]+`).FindAllString(strings.ToLower(heading), -1), "-") == anchor
	})
	if position < 0 {
		t.Fatalf("%s has no heading #%s", p.path, anchor)
	}
	return position
}

// section returns the text at a position, with its subsections.
func (p page) section(position int) string {
	level, _, _ := strings.Cut(p.parts[position], " ")
	end := position + 1
	for end < len(p.parts) && strings.HasPrefix(p.parts[end], level+"#") {
		end++
	}
	return strings.Join(p.parts[position:end], "")
}

// withInternals returns a section, followed by the sections of docs/internals to which it links for details.
func (p page) withInternals(t *testing.T, position int) string {
	t.Helper()
	sections := []string{p.section(position)}
	for _, link := range regexp.MustCompile(`\(([./]*internals/[\w-]+\.md)#([\w-]+)\)`).FindAllStringSubmatch(sections[0], -1) {
		linked := readPage(t, filepath.Join(filepath.Dir(p.path), link[1]))
		sections = append(sections, linked.section(linked.find(t, link[2])))
	}
	return strings.Join(sections, "\n")
}

// itemsOf returns the lines that begin with start, with their indented lines, and the subsections whose headings do.
func itemsOf(text, start string) string {
	start = regexp.QuoteMeta(start)
	items := regexp.MustCompile(`(?m)^` + start + `.*(\n +.*)*|^#+ ` + start + `.*(\n+[^#\n].*)*`)
	return strings.Join(items.FindAllString(text, -1), "\n")
}

func durationsIn(t *testing.T, passage string) (all []time.Duration) {
	t.Helper()
	units := strings.NewReplacer(" ", "", "毫秒", "ms", "秒", "s", "分钟", "m", "min", "m")
	for _, text := range regexp.MustCompile(`\d[\d.]* (m?s\b|min|毫?秒|分钟)`).FindAllString(passage, -1) {
		d, err := time.ParseDuration(units.Replace(text))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, d)
	}
	return all
}
