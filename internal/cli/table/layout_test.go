package table

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

// laidOut returns what a layout prints of rows.
func laidOut(t *testing.T, l *Layout, rows ...[]string) string {
	t.Helper()
	var b bytes.Buffer
	err := l.Print(&b, func(w io.Writer) {
		for _, cells := range rows {
			Row(w, cells...)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestLayout(t *testing.T) {
	t.Parallel()
	heading := []string{"SERVICE", "HEALTHY", "REMARKS", "METADATA"}
	long := []string{"billing.invoices.of.the.north@@orders", "3", "", "zone=a description=long"}
	wide := []string{"目录服务", "1", "", "zone=北"}
	for _, tt := range []struct {
		name  string
		width int
		rows  [][]string
		want  string
	}{
		{"as wide as need be", 0, [][]string{heading, long, wide}, `
SERVICE                                HEALTHY  REMARKS  METADATA
billing.invoices.of.the.north@@orders  3                 zone=a description=long
目录服务                               1                 zone=北
`},
		{
			"beside a very long name", 0,
			[][]string{{"A", "B"}, {strings.Repeat("n", 4000), "1"}, {"orders", "2"}},
			"\nA" + strings.Repeat(" ", 161) + "B\n" + strings.Repeat("n", 4000) + "  1\norders" + strings.Repeat(" ", 156) + "2\n",
		},
		{"without what is empty", 73, [][]string{heading, long}, `
SERVICE                                HEALTHY  METADATA
billing.invoices.of.the.north@@orders  3        zone=a description=long
`},
		{"texts are cut", 64, [][]string{heading, long, wide}, `
SERVICE                                HEALTHY  METADATA
billing.invoices.of.the.north@@orders  3        zone=a descript…
目录服务                               1        zone=北
`},
		{"then names, in the middle", 50, [][]string{heading, long}, `
SERVICE                          HEALTHY  METADATA
billing.invoice…e.north@@orders  3        zone=a …
`},
		{"where nothing helps, less", 10, [][]string{heading, long}, `
SERVICE                           HEALTHY  METADATA
billing.invoice…he.north@@orders  3        zone=a description=long
`},
		{"without what is usual, with short times", 46, [][]string{{"TIME", "INSTANCE", "CLUSTER", "KIND"}, {Stamp(0), "10.0.0.7:8080", "DEFAULT", "persistent"}}, `
TIME                INSTANCE       KIND
01-01 00:00:00.000  10.0.0.7:8080  persistent
`},
		{"the last text below its row", 42, [][]string{{"TIME", "EVENT", "SERVICE", "WHY"}, {Stamp(0), "registered", "orders", "grpc register from 127.0.0.1"}}, `
TIME                EVENT       SERVICE
01-01 00:00:00.000  registered  orders
    grpc register from 127.0.0.1
`},
		{"a sentence below", 0, [][]string{{"SERVICE", "HEALTHY"}, {"a", "1"}, {"and 100,000 more of them"}}, `
SERVICE  HEALTHY
a        1
and 100,000 more of them
`},
		{"two tables", 0, [][]string{{"SERVICE", "HEALTHY"}, {"a", "1"}, {""}, {"A", "B"}, {"b", "c"}}, `
SERVICE  HEALTHY
a        1

A  B
b  c
`},
	} {
		got := "\n" + laidOut(t, &Layout{Width: tt.width}, tt.rows...)
		if got != tt.want {
			t.Errorf("%s: got%swant%s", tt.name, got, tt.want)
		}
		for line := range strings.Lines(got) {
			if tt.width > 40 && columnsOf(strings.TrimSuffix(line, "\n")) > tt.width {
				t.Errorf("%s: %q is too wide", tt.name, line)
			}
		}
	}
}

// The parts of a table fit, and no column goes which a later part may need.
func TestLayoutInParts(t *testing.T) {
	t.Parallel()
	l := &Layout{Width: 50, Stream: true}
	got := laidOut(t, l, []string{"TIME", "WHY", "KIND"}, []string{"nothing is there"}) +
		laidOut(t, l, []string{Stamp(0), "", "ephemeral"}) +
		laidOut(t, l, []string{Stamp(1), "was unhealthy and slow", "persistent"})
	const want = `TIME                WHY  KIND
nothing is there
01-01 00:00:00.000       ephemeral
01-01 00:00:00.001  was unhealthy and…  persistent
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestCut(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		text         string
		columns      int
		end, between string
	}{
		{"abcdef", 6, "abcdef", "abcdef"},
		{"abcdef", 5, "abcd…", "ab…ef"},
		{"abcdef", 4, "abc…", "a…ef"},
		{"目录服务", 7, "目录服…", "目录…务"},
		{"目录服务", 6, "目录…", "目…务"},
		{"", 0, "", ""},
	} {
		if got := Cut(tt.text, tt.columns); got != tt.end {
			t.Errorf("cut %q to %d: got %q, want %q", tt.text, tt.columns, got, tt.end)
		}
		if got := cutMiddle(tt.text, tt.columns); got != tt.between {
			t.Errorf("cut the middle of %q to %d: got %q, want %q", tt.text, tt.columns, got, tt.between)
		}
	}
}
