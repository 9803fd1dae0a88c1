package httpmode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Query returns the state of a service.
func (t *Transport) Query(ctx context.Context, s wire.Service) (wire.List, error) {
	d, err := t.anyDialect(ctx)
	if err != nil {
		return wire.List{}, err
	}
	list, _, err := t.query(ctx, d, s, udpTarget{})
	return list, err
}

// query requests the state of a service, and also returns the IP address of the server. If
// the server does not know the service, the list is empty.
func (t *Transport) query(ctx context.Context, d lister, s wire.Service, to udpTarget) (wire.List, netip.Addr, error) {
	if err := supports(d, s); err != nil {
		return wire.List{}, netip.Addr{}, err
	}
	list := wire.List{Service: s, Session: t.session.ID, Asked: true}
	r := d.list(s, to)
	if to.port != 0 && t.cfg.AppName != "" {
		r.query.Set("app", t.cfg.AppName) // Nacos 1.x shows subscribers with this parameter, not with the header
	}
	a, err := t.call(ctx, r)
	switch {
	case err != nil && wire.KindOf(err) == wire.NotFound:
		list.Raw = []byte(`{"hosts":[]}`)
		return list, netip.Addr{}, nil
	case err != nil:
		return wire.List{}, netip.Addr{}, err
	}
	list.Server = a.server.HTTP()
	if list.Raw, err = d.readList(a.body); err != nil {
		return wire.List{}, netip.Addr{}, &wire.Error{Kind: wire.BadAnswer, Server: list.Server, Err: err}
	}
	return list, a.from, nil
}

// supports returns an error if the server's generation does not support the service.
func supports(d lister, s wire.Service) error {
	if _, ok := d.(legacy); ok && s.Group != ungrouped {
		return &wire.Error{Kind: wire.Unsupported, Err: fmt.Errorf("the server speaks only the API of Nacos 0.9, which has no groups; use %s instead of group %q", ungrouped, s.Group)}
	}
	return nil
}

// RegisterPersistent registers an instance without heartbeats.
func (t *Transport) RegisterPersistent(ctx context.Context, s wire.Service, i wire.Instance) error {
	if err := t.change(ctx, s, func(d registrar) *request { return d.register(s, &i) }); err != nil {
		return err
	}
	return t.checkPersistent(ctx, s, i)
}

// DeregisterPersistent removes a persistent instance.
func (t *Transport) DeregisterPersistent(ctx context.Context, s wire.Service, i wire.Instance) error {
	err := t.change(ctx, s, func(d registrar) *request { return d.deregister(s, &i) })
	if err == nil || wire.KindOf(err) == wire.NotFound {
		t.forget(s, i.Key())
	}
	return err
}

// statePath reports the version of a server. Rollcall adds generationHeader to the answer.
const (
	statePath        = "/v1/console/server/state"
	generationHeader = "X-Rollcall-Generation"
)

// OverrideInstance changes an instance as an operator does in the console. Rollcall keeps what an update
// does not send, so it gets only Enabled, and the weight and tags of operators stay.
func (t *Transport) OverrideInstance(ctx context.Context, s wire.Service, i wire.Instance) error {
	d, err := t.anyDialect(ctx)
	if err != nil {
		return err
	}
	if _, old := d.(legacy); old {
		return nil // such servers have no operator overrides
	}
	update := v1{}.override(s, &i)
	if state, err := t.caller.do(ctx, &request{method: http.MethodGet, path: statePath}); err == nil && state.header.Get(generationHeader) != "" {
		update.query.Del("weight")
		update.query.Del("metadata")
	}
	_, err = t.caller.do(ctx, update)
	if kind := wire.KindOf(err); err != nil && (kind == wire.Unsupported || kind == wire.NotFound) { // Nacos 3.x
		var a answer
		if a, err = t.caller.do(ctx, v3{}.override(s, &i)); err == nil {
			err = t.checkResult(v3{}, a)
		}
	}
	if e, ok := errors.AsType[*wire.Error](err); ok && (strings.Contains(e.Message, "not found") || strings.Contains(e.Message, "not exist")) {
		return nil
	}
	return err
}

// RestoreOverride implements wire.Operator. Nacos 2.x and 3.x keep overrides of instances that
// are gone. Nacos 1.x does not, and an override would register the instance there. Rollcall has
// nothing to restore, because a value that equals the registered one is no override.
func (t *Transport) RestoreOverride(ctx context.Context, s wire.Service, i wire.Instance) error {
	a, err := t.caller.do(ctx, &request{method: http.MethodGet, path: statePath})
	switch kind := wire.KindOf(err); {
	case err != nil && (kind == wire.Unsupported || kind == wire.NotFound): // Nacos 3.x
		return t.OverrideInstance(ctx, s, i)
	case err != nil:
		return err
	case a.header.Get(generationHeader) != "":
		return nil
	}
	var server struct {
		Version string `json:"version"`
	}
	if err := json.Unmarshal(a.body, &server); err != nil {
		return fmt.Errorf("read %s: %w", statePath, err)
	}
	if !strings.HasPrefix(server.Version, "2.") && !strings.HasPrefix(server.Version, "3.") {
		return nil
	}
	return t.OverrideInstance(ctx, s, i)
}

// change sends a request that changes an instance.
func (t *Transport) change(ctx context.Context, s wire.Service, in func(registrar) *request) error {
	d, err := t.anyDialect(ctx)
	if err == nil {
		err = supports(d, s)
	}
	if err != nil {
		return err
	}
	a, err := t.call(ctx, in(d))
	if err != nil {
		return err
	}
	return t.checkResult(d, a)
}

// checkResult checks the JSON envelope of 3.x, which can contain an error although the status
// is 200.
func (t *Transport) checkResult(d dialect, a answer) error {
	if _, ok := d.(v3); !ok {
		return nil
	}
	var r result
	err := r.read(a.body)
	switch {
	case err == nil:
		return nil
	case r.Code == 0:
		return &wire.Error{Kind: wire.BadAnswer, Server: a.server.HTTP(), Err: err}
	}
	e := refusal(a.server, http.StatusOK, a.body)
	e.Attempts = 1
	return e
}

// Services returns a page of the services of a group, or of all groups. The 1.x call for
// all groups belongs to the console. Nacos 3.x does not have it, so its own call is tried
// next.
func (t *Transport) Services(ctx context.Context, namespace, group string, page, size int) (wire.ServicePage, error) {
	d, err := t.anyDialect(ctx)
	if err != nil {
		return wire.ServicePage{}, err
	}
	var a answer
	if _, old := d.(v1); old && group == "" {
		a, err = t.caller.do(ctx, d.services(namespace, group, page, size))
		if kind := wire.KindOf(err); err != nil && (kind == wire.Unsupported || kind == wire.NotFound) {
			d = v3{}
			a, err = t.caller.do(ctx, d.services(namespace, group, page, size))
		}
	} else {
		a, err = t.call(ctx, d.services(namespace, group, page, size))
	}
	if err != nil {
		return wire.ServicePage{}, err
	}
	found, err := d.readServices(a.body, namespace, group, page, size)
	if err != nil {
		return wire.ServicePage{}, &wire.Error{Kind: wire.BadAnswer, Server: a.server.HTTP(), Err: err}
	}
	return found, nil
}
