package remote

import (
	"testing"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

func TestOnlyHealthChecksFollowTheListenVariable(t *testing.T) {
	p := &program.Process{Environ: []string{"ROLLCALL_LISTEN=:8858"}}
	for want, cmd := range map[string]*cobra.Command{DefaultServer: {}, "http://127.0.0.1:8858": AsHealthCheck(&cobra.Command{})} {
		c, err := newClient(p, Command(p, cmd, nil))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Server().String(); got != want {
			t.Errorf("got the server %s, want %s", got, want)
		}
	}
}

func TestLocalServer(t *testing.T) {
	for listen, want := range map[string]string{
		"": DefaultServer, ":0": DefaultServer, "tcp://10.0.0.1:8848": DefaultServer,
		":8858": "http://127.0.0.1:8858", "[::]:8858": "http://127.0.0.1:8858", "[::1]:8858, :1": "http://[::1]:8858", ":1, :8848": DefaultServer,
	} {
		if got := localServer(func(string) string { return listen }); got != want {
			t.Errorf("%q: got %s, want %s", listen, got, want)
		}
	}
}
