package grpcapi

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/command/commandtest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The durable log fails with each error in turn.
func TestFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fault error
		var log bytes.Buffer
		r := newRig(t, func(d *Deps) {
			d.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
			failing := commandtest.Log(func([]byte, uint64, int64) command.Result { return command.Result{Err: fault} })
			store := registry.NewStore(registry.DefaultConfig(), naming.Sinks(nil))
			d.Core = naming.New(naming.DefaultConfig(), store, failing, bubbleClock{}, naming.NoHooks{}, d.Log)
		})
		c, _ := r.join()
		refused := func(code command.Code) error { return command.Refuse(code, "", "a_b", "the text") }
		for _, tt := range []struct {
			err     error
			code    int
			message string
		}{
			{refused(command.RefusedName), 400, "Param check invalid:the text"},
			{refused(command.MetadataTooLarge), 400, "Param check invalid:the text"},
			{refused(command.KindMismatch), 400, "errCode: 400, errMsg: the text "},
			{refused(command.ClientClosed), -401, "errCode: -401, errMsg: Client [" + string(c.id()) + "] connection already disconnect, can't register ephemeral instance. "},
			{refused(command.InvalidClusterName), 400, "Instance 'clusterName' should be characters with only 0-9a-zA-Z-. (current: a_b)"},
			{refused(command.LimitExceeded), 500, "the text"},
			{refused(command.RegistrationDisabled), 500, "the text"},
			{refused(command.ServiceDisabled), 500, "the text"},
			{refused(command.Unavailable), 500, "the text"},
			{refused(command.InvalidWeight), 400, "the text"},
			{errors.New("disk /var/x is full"), 500, "internal error; see the server's log"},
		} {
			fault = tt.err
			got := c.call(grpcv2.PersistentInstance, `{"namespace":"public","serviceName":"orders","groupName":"g","type":"registerInstance","instance":{"ip":"10.1.1.1","port":80}}`)
			if got.code() != tt.code || got.body["message"] != tt.message {
				t.Errorf("%#v: got %s, want %d %q", tt.err, got, tt.code, tt.message)
			}
		}
		if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "disk /var/x is full") {
			t.Errorf("logged %q", text)
		}
	})
}
