// Package confirm ties a change to what a person has agreed to: the objections that they accept, and the preview that they saw.
//
// A domain collects every [Objection] to a change, and calls [Check] once. So a refusal names everything, and its way out
// accepts only what it has named. A guard objects only if a stored fact or a member's answer says what would be lost.
//
// A preview has a plan, which is a digest of the state that it shows. The confirmation sends that plan as its condition,
// and fails with [ErrChanged] if the state has another plan by then. The domain makes this check atomic with its write.
// A plan covers what people change, such as versions and settings. It never covers counts of clients, because on a busy
// server no confirmation would succeed.
package confirm

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"hash"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// ErrChanged is the error for a confirmation whose preview is outdated.
var ErrChanged = phrase.Errorf("plan-changed", "nothing was changed, because the preview is outdated; review it again",
	"没有做任何修改：预览之后情况发生了变化，请重新核对。")

// CheckPlan returns [ErrChanged] unless ifPlan is plan. A request without a condition has an empty ifPlan, and passes.
func CheckPlan(ifPlan, plan string) error {
	if ifPlan != "" && ifPlan != plan {
		return ErrChanged
	}
	return nil
}

// PlanOf returns the plan of facts, as [Digest.Add] reads them.
func PlanOf(facts ...any) string {
	d := NewDigest()
	d.Add(facts...)
	return d.Plan()
}

// Digest computes a plan from many facts.
type Digest struct{ sum hash.Hash }

// NewDigest returns a digest without facts.
func NewDigest() Digest { return Digest{sha256.New()} }

// Add adds the JSON of facts, so their unexported fields do not count. All members must add the same facts in the same
// order. Leave out secrets, because a guess can be tested against a plan.
func (d Digest) Add(facts ...any) {
	if err := json.NewEncoder(d.sum).Encode(facts); err != nil {
		panic("confirm: a fact has no JSON: " + err.Error())
	}
}

// Plan returns the plan of the facts that were added. It is never empty.
func (d Digest) Plan() string { return hex.EncodeToString(d.sum.Sum(nil)[:16]) }
