package configops

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestEveryChangeTakesItsPlan(t *testing.T) {
	const edit = `{"edits": [{"op": "set", "key": "a", "value": "9"}]}`
	for _, tt := range []struct{ request, body string }{
		{"PUT /config" + orders, "a: 9\n"},
		{"DELETE /config" + orders, ""},
		{"POST /config/keys" + orders, edit},
		{"POST /config/rollback" + orders + "&version=1", ""},
		{"PUT /config/gray" + orders + "&tag=u", "a: 9\n"},
		{"DELETE /config/gray" + orders + "&gray=tag_t", ""},
		{"POST /config/promote" + orders + "&gray=tag_t&overwrite=4", ""},
		{"POST /configs/import?namespace=dev&policy=overwrite&accept=hotfix", "the export"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRigInMemory(t)
			r.send(200, "PUT /config"+orders, "a: 1\n")
			r.send(200, "PUT /config"+orders, "a: 2\n")
			r.send(200, "PUT /config/gray"+orders+"&tag=t", "a: 3\n")
			if tt.body == "the export" {
				tt.body = r.send(200, "GET /configs/export?namespace=dev", "")
			}
			preview := func() string { return call[opsv1.ConfigOutcome](r, 200, tt.request+"&dryRun=true", tt.body).Plan }
			seen := preview()
			c := call[opsv1.Config](r, 200, "GET /config"+orders, "")
			if seen != c.Plan && seen != c.Releases[0].EndPlan {
				t.Errorf("%s: the dry run has another plan than the configuration", tt.request)
			}

			r.send(200, "PUT /config"+orders, "a: 4\n")
			r.wantRefusal(409, "plan-changed", tt.request+"&ifPlan="+seen, tt.body)
			equal(t, tt.request, call[opsv1.Config](r, 200, "GET /config"+orders, "").Newest, 4)
			r.send(400, tt.request+"&ifPlan=", tt.body)
			r.send(400, tt.request+"&if-plan="+seen, tt.body)
			r.send(200, tt.request+"&ifPlan="+preview(), tt.body)
		})
	}
}

func TestPlanOfAnApplyCoversItsPruning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		const request = `{"source": "git", "prune": true, %s "changes": [{"dataId": "a", "content": "1"}]}`
		preview := func() string {
			return call[opsv1.ConfigOutcomes](r, 200, "POST /configs/apply", fmt.Sprintf(request, `"dryRun": true,`)).Plan
		}
		confirmation := func(plan string) string { return fmt.Sprintf(request, `"ifPlan": "`+plan+`",`) }
		seen := preview()
		r.send(200, "PUT /config?dataId=b&source=git", "1")
		r.wantRefusal(409, "plan-changed", "POST /configs/apply", confirmation(seen))
		r.send(400, "POST /configs/apply?ifPlan="+seen, fmt.Sprintf(request, ""))
		done := call[opsv1.ConfigOutcomes](r, 200, "POST /configs/apply", confirmation(preview()))
		equal(t, "counts", done.Counts, map[string]int{"created": 1, "deleted": 1})
	})
}

func TestStopEndsOnlyItsRollout(t *testing.T) {
	stopOf := func(r rig) string {
		return "DELETE /config/gray" + orders + "&gray=percent&ifPlan=" + call[opsv1.Config](r, 200, "GET /config"+orders, "").Releases[0].EndPlan
	}
	inRollout(t, func(ann, _ rig) {
		stop := stopOf(ann)
		equal(t, "percent", ann.wantRollout(12*time.Second, opsv1.RolloutRunning, "").Percent, 50)
		ann.send(200, stop, "")
		ann.wantRefusal(409, "plan-changed", stop, "")
	})
	inRollout(t, func(ann, bob rig) {
		stop := stopOf(ann)
		ann.wantRollout(wholeRollout, opsv1.RolloutPromoted, "")
		bob.send(200, startOrders, "newer")
		ann.wantRefusal(409, "plan-changed", stop, "")
		ann.wantRollout(time.Second, opsv1.RolloutRunning, "")
	})
}

func TestRolloutStartsOnlyAsPlanned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		r.withListeners("orders.yaml", 20)
		start := func() string {
			return startOrders + "&ifPlan=" + call[opsv1.Config](r, 200, "GET /config"+orders, "").Plan
		}
		seen := start()
		r.send(200, "PUT /config/gray"+orders+"&tag=t", "tagged")
		r.wantRefusal(409, "plan-changed", seen, "new")
		r.send(200, start(), "new")
		r.wantRollout(wholeRollout, opsv1.RolloutPromoted, "")
	})
}
