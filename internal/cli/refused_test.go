package cli

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// listenAs starts a client of the application shop that listens to o.yaml.
func (w *workplace) listenAs(namespace string, options ...rollcall.Option) {
	w.t.Helper()
	client, err := configs.New(append(options, rollcall.WithServers(w.server.Addr()), rollcall.WithGRPCPort(w.grpcPort()), rollcall.WithProtocol(rollcall.GRPC),
		rollcall.WithNamespace(namespace), rollcall.WithAppName("shop"), rollcall.WithTimeout(patience))...)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { client.Close() })
	if _, err := client.Watch(w.t.Context(), configs.Key{DataID: "o.yaml"}); err != nil {
		w.t.Fatal(err)
	}
	waittest.Until(w.t, "the client listens", func() bool {
		return strings.Contains(w.run("config status o.yaml", exitOK).stdout, "shop")
	})
}

func TestRefusedListenersFailTheWait(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, withLogin).with("ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+passwordFile(t, testPassword))
	w.pipe("the old password", "users add app --new-password-file -", exitOK)
	w.run("roles add apps app", exitOK)
	w.run("permissions add apps r prod:*:*", exitOK)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.listenAs("prod", rollcall.WithUserPassword("app", "the old password"))

	w.pipe("the new password", "users password app --new-password-file -", exitOK, "clients of app get no updates until they log in again", "connections: 1 (shop)")
	w.pipe("a: 2", "config publish o.yaml --wait-timeout 2s", exitFailed, "1 of 1 listener did not fetch it", "1 of them are denied access")
	w.run("config status o.yaml", exitOK, "Up to date: 0 of 1", "shop", "access denied")
	w.pipe("a: 3", "config rollout o.yaml -", exitFailed, "nothing was published", "denies access to 1 of 1")

	poll := url.Values{"Listening-Configs": {"p.yaml\x02DEFAULT_GROUP\x02\x02prod\x01"}}
	waittest.Until(t, "a poll without credentials is shown", func() bool {
		answer, err := http.PostForm("http://"+w.server.Addr()+"/nacos/v1/cs/configs/listener", poll)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
		return answer.StatusCode == http.StatusForbidden && strings.Contains(w.run("config status", exitOK).stdout, "p.yaml")
	})
}

func TestStatusNamesClientsThatWaitElsewhere(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run("namespaces add --name live prod", exitOK)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.listenAs("live")
	w.run("config status o.yaml", exitOK, "No client listens.", "listen to this data ID in a group or namespace where it does not exist", "shop", "live is the display name of a namespace; its ID is prod")
}
