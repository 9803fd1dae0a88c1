//go:build unix

package compat

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// configSealed checks that an SDK gets opened contents, is not notified by the sealing, and does not loop.
func configSealed(t *testing.T, b *bench) {
	const dataID, first, second = "sealed.yaml", "password: 密码-one\n", "password: \"two: #2\"\n"
	p := b.driver.place("")
	s, c := b.serveClient(t, p)
	namespace := cmp.Or(p.namespace, "public")
	key := url.Values{"namespace": {namespace}, "group": {configGroup}, "dataId": {dataID}}
	if b.driver.logsIn {
		s.call("POST", "/rollcall/v1/permissions", url.Values{"role": {"sdks"}, "resource": {namespace + ":*:secret/" + dataID}, "action": {"r"}})
	}
	c.config("listen", dataID, "")
	s.send("PUT", "/rollcall/v1/config", key, first)
	c.awaitContent(dataID, first, listenWait+requestWait)
	before := c.received(dataID)

	s.send("POST", "/rollcall/v1/configs/seal", key, `{"configs":[{"group":"`+configGroup+`","dataId":"`+dataID+`","keys":["password"]}]}`)
	s.expectIdle()
	var status opsv1.ConfigStatus
	s.ask("/rollcall/v1/config/status", key, &status)
	if got := c.received(dataID); !slices.Equal(got, before) || status.Total == 0 || status.Current != status.Total {
		t.Errorf("after the sealing, the listener has got %q, and %d of %d are up to date", got, status.Current, status.Total)
	}
	if got := c.config("get", dataID, ""); got != first {
		t.Errorf("got %q, want %q", got, first)
	}
	if got := c.configOp("publish", dataID, first+"pool: 2\n", ""); got.Error == "" {
		t.Error("the SDK has published the opened content")
	}

	var next opsv1.SealedValue
	answer := s.send("POST", "/rollcall/v1/config/sealed-value", key, `{"key":"password","value":"two: #2"}`)
	if err := json.Unmarshal([]byte(answer), &next); err != nil {
		t.Fatal(err)
	}
	s.send("PUT", "/rollcall/v1/config", key, "password: "+next.Text+"\n")
	c.awaitContent(dataID, second, noticeWait)
	s.expectIdle()
}
