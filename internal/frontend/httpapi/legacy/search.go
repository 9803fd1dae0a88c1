package legacy

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// searchDom lists the services of a namespace whose name or owners match a regular
// expression.
func (a *API) searchDom(x *httpd.Exchange) {
	p := x.Params()
	text, err := p.Required("expr")
	if err != nil {
		a.fail(x, err)
		return
	}
	doms, err := a.search(registry.NamespaceID(p.Optional("namespaceId", "")), text)
	if err != nil {
		a.fail(x, err)
		return
	}
	answerList(x, "doms", doms)
}

func (a *API) search(namespace, expression string) ([]string, error) {
	pattern, err := values.NewSearch("expr", expression)
	if err != nil {
		return nil, err
	}
	doms := []string{}
	keys, _ := a.core.Services(namespace, "", 0, -1)
	for _, key := range keys {
		view := a.core.Service(key)
		if view == nil { // removed since
			continue
		}
		name := shown(key)
		found, err := pattern.Matches(name + ":[" + strings.Join(legacyOf(view.Info).Owners, ", ") + "]")
		if err != nil {
			return nil, err
		}
		if found {
			doms = append(doms, name)
		}
	}
	return doms, nil
}
