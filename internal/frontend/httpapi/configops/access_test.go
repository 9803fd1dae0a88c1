package configops

import (
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestAccess(t *testing.T) {
	isEndless := func(r httpd.Route) bool { return r.Path == base+"/configs/events" }
	httpapitest.CheckAccess(t, nil, slices.DeleteFunc(newRigInMemory(t).routes, isEndless))
}

func TestWriterWhoMayNotReadSeesNoContent(t *testing.T) {
	r := newRigInMemory(t)
	const k = "?namespace=dev&dataId=a"
	r.send(200, "PUT /config"+k, "secret")
	writer := r.as("bob", "w dev:*:*")
	equal(t, "difference", call[opsv1.ConfigOutcome](writer, 200, "PUT /config"+k+"&diff=true&dryRun=true", "new").Diff, "")
	equal(t, "the other change", call[opsv1.Error](writer, 409, "PUT /config"+k+"&ifVersion=7", "new").Config.Current, nil)
	equal(t, "writable", call[opsv1.Config](r, 200, "GET /config"+k, "").Writable, true)
	equal(t, "writable for a reader", call[opsv1.Config](r.as("carol", "r dev:*:*"), 200, "GET /config"+k, "").Writable, false)
}
