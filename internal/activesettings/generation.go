package activesettings

import (
	"context"
	"slices"
	"strconv"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
)

// NacosGeneration is the name of the setting that [Generation] describes.
const NacosGeneration = "nacos-generation"

// Generation connects a [Keeper] to the setting nacos-generation. That setting comes into force like the others. But
// its value is a part of the data and not of the record, so backups have it, and it stays when no member sets it.
// With the zero value, the keeper ignores the setting.
type Generation struct {
	// Own is the setting of this member, or 0.
	Own int
	// InForce returns the value in the data. It must not block.
	InForce func() int
	// Set stores a value, and waits until this member has applied it.
	Set func(ctx context.Context, cause command.Cause, value int) error
}

// differs reports whether value is set and not in force.
func (g Generation) differs(value int) bool { return value != 0 && value != g.InForce() }

// comparedGeneration describes the generation in force and another value, which may be 0.
func (k *Keeper) comparedGeneration(value int) opsv1.Setting {
	g := k.deps.Generation
	var own []string
	if value != 0 {
		own = []string{strconv.Itoa(value)}
	}
	setting := k.deps.State.compared(NacosGeneration, []string{strconv.Itoa(g.InForce())}, own)
	setting.Differs = g.differs(value)
	return setting
}

// generationChanges returns the change that value would make, if any.
func (k *Keeper) generationChanges(value int) []opsv1.Setting {
	if !k.deps.Generation.differs(value) {
		return nil
	}
	return []opsv1.Setting{k.comparedGeneration(value)}
}

// setAgreedGeneration puts the generation into force that all voters have.
func (k *Keeper) setAgreedGeneration(ctx context.Context, voters []offer) {
	value := voters[0].Generation
	if slices.ContainsFunc(voters, func(o offer) bool { return o.Generation != value }) {
		return
	}
	if err := k.setGeneration(ctx, command.Cause{Kind: command.CauseStart, Op: "settings"}, value); err != nil {
		k.log.Debug("nacos-generation was not changed", "err", err) // the next round tries again
	}
}

// setGeneration stores value, unless it is 0 or in force.
func (k *Keeper) setGeneration(ctx context.Context, cause command.Cause, value int) error {
	g := k.deps.Generation
	if !g.differs(value) {
		return nil
	}
	before := g.InForce()
	if err := g.Set(ctx, cause, value); err != nil {
		return err
	}
	k.log.Info("a setting has taken effect", "setting", NacosGeneration, "value", value, "before", before)
	return nil
}
