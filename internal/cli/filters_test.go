package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestUnknownApplicationInAFilterIsANote(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	w := newWorkplace(t, func(c *server.Config) {
		c.Notify.Targets = []server.NotifyTarget{{Format: "webhook", URL: receiver.URL, Applications: []string{"orders", "ordres"}}}
	})
	w.run("register orders 127.0.0.1:8080", exitOK)
	const typo = `In the filter applications, "ordres" matches no known application.`
	waittest.Until(t, "the note names only the misspelt application", func() bool {
		notes := w.run("problems --notes --kind notify-failing", exitOK).stdout
		return strings.Contains(notes, typo) && !strings.Contains(notes, `"orders"`)
	})
	w.run("notify test", exitOK, "delivered", typo)
	doctor := startWith(t, w.environ, "doctor") // its exit code depends on the disk of this machine
	doctor.waitFor("note     problems: A filter of the notification target webhook matches no application so far. " + typo)
}
