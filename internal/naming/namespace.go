package naming

import (
	"context"
	"fmt"
	"slices"
	"unicode"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// The longest labels of a namespace, in characters. Source: the columns of the table
// tenant_info of Nacos, which answers longer ones with an error of its database.
const (
	maxNamespaceName        = 128
	maxNamespaceDescription = 256
)

// InvalidNamespace is the error for a namespace with invalid fields. It has the fault of each field,
// because the APIs report them in different orders. Valid fields are nil.
type InvalidNamespace struct {
	// ID is the error of [registry.CheckNamespace].
	ID                error
	Name, Description *LabelFault
}

// Error returns the text of the first fault.
func (e *InvalidNamespace) Error() string { return e.Unwrap().Error() }

// Unwrap returns the first fault as a [*command.Error].
func (e *InvalidNamespace) Unwrap() error {
	switch {
	case e.ID != nil:
		return e.ID
	case e.Name != nil:
		return command.Refuse(command.InvalidArgument, "name", "", "the name of the namespace is invalid: %s", e.Name.Reason)
	default:
		return command.Refuse(command.InvalidArgument, "description", "", "the description of the namespace is invalid: %s", e.Description.Reason)
	}
}

// LabelFault says why a text cannot be the name or the description of a namespace.
type LabelFault struct {
	// Reason is a clause, such as "it must be valid UTF-8".
	Reason string
	// Length and Limit are in characters. They are 0 unless the text is too long.
	Length, Limit int
}

// CheckNewNamespace returns the [*InvalidNamespace] with which [Core.CreateNamespace] refuses n, or nil.
func CheckNewNamespace(n registry.Namespace) error {
	return checkNamespace(n, registry.CheckNamespace(n.ID))
}

// CheckNamespaceLabels returns the [*InvalidNamespace] with which [Core.UpdateNamespace] refuses n, or
// nil. It ignores the ID, because an imported namespace may have any.
func CheckNamespaceLabels(n registry.Namespace) error { return checkNamespace(n, nil) }

func checkNamespace(n registry.Namespace, idFault error) error {
	invalid := InvalidNamespace{ID: idFault, Name: checkLabel(n.Name, maxNamespaceName)}
	if n.Description != nil {
		invalid.Description = checkLabel(*n.Description, maxNamespaceDescription)
	}
	if invalid.ID == nil && invalid.Name == nil && invalid.Description == nil {
		return nil
	}
	return &invalid
}

// checkLabel refuses long texts, invalid UTF-8, and characters that could forge log lines.
func checkLabel(text string, limit int) *LabelFault {
	length := utf8.RuneCountInString(text)
	if length > limit {
		return &LabelFault{Reason: fmt.Sprintf("it has %d characters but the limit is %d", length, limit), Length: length, Limit: limit}
	}
	for _, r := range text {
		switch {
		case r == utf8.RuneError:
			return &LabelFault{Reason: "it must be valid UTF-8"}
		case unicode.IsControl(r), r == '\u2028', r == '\u2029':
			return &LabelFault{Reason: "it can't have control characters"}
		}
	}
	return nil
}

// CreateNamespace adds a namespace to the list. It refuses with an [*InvalidNamespace], or with
// NamespaceExists. It is for callers who cannot accept objections; see [Hooks.NamespaceCreated].
func (c *Core) CreateNamespace(ctx context.Context, cause command.Cause, n registry.Namespace) error {
	if err := CheckNewNamespace(n); err != nil {
		return err
	}
	if err := c.syncBefore(ctx, comparing); err != nil {
		return err
	}
	if err := c.ImportNamespace(ctx, cause, n); err != nil {
		return err
	}
	c.hooks.NamespaceCreated(cause, n.ID)
	return nil
}

// CheckNamespaceWritable returns an error if this site may not change a namespace.
func (c *Core) CheckNamespaceWritable(id string) error { return c.hooks.CheckNamespace(id) }

// ImportNamespace is [Core.CreateNamespace] for a namespace that exists elsewhere. It accepts any ID,
// name and description, because data and clients already use them, and the permissions that name the ID.
func (c *Core) ImportNamespace(ctx context.Context, cause command.Cause, n registry.Namespace) error {
	return c.propose(ctx, &registry.CreateNamespace{Meta: c.meta(cause), Namespace: n})
}

// UpdateNamespace replaces the name and the description of a namespace. It refuses with an
// [*InvalidNamespace], or with NamespaceNotFound.
func (c *Core) UpdateNamespace(ctx context.Context, cause command.Cause, n registry.Namespace) error {
	if err := CheckNamespaceLabels(n); err != nil {
		return err
	}
	if err := c.hooks.CheckNamespace(n.ID); err != nil {
		return err
	}
	return c.propose(ctx, &registry.UpdateNamespace{Meta: c.meta(cause), Namespace: n})
}

// DeleteNamespace removes a namespace from the list. It refuses with NamespaceNotEmpty
// while the namespace has services with instances or settings. Other empty services are
// removed after a while.
func (c *Core) DeleteNamespace(ctx context.Context, cause command.Cause, id string) error {
	if err := c.hooks.CheckNamespace(id); err != nil {
		return err
	}
	if err := c.syncBefore(ctx, comparing); err != nil {
		return err
	}
	if err := c.CheckNamespaceEmpty(id); err != nil {
		return err
	}
	_, isListed := c.store.NamespaceByID(id)
	if isListed {
		if err := c.hooks.RetireNamespace(ctx, cause, id); err != nil {
			return err
		}
	}
	return c.propose(ctx, &registry.DeleteNamespace{Meta: c.meta(cause), ID: id})
}

// CheckNamespaceEmpty returns NamespaceNotEmpty if a namespace has services that prevent its deletion.
func (c *Core) CheckNamespaceEmpty(id string) error {
	services, _ := c.store.Services(id, "", 0, -1)
	inUse := slices.DeleteFunc(services, func(key registry.ServiceKey) bool {
		view := c.store.View(key)
		return view == nil || len(view.Instances) == 0 && !c.store.Configured(key)
	})
	if len(inUse) > 0 {
		return command.Refusal(command.NamespaceNotEmpty, "namespaceId", id,
			phrase.New("namespace-has-services", "namespace %{namespace}s is not empty: delete its services first (%{n}d, such as %s)",
				"命名空间 {namespace} 还有 {n} 个服务，请先删除。", id, len(inUse), inUse[0].Grouped()))
	}
	return nil
}
