package server_test

import (
	"net/http"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

func TestStatusPort(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, func(c *server.Config) { c.StatusListen = "127.0.0.1:0" })
	for path, want := range map[string]int{
		"/livez": 200, "/readyz?strict": 200, "/metrics": 200,
		"/rollcall/v1/services": 404, "/nacos/v1/ns/instance/list?serviceName=a": 404, "/": 404,
	} {
		resp, err := http.Get("http://" + s.Addrs().Status.String() + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: status %d, want %d", path, resp.StatusCode, want)
		}
	}
}
