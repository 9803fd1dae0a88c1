package catalog

import (
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file writes data format 8, for members and follower sites of v1.4.

// oldMaxMessage is the limit of a message in v1.4, in characters.
const oldMaxMessage = 1024

// oldMessage returns the message of a step in format 8, such as "larger pool (rollout: 10%, 50%, then all; 2m0s each)".
func (p Plan) oldMessage() string {
	plan := p.Describe()
	if p.Message == "" {
		return plan
	}
	return fmt.Sprintf("%.*s (%s)", oldMaxMessage-len(plan)-len(" ()"), p.Message, plan)
}

// oldMessage returns the message that carries the facts of a code in format 8.
func oldMessage(message string, code phrase.Code) string {
	if plan, _ := PlanIn(message, code); plan.Steps != nil {
		return plan.oldMessage()
	}
	return message
}

// ToFormat8 rewrites w for a cluster with members of v1.4. It returns false if that format has no place for one of its facts.
// It does not modify the present changes.
func (w *Write) ToFormat8() bool {
	w.Format8 = true
	w.Seen = 0
	w.Message, w.MessageCode = oldMessage(w.Message, w.MessageCode), ""
	var ok bool
	w.Changes, ok = changesInFormat8(w.Changes)
	return ok
}

func changesInFormat8(changes []Change) (_ []Change, ok bool) {
	changes = slices.Clone(changes)
	for i := range changes {
		c := &changes[i]
		if c.Gray != nil && *c.Gray != c.Gray.inFormat8() {
			return nil, false
		}
		if list := c.Patch.ReleasedOff; list != nil && (*list != "" || c.Patch.Schema == nil) {
			c.Patch.Schema = new(Attributes{ReleasedOff: *list}.Exported().Schema)
		}
		c.Patch.ReleasedOff = nil
		c.IfNewest, c.Provenance = nil, nil // the conversion finds the bases
		if o := c.Original; o != nil {
			c.Original = &Original{At: o.At, By: o.By, From: o.From, Message: oldMessage(o.Message, o.MessageCode)}
		}
		if c.Past, ok = changesInFormat8(c.Past); !ok {
			return nil, false
		}
	}
	return changes, true
}

func (r Rule) inFormat8() Rule {
	r.Also, r.RankBy = "", ""
	return r
}

// ToFormat8 rewrites k for a follower of v1.4, without the facts for which that release has no place.
func (k *CopiedKey) ToFormat8() {
	k.Converted, k.Bases = false, nil
	for i := range k.Versions {
		r := &k.Versions[i]
		r.Message, r.MessageCode = oldMessage(r.Message, r.MessageCode), ""
		r.Attributes = r.Exported()
		if r.Gray != nil {
			r.Gray = new(r.Gray.inFormat8())
		}
	}
}
