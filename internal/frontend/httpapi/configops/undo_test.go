package configops

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestRollbackToATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		keys := []string{"namespace=dev&group=g&dataId=a.yml", "namespace=dev&group=g&dataId=b", "namespace=dev&group=h&dataId=a.yml", "namespace=prod&group=g&dataId=a.yml"}
		publish := func(content string) {
			for _, k := range keys {
				r.send(200, "PUT /config?force=true&"+k, content)
			}
			time.Sleep(time.Minute)
		}
		contents := func() (list []string) {
			for _, k := range keys {
				list = append(list, r.send(200, "GET /config?raw=true&"+k, ""))
			}
			return list
		}
		publish("broken") // a rollback does not check the syntax again
		to := time.Now().Add(-time.Second)
		publish("new")
		rollback := "POST /configs/rollback?to=" + url.QueryEscape(to.Format(time.RFC3339))

		r.send(400, "POST /configs/rollback?namespace=dev&to=whenever", "")
		reader := r.as("bob", "r dev:*:*")
		reader.send(403, rollback+"&namespace=dev&confirm=true", "")
		plan := call[opsv1.ConfigRollback](reader, 200, rollback+"&namespace=dev&dryRun=true", "")
		equal(t, "plan", []any{plan.To, plan.DryRun, plan.Counts}, []any{to.UnixMilli(), true, map[string]int{"updated": 3}})
		equal(t, "after the plan", contents(), []string{"new", "new", "new", "new"})

		r.send(200, rollback+"&confirm=true&"+keys[0], "")
		equal(t, "one configuration", contents(), []string{"broken", "new", "new", "new"})
		r.send(200, rollback+"&confirm=true&namespace=dev&group=g", "")
		equal(t, "a group", contents(), []string{"broken", "broken", "new", "new"})
		if got := call[opsv1.Config](r, 200, "GET /config?"+keys[1], "").Message; !strings.HasPrefix(got, "rollback to 2000-") {
			t.Errorf("the message is %q", got)
		}
	})
}

func TestRollbackLeavesOutExceptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		publish := func(content string, names ...string) {
			for _, name := range names {
				r.send(200, "PUT /config?namespace=dev&group=g&dataId="+name, content)
			}
			time.Sleep(time.Hour)
		}
		publish("old", "mine", "theirs")
		publish("new", "mine", "theirs", "created")
		const all = "POST /configs/rollback?namespace=dev&to=90m"
		const some = all + "&except=g/theirs,g/created"
		r.send(400, all+"&except=theirs", "")
		whole := call[opsv1.ConfigRollback](r, 200, all+"&dryRun=true", "")
		r.send(409, some+"&ifPlan="+whole.Plan, "")
		part := call[opsv1.ConfigRollback](r, 200, some+"&dryRun=true", "")
		r.send(200, "PUT /config?namespace=dev&group=g&dataId=theirs", "newer") // which does not outdate the plan
		r.send(200, some+"&ifPlan="+part.Plan, "")
		for name, want := range map[string]string{"mine": "old", "theirs": "newer", "created": "new"} {
			equal(t, name, r.send(200, "GET /config?raw=true&namespace=dev&group=g&dataId="+name, ""), want)
		}
	})
}

func TestRollbackThatDeletesEverythingNeedsConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		time.Sleep(time.Hour)
		for _, name := range []string{"a", "b", "c"} {
			r.send(200, "PUT /config?namespace=dev&dataId="+name, "x")
		}
		const rollback = "POST /configs/rollback?namespace=dev&to=10m"
		if plan := call[opsv1.ConfigRollback](r, 200, rollback+"&dryRun=true", ""); plan.Danger == "" {
			t.Errorf("the plan is %+v", plan)
		}
		r.send(409, rollback, "")
		equal(t, "configurations", len(r.names("GET /configs?namespace=dev")), 3)
		r.send(200, rollback+"&confirm=true", "")
		equal(t, "configurations", r.names("GET /configs?namespace=dev"), nil)
	})
}

func TestConfirmationUndoesOnlyItsPreview(t *testing.T) {
	for name, meanwhile := range map[string]string{
		"a previewed key changes": "PUT /config?namespace=dev&dataId=a",
		"another key changes":     "PUT /config?namespace=dev&dataId=b",
		"a key is created":        "PUT /config?namespace=dev&dataId=c",
		"a gray release begins":   "PUT /config/gray?namespace=dev&dataId=a&tag=t",
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRigInMemory(t)
			r.send(200, "PUT /config?namespace=dev&dataId=a", "1")
			r.send(200, "PUT /config?namespace=dev&dataId=b", "1")
			time.Sleep(time.Hour)
			r.send(200, "PUT /config?namespace=dev&dataId=a", "2")
			const rollback = "POST /configs/rollback?namespace=dev&to=10m"
			preview := func() string { return call[opsv1.ConfigRollback](r, 200, rollback+"&dryRun=true", "").Plan }
			seen := preview()
			r.send(200, "PUT /config?namespace=prod&dataId=a", "outside the scope")
			equal(t, "the plan", preview(), seen)

			r.send(200, meanwhile, "3")
			equal(t, name, call[opsv1.Error](r, 409, rollback+"&confirm=true&ifPlan="+seen, "").ErrorCode.Code, "plan-changed")
			r.send(400, rollback+"&ifPlan=", "")
			r.send(400, rollback+"&if_plan="+seen, "")
			r.send(200, rollback+"&ifPlan="+preview(), "")
		})
	}
}

func TestRollbackIntoARolloutNamesAnEarlierTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		const k = "?namespace=dev&dataId=a"
		var times []int64 // of the requests
		for _, request := range []string{
			"PUT /config" + k, "PUT /config/gray" + k + "&percent=5", "DELETE /config/gray" + k,
			"PUT /config/gray" + k + "&percent=10", "PUT /config/gray" + k + "&percent=50", "POST /config/promote" + k,
		} {
			time.Sleep(time.Minute)
			times = append(times, time.Now().UnixMilli())
			r.send(200, request, fmt.Sprint("content ", min(len(times), 4)))
		}
		preview := func(to int64) opsv1.ConfigRollback {
			return call[opsv1.ConfigRollback](r, 200, fmt.Sprint("POST /configs/rollback?namespace=dev&dryRun=true&to=", to), "")
		}
		within := preview(times[5] - 1)
		equal(t, "before the promotion", []any{within.Earlier, within.Danger, len(within.Outcomes)}, []any{times[3] - 1, "", 2})
		before := preview(within.Earlier)
		equal(t, "before the first step", []any{before.Earlier, len(before.Outcomes)}, []any{int64(0), 1})
	})
}

func TestRollbackNamesMCPServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		const id, damaged = "7935b905-eefc-46d8-b15d-675a3f7c0c30", "00000000-0000-4000-8000-000000000000"
		const publish = "PUT /config?force=true&namespace=dev&group=mcp-server-versions&dataId="
		const index = `{"name":"weather","versionDetails":[{"version":"1"}]}`
		rollback := "POST /configs/rollback?namespace=dev&dryRun=true&to=" + url.QueryEscape(time.Now().Add(time.Second).Format(time.RFC3339))
		time.Sleep(time.Minute)
		r.send(200, publish+id+"-mcp-versions.json", index)
		r.send(200, publish+damaged+"-mcp-versions.json", "{}")
		r.send(200, publish+"0:provider:-mcp-versions.json", index)
		equal(t, "names", call[opsv1.ConfigRollback](r, 200, rollback, "").RemovedMCPServers, []string{damaged, "weather"})
		equal(t, "names for a writer", call[opsv1.ConfigRollback](r.as("bob", "w dev:*:*"), 200, rollback, "").RemovedMCPServers, []string{damaged, id})
	})
}
