package v1

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestFail(t *testing.T) {
	var log bytes.Buffer
	api := &API{log: slog.New(slog.NewTextHandler(&log, nil)), generation: func() registry.Generation { return registry.Generation1 }}
	check := func(fail func(*httpd.Exchange, error), err error, status int, text string) {
		t.Helper()
		server := httpapitest.Server(t, httpd.DefaultConfig(), httpd.Hooks{}, httpd.Get("/call", httpd.Open, func(x *httpd.Exchange) { fail(x, err) }))
		got := httpapitest.Ask(t, server, httpapitest.WireRequest{Method: "GET", Target: "/call"})
		if got.Status != status || got.Body != "caused: "+text+";" {
			t.Errorf("%#v: got %d %q, want %d %q", err, got.Status, got.Body, status, text)
		}
	}
	refused := func(code command.Code) error {
		return fmt.Errorf("wrapped: %w", command.Refuse(code, "", "", "the text"))
	}
	for status, codes := range map[int][]command.Code{
		400: {
			command.InvalidArgument, command.InvalidServiceName, command.InvalidClusterName, command.MetadataTooLarge,
			command.InvalidSelector, command.ServiceExists, command.ServiceNotEmpty, command.KindMismatch, command.HealthChecked,
			command.RegistrationDisabled, command.NamespaceExists, command.NamespaceNotFound, command.NamespaceNotEmpty,
			command.InvalidSwitch, command.UnknownSwitch, command.LimitExceeded,
		},
		500: {
			command.InvalidWeight, command.InvalidMetadata, command.ServiceNotFound, command.Unavailable, command.ServiceDisabled,
			command.ClusterNotFound, command.InstanceNotFound, command.ClientClosed, command.MalformedSwitch,
		},
	} {
		for _, code := range codes {
			check(api.fail, refused(code), status, "the text")
		}
	}
	for _, code := range []command.Code{command.ServiceNotFound, command.ClusterNotFound, command.InstanceNotFound} {
		check(api.failGet, refused(code), 404, "the text")
	}
	check(api.failGet, refused(command.InvalidArgument), 400, "the text")

	check(api.fail, errors.New("disk /var/x is full"), 500, httpd.InternalErrorText)
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "disk /var/x is full") {
		t.Errorf("logged %q", text)
	}
}
