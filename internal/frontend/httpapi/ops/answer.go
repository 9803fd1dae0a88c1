package ops

import (
	"errors"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// unanswered returns a clause that names the members of a cluster that did not answer, or "".
func unanswered(members []opsv1.Unanswered) string {
	if len(members) == 0 {
		return ""
	}
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = m.Server
	}
	return "; these members did not answer: " + strings.Join(names, ", ")
}

// noService returns the refusal for a service that does not exist, with the services of the same name in other
// groups and namespaces.
func (a *API) noService(x *httpd.Exchange, key registry.ServiceKey) error {
	r := opswire.NewRefusal(404, phrase.New("service-not-found", "there is no service %{name}s in namespace %{namespace}s",
		"命名空间 {namespace} 中没有服务 {name}。", key.Grouped(), key.Namespace))
	r.Body.Elsewhere = a.cfg.Inspector.For(x.Caller().Rights).Namesakes(key)
	return r
}

// duringChange is like [opswire.During], but a refusal of the domain or of a parameter keeps its own text.
func duringChange(action string, err error) error {
	if refused, ok := errors.AsType[*command.Error](err); ok {
		return refused
	}
	if _, ok := errors.AsType[*opswire.Refusal](err); ok {
		return err
	}
	return opswire.During(action, err)
}
