package cs

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
)

func TestAccess(t *testing.T) {
	api := New(Deps{Store: newRig(t, false).store, Log: slog.New(slog.DiscardHandler), HasNamespace: func(string) bool { return true }})
	httpapitest.CheckAccess(t, nil, api.Routes())
}

func TestPermissionForOneConfiguration(t *testing.T) {
	r := newRig(t, true)
	own := r.publish("dev/g/own", "mine")
	other := r.publish("dev/g/other", "secret")
	r = r.as("alice", "rw dev:g:config/own")
	const at = " /v1/cs/configs?tenant=dev&group=g&dataId="
	r.expect(200, "GET"+at+"own", "", "mine")
	r.expect(200, "POST"+at+"own&content=new", "", "true")
	r.ask(403, "GET"+at+"other", "")
	r.ask(403, "POST"+at+"other&content=new", "")
	r.ask(403, fmt.Sprintf("DELETE /v1/cs/configs?delType=ids&ids=%d,%d", own.ConfigID, other.ConfigID), "")
	r.ask(200, fmt.Sprintf("DELETE /v1/cs/configs?delType=ids&ids=%d,%[1]d", own.ConfigID), "")
	if r.store.Peek(keyOf("dev/g/own")).Exists() || !r.store.Peek(keyOf("dev/g/other")).Exists() {
		t.Error("the wrong configuration is deleted")
	}

	r.with("Long-Pulling-Timeout-No-Hangup", "true", "Content-Type", formType).polling().ask(200, pollRequest, probe("dev/g/other", ""))
	if got := r.accounts.LastRefusal(); !strings.Contains(got, "config/other") {
		t.Errorf("operators are not told of the forbidden listen: %q", got)
	}
}

func TestReaderChangesNothingByID(t *testing.T) {
	r := newRig(t, true)
	id := r.publish("dev/g/a", "x").ConfigID
	r = r.as("alice", "r *")
	for _, route := range []string{"/v1/cs/configs?delType=ids&", "/v3/admin/cs/config/batch?", "/v3/console/cs/config/batchDelete?"} {
		r.ask(403, fmt.Sprint("DELETE ", route, "ids=", id), "")
	}
	r.with("Content-Type", "application/json").ask(403, "POST /v1/cs/configs?clone=true&tenant=dev", fmt.Sprintf(`[{"cfgId":%d,"dataId":"b","group":"g"}]`, id))
	r.upload(403, "POST /v1/cs/configs?import=true&namespace=dev", []byte("refused before it is unpacked"))
}
