package modern

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// NamespaceStyle holds the differences between 2.x and 3.x in showing namespaces.
type NamespaceStyle struct {
	// PublicID is the ID of the default namespace in lists.
	PublicID string
	// CustomType is the number of the type of all others.
	CustomType int
}

// Values that Nacos shows of a namespace and that have no effect here. Source: Nacos
// NamespaceOperationService.
const (
	publicDescription = "Default Namespace"
	namespaceQuota    = 200
)

// NamespaceList answers with all namespaces, the default one first. Only callers with a
// permission in a namespace get its description.
func (a *API) NamespaceList(s NamespaceStyle) httpd.Handler {
	return func(x *httpd.Exchange) {
		list := []namespaceJSON{a.describePublic(s.PublicID)}
		for _, n := range a.Core.Namespaces() {
			if !x.Caller().Rights().InNamespace(n.ID) {
				n.Description = nil
			}
			list = append(list, a.describeNamespace(n, s.CustomType))
		}
		a.Value(x, list)
	}
}

// Namespace answers with one namespace. The default one is shown with the ID in the
// request.
func (a *API) Namespace(s NamespaceStyle) httpd.Handler {
	return func(x *httpd.Exchange) {
		f := NewParams(x)
		id := f.Need("namespaceId")
		if err := f.Err(); err != nil {
			a.Fail(x, err)
			return
		}
		if id == "" || id == s.PublicID {
			a.Value(x, a.describePublic(id))
			return
		}
		n, ok := a.Core.NamespaceByID(id)
		if !ok {
			a.Fail(x, command.Refuse(command.NamespaceNotFound, "namespaceId", id, "namespace %s does not exist", id))
			return
		}
		a.Value(x, a.describeNamespace(n, s.CustomType))
	}
}

type namespaceJSON struct {
	ID          string  `json:"namespace"`
	Name        string  `json:"namespaceShowName"`
	Description *string `json:"namespaceDesc"`
	Quota       int     `json:"quota"`
	Configs     int     `json:"configCount"`
	Type        int     `json:"type"`
}

func (a *API) describePublic(id string) namespaceJSON {
	return a.describeNamespace(registry.Namespace{ID: id, Name: registry.DefaultNamespace, Description: new(publicDescription)}, 0)
}

func (a *API) describeNamespace(n registry.Namespace, kind int) namespaceJSON {
	return namespaceJSON{ID: n.ID, Name: n.Name, Description: n.Description, Quota: namespaceQuota, Configs: a.ConfigCount.Of(n.ID), Type: kind}
}

// CreateNamespace creates a namespace. Without an ID the server chooses one. exists returns
// the error for an ID that is in use.
func (a *API) CreateNamespace(exists func(id string) error) httpd.Handler {
	return func(x *httpd.Exchange) {
		n, err := namespaceForm(x, "namespaceId")
		if err == nil {
			err = a.createNamespace(x, n, exists)
		}
		a.True(x, err)
	}
}

// CreateNamespaceConsole is [API.CreateNamespace] for the console, whose parameter for
// the ID is customNamespaceId.
func (a *API) CreateNamespaceConsole(x *httpd.Exchange) {
	n, err := namespaceForm(x, "")
	if err == nil {
		n.ID, _ = x.Params().Get("customNamespaceId")
		err = a.createNamespace(x, n, RefuseTaken)
	}
	a.True(x, err)
}

// RefuseTaken returns the error with which 3.x says that a namespace exists.
func RefuseTaken(id string) error {
	if id == registry.DefaultNamespace {
		return &Fault{
			Status: 400, Code: NamespaceExists,
			Data: "namespaceId [" + id + "] is default namespace id and already exist.",
		}
	}
	return command.Refuse(command.NamespaceExists, "namespaceId", id, "namespace %s exists", id)
}

func (a *API) createNamespace(x *httpd.Exchange, n registry.Namespace, exists func(id string) error) error {
	n.ID = cmp.Or(n.ID, values.NewNamespaceID())
	if !isNamespaceName(n.Name) || n.ID == registry.DefaultNamespace {
		return cmp.Or(refuseNamespace(n, naming.CheckNewNamespace(n)), exists(n.ID))
	}
	err := a.Core.CreateNamespace(x.Context(), a.Cause(x, "create namespace"), n)
	if command.HasCode(err, command.NamespaceExists) {
		return exists(n.ID)
	}
	return refuseNamespace(n, err)
}

// UpdateNamespace changes the name and the description of a namespace. The answer is true
// even if it does not exist, as in Nacos.
func (a *API) UpdateNamespace(x *httpd.Exchange) {
	n, err := namespaceForm(x, "namespaceId")
	if err == nil {
		err = a.updateNamespace(x, n)
	}
	a.True(x, unlessMissing(err))
}

func (a *API) updateNamespace(x *httpd.Exchange, n registry.Namespace) error {
	if !isNamespaceName(n.Name) {
		return refuseNamespace(n, naming.CheckNamespaceLabels(n))
	}
	return refuseNamespace(n, a.Core.UpdateNamespace(x.Context(), a.Cause(x, "update namespace"), n))
}

// DeleteNamespace deletes a namespace without services. The answer is true even if it
// does not exist, as in Nacos.
func (a *API) DeleteNamespace(x *httpd.Exchange) {
	f := NewParams(x)
	id := f.Need("namespaceId")
	err := f.Err()
	if err == nil {
		err = a.Core.DeleteNamespace(x.Context(), a.Cause(x, "delete namespace"), id)
	}
	a.True(x, unlessMissing(err))
}

func unlessMissing(err error) error {
	if command.HasCode(err, command.NamespaceNotFound) {
		return nil
	}
	return err
}

// HasNamespace reports whether a namespace with this ID was created.
func (a *API) HasNamespace(id string) bool {
	_, taken := a.Core.NamespaceByID(id)
	return taken
}

// namespaceForm reads a namespace. idParam is the name of the parameter with its ID;
// empty if the caller reads that. Parameters are required, but may be empty.
func namespaceForm(x *httpd.Exchange, idParam string) (n registry.Namespace, err error) {
	p := x.Params()
	for _, field := range []struct {
		name string
		to   *string
	}{{idParam, &n.ID}, {"namespaceName", &n.Name}} {
		value, sent := p.Get(field.name)
		if !sent && field.name != "" {
			return n, MissingParameter(field.name)
		}
		*field.to = value
	}
	if desc, sent := p.Get("namespaceDesc"); sent {
		n.Description = &desc
	}
	return n, nil
}

// isNamespaceName reports whether 2.x and later accept a name. 1.x accepts more, and so does the core.
func isNamespaceName(name string) bool {
	return name != "" && registry.CheckNamespaceNameV2(name) == nil
}

// longNamespaceID selects the text for an ID that the core has refused: above this many bytes, Nacos
// says that the ID is too long.
const longNamespaceID = 128

// refuseNamespace returns the answer to the first fault of n, in the order and the words of Nacos. err is
// the result of the core, and is returned if n has no fault.
func refuseNamespace(n registry.Namespace, err error) error {
	faults, ok := errors.AsType[*naming.InvalidNamespace](err)
	switch {
	case ok && faults.Description != nil:
		return illegalNamespace(values.LabelError("namespaceDesc", faults.Description).Error())
	case ok && faults.ID != nil && len(n.ID) > longNamespaceID:
		return illegalNamespace("too long namespaceId, over " + strconv.Itoa(longNamespaceID))
	case ok && faults.ID != nil:
		return illegalNamespace("namespaceId [" + n.ID + "] mismatch the pattern")
	case !isNamespaceName(n.Name):
		return illegalNamespace("namespaceName [" + n.Name + "] contains illegal char")
	case ok:
		return illegalNamespace(values.LabelError("namespaceName", faults.Name).Error())
	}
	return err
}

func illegalNamespace(text string) error {
	return &Fault{Status: 400, Code: IllegalNamespace, Data: text}
}
