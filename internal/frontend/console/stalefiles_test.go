//go:build integration

package console_test

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/servertest"
)

func TestStaleFiles(t *testing.T) {
	s := servertest.New(t)
	report := func(file, fields string) {
		body := `{"file":"` + file + `","address":"10.0.0.7","run":"1","services":[{"namespace":"prod","group":"G","service":"billing"}],` + fields + `}`
		resp, err := http.Post(s.URL()+"/rollcall/v1/renders", "application/json", strings.NewReader(body))
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(resp, err)
		}
		_ = resp.Body.Close()
	}
	const failing = `"stale":{"cause":"refused","for":60000}`
	report("/inner/a.conf", failing)
	p := newTab(t, browser(t), s.URL()+"/#/overview?namespace=prod")
	const card = "main > .problems > li"
	p.see(card, "/inner/a.conf")
	p.click(card+" button", "Silence")
	p.fill("dialog input[name=reason]", "known")
	p.click("dialog footer button", "Silence")
	p.see(card, "Silenced until")
	report("/outer/a.conf", failing)
	p.see(card, "/outer/a.conf")
	p.until(`[...document.querySelectorAll(%q)].filter((e) => e.innerText.includes('Silenced until')).length === 1`, card)

	report("/outer/a.conf", `"exit":"failed"`)
	p.click(card+" button", "Resolve")
	p.see("dialog", "stops watching the file")
	p.click("dialog footer button", "Resolve")
	p.until(`document.querySelectorAll(%q).length === 1`, card)

	post(t, s, http.MethodPost, "/nacos/v1/cs/configs", "tenant=prod", "group=G", "dataId=app.yaml", "content=a: 1")
	ctx, cancel := context.WithCancel(t.Context())
	var following sync.WaitGroup
	defer following.Wait()
	defer cancel()
	following.Go(func() {
		_ = configs.Follow(ctx, configs.Key{Group: "G", DataID: "app.yaml"}, func(configs.Config) error { return errors.New("the check failed") }, nil,
			rollcall.WithServers(s.Addr()), rollcall.WithGRPCPort(netip.MustParseAddrPort(s.Addr()).Port()), rollcall.WithProtocol(rollcall.GRPC),
			rollcall.WithNamespace("prod"), rollcall.WithAppName("render:/etc/app.yaml"))
	})
	p.open("#/clients?namespace=prod")
	p.click("#clients a", "render:/etc/app.yaml")
	p.see("main .lines li", "Refused the version")
}
