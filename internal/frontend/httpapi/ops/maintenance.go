package ops

import (
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// maintenance answers GET /rollcall/v1/maintenance. Parameter: namespace (* for all).
func (a *API) maintenance(x *httpd.Exchange) (any, error) {
	namespace := listedNamespace(x.Params())
	marks := slices.DeleteFunc(a.cfg.Naming.Marks(), func(m *registry.Mark) bool {
		return namespace != "" && m.Namespace != "" && m.Namespace != namespace
	})
	list := a.cfg.Inspector.For(x.Caller().Rights).OutOfTraffic(namespace)
	list.Maintenance = visibleMarks(x.Caller().Rights(), marks)
	list.Leaderless = a.isLeaderless()
	return list, nil
}

func (a *API) isLeaderless() bool { return a.cfg.Self != nil && a.cfg.Self.Leaderless() }

// visibleMarks returns the marks of the namespaces in which a user may read or write a service.
func visibleMarks(rights *auth.Rights, marks []*registry.Mark) []opsv1.Maintenance {
	out := []opsv1.Maintenance{}
	for _, m := range marks {
		if rights.AllowSome(auth.Read|auth.Write, auth.Resource{Namespace: m.Namespace}) {
			mark := inspect.WireMark(m)
			mark.Forbidden = !mayEndMark(rights, mark)
			out = append(out, *mark)
		}
	}
	return out
}

func mayEndMark(rights *auth.Rights, mark *opsv1.Maintenance) bool {
	return rights.AllowInstanceChange(auth.Resource{Namespace: mark.Namespace}, 0)
}
