package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// registries are the two servers of a mirror: first that of --from, then that of --server.
type registries struct {
	flags   *sourceFlags
	clients [2]*remote.Client
	admins  [2]*admin.Server
	closers []func()
}

// open returns both registries. It sends no request. The caller closes them.
func (f *sourceFlags) open(ctx context.Context, c *remote.Client) (*registries, error) {
	other, err := f.connect(ctx, c)
	if err != nil {
		return nil, err
	}
	r := &registries{flags: f, clients: [2]*remote.Client{other, c}}
	for side, client := range r.clients {
		server, done := client.Admin(0)
		r.admins[side] = server
		r.onClose(done)
	}
	return r, nil
}

// onClose adds a function that close calls.
func (r *registries) onClose(f func()) { r.closers = append(r.closers, f) }

func (r *registries) close() {
	for _, f := range slices.Backward(r.closers) {
		f()
	}
}

// unlessAway returns an error that waiting does not mend, such as a wrong password. It only prints
// the error of a registry that is away, because a mirror waits for that registry.
func (r *registries) unlessAway(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	_, advised := errors.AsType[*remote.AdvisedError](err)
	refused, answered := errors.AsType[*remote.StatusError](err)
	if advised || answered && refused.Status <= http.StatusNotImplemented {
		return err
	}
	fmt.Fprintf(r.clients[1].Notes, "waiting for a registry: %v\n", err)
	return nil
}
