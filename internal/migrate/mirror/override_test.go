package mirror

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/clienttest"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// overridingAdmin lists one ephemeral instance: that of its client, or else what the mirror has
// registered. An override applies to both.
type overridingAdmin struct {
	Admin
	registry *clienttest.Registry
	client   *rollcall.Instance
	override admin.Override
}

func (c *overridingAdmin) Instances(_ context.Context, s rollcall.Service) ([]rollcall.Instance, error) {
	list := c.registry.Instances(s)
	if c.client != nil {
		list = []rollcall.Instance{*c.client}
	}
	for n := range list {
		i := &list[n]
		i.Enabled = i.Enabled && !c.override.Disabled
		if w := c.override.Weight; w != nil {
			i.Weight = *w
		}
		i.Metadata = maps.Collect(maps.All(i.Metadata))
		maps.Copy(i.Metadata, c.override.Metadata)
	}
	return list, nil
}

func (c *overridingAdmin) Override(_ context.Context, _ rollcall.Service, _ rollcall.Instance, o admin.Override) error {
	c.override = o
	return nil
}

func (c *overridingAdmin) Update(_ context.Context, _ rollcall.Service, i rollcall.Instance) error {
	c.override = admin.Override{Disabled: !i.Enabled}
	return nil
}

func (c *overridingAdmin) EndOverride(context.Context, rollcall.Service, rollcall.Instance) error {
	c.override = admin.Override{}
	return nil
}

func (c *overridingAdmin) HasOverride(context.Context, rollcall.Service, rollcall.Instance) (has, disables bool, err error) {
	return !c.override.IsZero(), c.override.Disabled, nil
}

// TestOverrides runs scripts. In a word with old or new, "+" registers the client with that
// registry, "-" deregisters it, and ":" is followed by an override. A duration lets the mirror work,
// and "=" checks the override in the new registry, and whether that lists the instance.
// "<" checks the override in the old registry.
func TestOverrides(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ script, obstacle string }{
		"a client restarts to move":         {script: `old+ old:5 2s old- 9s new+ 5s ={"weight":5}`},
		"it is in both for a while":         {script: `old+ old:5 2s new+ 5s ={"weight":5} old- 1m ={"weight":5}`},
		"metadata":                          {script: `old+ old:lane 2s old- new+2 5s ={"metadata":{"lane":"blue"}}`},
		"it arrives with other values":      {script: `old+ 2s old- new+2 1m ={}`},
		"and overlaps with its former self": {script: `old+ 2s new+2 1s old- 1m ={}`},
		"a reset holds":                     {script: `old+ old:5 2s old- new+ 5s new: 1m ={}`},
		"a later change in the old one":     {script: `old+ old:5 2s old- new+ 5s old:7 5s ={"weight":7}`},
		"a later change in the new one":     {script: `old+ old:5 2s old- new+ 5s new:7 1m ={"weight":7}`},
		"one from before the start":         {script: `old:5 new+ new:7 1m ={"weight":7}`},
		"a drain that an override hides":    {script: `old:1 new+ 5s new:0 9s ={"weight":0}`, obstacle: "out of service only in new"},
		"disabled before it arrives":        {script: `old+ 20s old:off 2s ={"disabled":true} new+ 2s old- 1m ={"disabled":true}`},
		"enabled again":                     {script: `old+ old:off 2s old: 2s ={}`},
		"its copy waits for it":             {script: `old+ old:0 2s old- 50s ={"weight":0} new+ 1m ={"weight":0}`},
		"but not for ever":                  {script: `old+ old:off 2s old- 70s =gone`},
		"nor for one that has shut down":    {script: `old+ 20s old:off 2s old- 2s =gone`},
		"disabled, it moves back":           {script: `new+ 20s new:off 40s <{} new- 20s old+ 1s <{"disabled":true} old: 1m <{}`},
		"it is back before it has left":     {script: `new+ 20s new:off 40s old+ 1s <{"disabled":true} old: 1m <{}`},
		"enabled before it moves back":      {script: `new+ 20s new:off 40s new: 2s new- old+ 9s <{}`},
		"it shuts down to move back":        {script: `new+ 20s new:off 5s new- 5s old+ 1m <{}`},
		"it has disabled itself":            {script: `new+off 40s new- 5s old+ 9s <{}`},
		"and has an operator's weight":      {script: `new+off new:5 40s new- 5s old+ 9s <{}`},
		"drained, it moves back":            {script: `new+ 20s new:0 40s new- 5s old+ 9s <{}`},
		"another comes much later":          {script: `new+ 20s new:off 40s new- 70s old+ 9s <{}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, 0)
				f.cfg.MoveTime = 30 * time.Second
				f.pairs[f.pair.service] = f.pair
				f.pair.listed[0] = true
				f.sides[1].hidesCopies.Store(true)
				admins := [2]*overridingAdmin{{registry: f.registries[0]}, {registry: f.registries[1]}}
				f.sides[0].Admin, f.sides[1].Admin = admins[0], admins[1]
				for n, word := range strings.Fields(c.script) {
					if got := f.overrideStep(word, admins); word[0] == '=' && got != word[1:] {
						t.Fatalf("word %d of %s: the new registry has %s", n+1, c.script, got)
					}
					if got := admins[0].override.String(); word[0] == '<' && got != word[1:] {
						t.Fatalf("word %d of %s: the old registry has %s", n+1, c.script, got)
					}
				}
				if got := fmt.Sprint(f.obstacles.list()); !strings.Contains(got, c.obstacle) || c.obstacle == "" && got != "[]" {
					t.Errorf("problems: %s, want %q", got, c.obstacle)
				}
			})
		})
	}
}

// overrideStep executes a word of TestOverrides, and returns what the new registry has.
func (f *fixture) overrideStep(word string, admins [2]*overridingAdmin) string {
	c := admins[0]
	i := f.instance
	if strings.HasPrefix(word, "new") {
		c = admins[1]
	}
	switch action := strings.TrimPrefix(strings.TrimPrefix(word, "old"), "new"); action {
	case "+", "+off":
		i.Enabled = action == "+"
		c.client = &i
	case "+2":
		i.Weight = 2
		i.Metadata = map[string]string{"pid": "2"}
		c.client = &i
	case "-":
		c.client = nil
	case ":", ":off":
		c.override = admin.Override{Disabled: action == ":off"}
	case ":lane":
		c.override = admin.Override{Metadata: map[string]string{"lane": "blue"}}
	case ":0", ":1", ":5", ":7":
		c.override = admin.Override{Weight: new(float64(action[1] - '0'))}
	}
	pause, _ := time.ParseDuration(word) // 0 for other words
	for range pause / countPeriod {
		f.readLists(f.t.Context(), f.pair.service)
		originals := [2]listing{{}, {}}
		for side, c := range admins {
			list, _ := c.Instances(f.t.Context(), f.pair.service)
			if len(list) > 0 && !admin.IsCopy(&list[0]) {
				originals[side].add(&list[0])
			}
		}
		f.pair.addOutages(originals[0])
		f.reconcile(f.t.Context(), f.pair, originals)
		time.Sleep(countPeriod)
	}
	if list, _ := admins[1].Instances(f.t.Context(), f.pair.service); len(list) == 0 {
		return "gone"
	}
	return admins[1].override.String()
}
