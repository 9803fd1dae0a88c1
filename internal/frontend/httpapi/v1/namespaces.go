package v1

import (
	"errors"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Values that 1.x shows for a namespace and that have no effect here. Source: Nacos
// NamespaceController.
const (
	namespaceQuota = 200
	globalType     = 0 // type of the default namespace
	customType     = 2 // type of all others
)

// namespaceViews answers GET /console/namespaces with the list of namespaces, with one
// namespace (show=all), or with whether an ID is in use (checkNamespaceIdExist=true).
func (a *API) namespaceViews(x *httpd.Exchange) {
	p := x.Params()
	show, _ := p.Raw("show")
	exists, _ := p.Raw("checkNamespaceIdExist")
	switch {
	case show == "all":
		a.namespaceView(x)
	case exists == "true":
		a.namespaceExists(x)
	default:
		a.namespaceList(x)
	}
}

// namespaceList answers with all namespaces, the default one first. Its ID is empty
// here.
func (a *API) namespaceList(x *httpd.Exchange) {
	list := []namespaceJSON{a.describePublic()}
	for _, n := range a.core.Namespaces() {
		list = append(list, a.describeNamespace(x, n))
	}
	values.AnswerRest(x, list)
}

// namespaceView answers with one namespace.
func (a *API) namespaceView(x *httpd.Exchange) {
	id, err := x.Params().Bound("namespaceId")
	if err != nil {
		a.fail(x, err)
		return
	}
	if strings.TrimSpace(id) == "" {
		public := a.describePublic()
		if !a.isModern() { // recorded: console-ns-bad
			public.Name = "Public"
			public.Description = new("Public Namespace")
		}
		values.Answer(x, 200, public)
		return
	}
	n, ok := a.core.NamespaceByID(id)
	if !ok { // recorded: console-ns-bad; also for the ID public
		a.failAs(x, 500,
			command.Refuse(command.NamespaceNotFound, "namespaceId", id, "namespace %s does not exist", id), command.NamespaceNotFound)
		return
	}
	values.Answer(x, 200, a.describeNamespace(x, n))
}

// namespaceExists answers whether a namespace with this ID was created.
func (a *API) namespaceExists(x *httpd.Exchange) {
	id, err := x.Params().Bound("customNamespaceId")
	if err != nil {
		a.fail(x, err)
		return
	}
	_, ok := a.core.NamespaceByID(id)
	answerBool(x, ok)
}

// createNamespace answers POST /console/namespaces: false if the ID is invalid or in
// use. Without an ID the server chooses one.
func (a *API) createNamespace(x *httpd.Exchange) {
	p := x.Params()
	id, err := p.Bound("customNamespaceId")
	if err != nil {
		a.fail(x, err)
		return
	}
	n, err := namespaceOf(p, "namespaceName")
	if err != nil {
		a.fail(x, err)
		return
	}
	n.ID = strings.TrimSpace(id)
	if n.ID == "" {
		n.ID = values.NewNamespaceID()
	}
	err = a.core.CreateNamespace(x.Context(), cause(x, "create namespace"), n)
	err = withLabelParam(err, "namespaceName")
	_, isInvalidID := errors.AsType[*naming.InvalidNamespace](err)
	if err != nil && !isInvalidID && !command.HasCode(err, command.NamespaceExists) {
		a.fail(x, err)
		return
	}
	answerBool(x, err == nil)
}

// updateNamespace answers PUT /console/namespaces. As in 1.4.8, the answer is true even
// if the namespace does not exist.
func (a *API) updateNamespace(x *httpd.Exchange) {
	p := x.Params()
	id, err := p.Bound("namespace")
	if err != nil {
		a.fail(x, err)
		return
	}
	n, err := namespaceOf(p, "namespaceShowName")
	if err == nil {
		n.ID = id
		err = a.core.UpdateNamespace(x.Context(), cause(x, "update namespace"), n)
		err = withLabelParam(err, "namespaceShowName")
	}
	if err != nil && !command.HasCode(err, command.NamespaceNotFound) {
		a.fail(x, err)
		return
	}
	answerBool(x, true)
}

// deleteNamespace answers DELETE /console/namespaces. As in 1.4.8, the answer is true
// even if the namespace does not exist.
func (a *API) deleteNamespace(x *httpd.Exchange) {
	id, err := x.Params().Bound("namespaceId")
	if err == nil {
		err = a.core.DeleteNamespace(x.Context(), cause(x, "delete namespace"), id)
	}
	if err != nil && !command.HasCode(err, command.NamespaceNotFound) {
		a.fail(x, err)
		return
	}
	answerBool(x, true)
}

// namespaceOf reads the name and the description of a namespace. The parameter for the
// name differs between calls.
func namespaceOf(p *httpd.Params, nameParam string) (registry.Namespace, error) {
	name, err := p.Bound(nameParam)
	if err != nil {
		return registry.Namespace{}, err
	}
	n := registry.Namespace{Name: name}
	if desc, sent := p.Raw("namespaceDesc"); sent {
		n.Description = &desc
	}
	return n, nil
}

// withLabelParam turns the refusal of a name or description into the error of its parameter. It returns
// other errors unchanged.
func withLabelParam(err error, nameParam string) error {
	faults, ok := errors.AsType[*naming.InvalidNamespace](err)
	switch {
	case ok && faults.Name != nil:
		return values.LabelError(nameParam, faults.Name)
	case ok && faults.Description != nil:
		return values.LabelError("namespaceDesc", faults.Description)
	}
	return err
}

type namespaceJSON struct {
	ID          string  `json:"namespace"`
	Name        string  `json:"namespaceShowName"`
	Quota       int     `json:"quota"`
	Configs     int     `json:"configCount"`
	Type        int     `json:"type"`
	Description *string `json:"namespaceDesc"`
}

func (a *API) describePublic() namespaceJSON {
	return namespaceJSON{
		Name: registry.DefaultNamespace, Description: new("Default Namespace"), Quota: namespaceQuota, Configs: a.configCount.Of(""), Type: globalType,
	}
}

// describeNamespace includes the description only if the caller has a permission in the namespace.
func (a *API) describeNamespace(x *httpd.Exchange, n registry.Namespace) namespaceJSON {
	described := namespaceJSON{ID: n.ID, Name: n.Name, Quota: namespaceQuota, Configs: a.configCount.Of(n.ID), Type: customType}
	if x.Caller().Rights().InNamespace(n.ID) {
		described.Description = n.Description
	}
	return described
}

func answerBool(x *httpd.Exchange, b bool) {
	x.Scratch = strconv.AppendBool(x.Scratch[:0], b)
	x.JSON(200, x.Scratch)
}
