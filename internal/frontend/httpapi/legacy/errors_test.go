package legacy

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestFail(t *testing.T) {
	var log bytes.Buffer
	api := &API{log: slog.New(slog.NewTextHandler(&log, nil))}
	refused := func(code command.Code) error { return command.Refuse(code, "dom", "DEFAULT_GROUP@@a", "the text") }
	for _, tt := range []struct {
		err    error
		status int
		body   string
	}{
		{illegal("the text"), 400, "the text\n"},
		{missing("the text"), 404, "the text"},
		{fmt.Errorf("wrapped: %w", impossible("the text")), 500, "the text"},
		{httpd.WrongType("port", "x", httpd.TypeInt), 400, "Param 'port' is illegal, \"x\" is not a 32-bit integer.\n"},
		{refused(command.InvalidMetadata), 400, "the text"},
		{refused(command.ServiceDisabled), 500, "domain is disabled now."},
		{refused(command.RegistrationDisabled), 500, "Adding IP for dom is forbidden now."},
		{refused(command.MalformedSwitch), 500, "Param 'json' is illegal, it has a switch with a value of the wrong type."},
		{refused(command.ServiceNotFound), 404, "dom not found: a"},
		{refused(command.LimitExceeded), 400, "the text\n"},
		{errors.New("disk /var/x is full"), 500, httpd.InternalErrorText},
	} {
		got := ask(t, "", func(x *httpd.Exchange) { api.fail(x, tt.err) })
		if got.Status != tt.status || got.Body != tt.body {
			t.Errorf("%#v: got %d %q, want %d %q", tt.err, got.Status, got.Body, tt.status, tt.body)
		}
	}
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "disk /var/x is full") {
		t.Errorf("logged %q", text)
	}
}
