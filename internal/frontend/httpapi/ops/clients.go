package ops

import (
	"cmp"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// clients answers GET /rollcall/v1/clients. Parameters: sdk, version (2.5 matches every 2.5.x),
// protocol (grpc, http or udp), search, service, group, namespace, within, offset, limit. Without a namespace it
// lists the clients of all namespaces, or of the public one if a service is given.
func (a *API) clients(x *httpd.Exchange) (any, error) {
	p := x.Params()
	f, err := clientFilter(p)
	var offset, limit int
	if err == nil {
		offset, limit, err = window(p)
	}
	in, localErr := a.inspector(x)
	if err = cmp.Or(err, localErr); err != nil {
		return nil, err
	}
	out, err := in.Within(within(p)).Clients(x.Context(), f, offset, limit)
	return out, opswire.During("list the clients", err)
}

func clientFilter(p *httpd.Params) (naming.ClientFilter, error) {
	key := selection(p)
	f := naming.ClientFilter{
		Protocol: registry.Protocol(p.Optional("protocol", "")), SDK: p.Optional("sdk", ""),
		Version:   strings.TrimPrefix(p.Optional("version", ""), "v"),
		Namespace: key.Namespace, Group: key.Group, Service: key.Name,
		Search: strings.ToLower(p.Optional("search", "")), User: p.Optional("user", ""),
	}
	if namespace := within(p); namespace != "" {
		f.Namespace = namespace
	}
	switch f.Protocol {
	case "", registry.ProtocolGRPC, naming.ProtocolHTTP, registry.ProtocolUDP:
		return f, nil
	default:
		return f, invalid("protocol: %q must be grpc, http or udp", f.Protocol)
	}
}

// client answers GET /rollcall/v1/clients/{id}: one client with a page of its
// instances and one of its subscriptions. Parameters: offset, limit.
func (a *API) client(x *httpd.Exchange) (any, error) {
	offset, limit, err := window(x.Params())
	in, localErr := a.inspector(x)
	if err = cmp.Or(err, localErr); err != nil {
		return nil, err
	}
	id := x.PathValue("id")
	out, ok, err := in.Client(x.Context(), id, offset, limit)
	switch {
	case err != nil:
		return nil, opswire.During("look at the clients", err)
	case !ok:
		return nil, opswire.NewRefusal(404, phrase.New("client-not-found", "there is no client %{id}s%s",
			"客户端 {id} 不存在或已断开连接。", id, unanswered(out.Unanswered)))
	default:
		return out, nil
	}
}
