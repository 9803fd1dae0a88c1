package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// memoryAdmin stores one instance as Nacos 2.x does: an override hides later registrations.
type memoryAdmin struct {
	Admin
	instance, override *rollcall.Instance
	refusal            error
	isFull             bool // the metadata has no room for the mark of a drain
	drops              bool // it accepts registrations, but does not store them
	mayHaveHad         bool // its history has a removal, or is too short
}

func (c *memoryAdmin) NeverHad(context.Context, rollcall.Service, rollcall.Instance) (bool, error) {
	return !c.mayHaveHad, nil
}

func (c *memoryAdmin) Instances(context.Context, rollcall.Service) ([]rollcall.Instance, error) {
	if c.instance == nil {
		return nil, nil
	}
	i := *c.instance
	if c.override != nil {
		i.Enabled = c.override.Enabled
		i.Weight = c.override.Weight
		i.Metadata = maps.Collect(maps.All(i.Metadata))
		maps.Copy(i.Metadata, c.override.Metadata)
	}
	return []rollcall.Instance{i}, nil
}

func (c *memoryAdmin) Register(_ context.Context, _ rollcall.Service, i rollcall.Instance) error {
	if c.isFull && admin.HasDrainMark(&i) {
		return &admin.RequestError{Err: errors.New("the metadata is too long")}
	}
	if c.refusal == nil && !c.drops {
		c.instance = &i
	}
	return c.refusal
}

func (c *memoryAdmin) Update(_ context.Context, _ rollcall.Service, i rollcall.Instance) error {
	c.override = &i
	return nil
}

func (c *memoryAdmin) Deregister(context.Context, rollcall.Service, rollcall.Instance) error {
	c.instance = nil
	return nil
}

func (c *memoryAdmin) String() string {
	list, _ := c.Instances(context.Background(), rollcall.Service{})
	if list == nil {
		return "-"
	}
	return fmt.Sprint(map[bool]string{true: "copy", false: "original"}[admin.IsCopy(&list[0])], map[bool]string{false: "-off"}[list[0].Enabled],
		map[bool]string{true: "-0"}[list[0].Weight == 0], map[bool]string{true: "-marked"}[list[0].Metadata["rollcall.drained-in"] != ""])
}

// TestPersistentInstance runs scripts. A word with old or new changes that registry, "see" lets the
// mirror look once, and "=a,b" lets it settle and checks both registries.
func TestPersistentInstance(t *testing.T) {
	t.Parallel()
	const (
		imported = "old+ new+ =original,copy "
		drained  = imported + "new:0 =original-0-marked,copy-0 "
	)
	for name, c := range map[string]struct{ script, obstacle string }{
		"removed from the old registry":  {script: imported + "old- =-,-"},
		"removed from the new registry":  {script: imported + "new- =-,-"},
		"removed before it is marked":    {script: "old+ new+ see old- =-,-"},
		"registered again as disabled":   {script: imported + "old+off =original-off,copy-off old+ =original,copy"},
		"disabled there, enabled here":   {script: imported + "old:off =original-off,copy-off new:on =original,copy"},
		"disabled here, enabled there":   {script: imported + "new:off =original-off,copy-off old:on =original,copy"},
		"disabled before the start":      {script: "old+ new+ new:off =original,original-off", obstacle: "enabled is false instead of true"},
		"enabled while no mirror ran":    {script: "old+off =original-off,copy-off new:on restart =original-off,copy", obstacle: "changed on one side"},
		"registered while no mirror ran": {script: imported + "new+off restart =original,original-off", obstacle: "changed on one side"},
		"a drain ends":                   {script: drained + "new:on =original,copy"},
		"it ends while no mirror runs":   {script: drained + "new:on restart =original,copy"},
		"it outlasts a restart":          {script: drained + "restart =original-0-marked,copy-0 new:on =original,copy"},
		"it replaces an override":        {script: imported + "old:on new:0 =original-0-marked,copy-0 new:on restart =original,copy"},
		"drained there while none ran":   {script: imported + "old:0 restart =original-0,copy", obstacle: "changed on one side"},
		"a drain there is not marked":    {script: imported + "old:0 =original-0,copy-0 new:on restart =original-0,copy", obstacle: "changed on one side"},
		"ended there, and drained again": {script: drained + "old:1 =original,copy old:0 restart =original-0,copy", obstacle: "changed on one side"},
		"drained here, disabled there":   {script: drained + "old:0off new:on restart =original-off-0-marked,copy", obstacle: "changed on one side"},
		"the mark does not fit":          {script: imported + "old-full new:0 =original-0,copy-0 new:on =original,copy"},
		"one way after a drain":          {script: drained + "one-way new:on restart =original-0-marked,copy", obstacle: "changed on one side"},
		"a later change decides":         {script: imported + "new:off restart =original,copy-off old:off =original-off,copy-off new:on =original,copy"},
		"removed here while none ran":    {script: imported + "new- restart =original,-", obstacle: "may have been removed"},
		"and then removed there":         {script: imported + "new- restart =original,- old- =-,-"},
		"its copy was removed":           {script: "new+ =copy,original old- restart =-,original", obstacle: "may have been removed"},
		"registered again while it runs": {script: imported + "new- =-,- old+ =original,copy"},
		"the old registry loads late":    {script: "new+off old- old-loads see old+ =original,original-off", obstacle: "changed on one side"},
		"it loads a removed instance":    {script: "new- old-loads see old+ =original,-", obstacle: "may have been removed"},
		"a new one is copied":            {script: "new+ =copy,original old- =-,-"},
		"an imported one moves":          {script: imported + "new+ see old- =copy,original new- =-,-"},
		"it leaves before it arrives":    {script: "old+ =original,copy old- see new+ =copy,original"},
		"it moves between two looks":     {script: imported + "old- new+ =copy,original"},
		"it moves before it is copied":   {script: "old+ see new+ see old- =copy,original"},
		"it moves and stays in both":     {script: imported + "new+ =copy,original new- =-,-"},
		"it moves while it is disabled":  {script: imported + "old:off =original-off,copy-off new+ =copy-off,original-off"},
		"one way":                        {script: "one-way " + imported + "new:off =original,copy-off new- =original,- old+off =original-off,copy-off old- =-,-"},
		"a registry restarts empty":      {script: imported + "new! =original,-", obstacle: "may have been removed"},
		"and gets its data back":         {script: imported + "old! =-,copy old+ =original,copy"},
		"removed while no mirror ran":    {script: imported + "old- restart =-,copy", obstacle: "may have been removed"},
		"the registry drops the copy":    {script: "old-drops new+ =-,original", obstacle: "does not show the change"},
		"the registry refuses the copy":  {script: "new-refuses old+ =original,-", obstacle: "too long"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, 0, rollcall.Persistent())
				f.pairs[f.pair.service] = f.pair
				admins := [2]*memoryAdmin{{}, {}}
				f.sides[0].Admin, f.sides[1].Admin = admins[0], admins[1]
				for n, word := range strings.Fields(c.script) {
					if got := f.step(word, admins); word[0] == '=' && got != word[1:] {
						t.Fatalf("word %d of %q: the registries have %s", n+1, c.script, got)
					}
				}
				if got := fmt.Sprint(f.obstacles.list()); !strings.Contains(got, c.obstacle) || c.obstacle == "" && got != "[]" {
					t.Errorf("problems: %s, want %q", got, c.obstacle)
				}
			})
		})
	}
}

// step executes a word of TestPersistentInstance, and returns what the registries have.
func (f *fixture) step(word string, admins [2]*memoryAdmin) string {
	side := 0
	i := f.instance
	if strings.HasPrefix(word, "new") {
		side = 1
	}
	c := admins[side]
	i.Enabled = !strings.HasSuffix(word, "off")
	looks := 0
	switch action := strings.TrimPrefix(strings.TrimPrefix(word, "old"), "new"); action {
	case "+", "+off":
		c.instance = &i
	case ":on", ":off":
		c.override = &i
	case ":0", ":0off", ":1": // as in a console, which keeps the metadata
		list, _ := c.Instances(f.t.Context(), f.pair.service)
		i.Metadata = list[0].Metadata
		i.Weight = float64(action[1] - '0')
		c.override = &i
	case "-":
		c.instance = nil
		c.mayHaveHad = true
	case "-loads":
		f.cfg.Grace = time.Hour
		f.sides[side].connected = time.Now()
	case "!":
		c.instance = nil
		f.sides[side].failed = time.Now()
	case "-refuses":
		c.refusal = errors.New("the metadata is too long")
	case "-full":
		c.isFull = true
	case "-drops":
		c.drops = true
	case "one-way":
		f.sides[0].receives = false
	case "restart":
		f.pair.records = nil
		f.pair.allKnown = false
	case "see":
		looks = 1
	default:
		looks = 60
	}
	for range looks {
		f.readLists(f.t.Context(), f.pair.service)
		time.Sleep(movePeriod)
	}
	return admins[0].String() + "," + admins[1].String()
}
