package judge

import (
	"cmp"
	"math"
	"slices"
)

// This file pairs each instance that leaves with a new one, whichever comes first.

// unpaired has the vacancies and the spares of an application, the newest last. Paired instances are removed lazily.
type unpaired struct {
	vacancies, spares []*instance
}

func isVacant(inst *instance) bool { return inst.Vacant }
func isSpare(inst *instance) bool  { return inst.Spare }

// unpairedOf returns the unpaired instances of an application. Few applications need the lists, so they are made on
// demand, and last until the next sweep.
func (j *Judge) unpairedOf(a *app) *unpaired {
	if u := j.unpaired[a]; u != nil {
		return u
	}
	u := &unpaired{}
	for _, inst := range a.Instances {
		if inst.Vacant {
			u.vacancies = append(u.vacancies, inst)
		} else if inst.Spare {
			u.spares = append(u.spares, inst)
		}
	}
	slices.SortStableFunc(u.vacancies, func(a, b *instance) int { return cmp.Compare(a.Left.At, b.Left.At) })
	slices.SortStableFunc(u.spares, func(a, b *instance) int { return cmp.Compare(a.Started, b.Started) })
	j.unpaired[a] = u
	return u
}

// newest returns the last instance of a list that is still unpaired, or nil. It removes those after it.
func newest(list *[]*instance, isUnpaired func(*instance) bool) *instance {
	for _, inst := range slices.Backward(*list) {
		if isUnpaired(inst) {
			return inst
		}
		*list = (*list)[:len(*list)-1]
	}
	return nil
}

// pairArrival lets a new instance fill a vacancy, and returns the instance that it replaces. Without a vacancy, it makes
// the instance a spare and returns nil.
func (j *Judge) pairArrival(inst *instance) *instance {
	before := j.vacancyFor(inst)
	if before != nil {
		before.Vacant = false
		inst.app.filledAt = before.IP
		return before
	}
	inst.Spare = true
	if u := j.unpaired[inst.app]; u != nil {
		u.spares = append(u.spares, inst)
	}
	return nil
}

// vacancyFor returns the instance that a new one replaces, or nil. That is the one that had its address. Next comes
// the other port of a process that was just replaced, and then the instance that has left last.
func (j *Judge) vacancyFor(inst *instance) *instance {
	a := inst.app
	if inst.Vacant {
		return inst
	}
	if int(a.up) == len(a.Instances) {
		return nil
	}
	if found := a.Instances.vacantUpTo(inst.address()); found != nil && found.Port == inst.Port {
		return found
	}
	if found := a.Instances.vacantUpTo(address{a.filledAt, math.MaxInt32}); found != nil {
		return found
	}
	return newest(&j.unpairedOf(a).vacancies, isVacant)
}

// pairDeparture lets the newest spare replace an instance that has left. If it cannot, the instance leaves a vacancy.
func (j *Judge) pairDeparture(inst *instance) {
	u := j.unpairedOf(inst.app)
	hasRoom := j.departed <= maxDeparted
	if spare := newest(&u.spares, isSpare); spare != nil && spare.mayReplace(inst) {
		spare.Spare = false
		inst.Left.ReplacedBySpare = inst.Left.IsLoss() && hasRoom
	} else if hasRoom {
		inst.Vacant = true
		u.vacancies = append(u.vacancies, inst)
	}
}

// mayReplace reports whether the spare i can be the replacement of an instance that has left. It must be less than
// half as old, or younger by establishedTime. Otherwise the two belonged to one slow start.
func (i *instance) mayReplace(left *instance) bool {
	lead := i.Started - left.Started
	shared := left.Left.At - i.Started
	return lead > min(shared, establishedTime) && shared <= replaceTime
}
