package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

// ExplainForbidden explains an SDK error that is [rollcall.ErrForbidden]. Over gRPC, servers only say
// that the authorization failed, not which permission is missing.
func (c *Client) ExplainForbidden(err error) error {
	failed, ok := errors.AsType[*rollcall.OpError](err)
	if !ok || c.Login == nil || failed.Service.Name+failed.Service.Group == "" {
		return &AdvisedError{err.Error() + "; " + c.loginAdvice(), err}
	}
	action := "w"
	switch failed.Op {
	case "lookup", "services", "watch", "watch services":
		action = "r"
	}
	resource := fmt.Sprintf("%s:%s:naming/%s", cmp.Or(failed.Service.Namespace, PublicNamespace),
		cmp.Or(failed.Service.Group, DefaultGroup), cmp.Or(failed.Service.Name, "*"))
	verb := failed.Op
	switch verb {
	case "services":
		verb = "list services"
	case "lookup":
		verb = "list instances"
	}
	text := fmt.Sprintf("%s refuses to %s: %s has no permission %q on %s", cmp.Or(failed.Server, c.Server().Host), verb, c.Login.name(), action, resource)
	advice := "an administrator can grant the permission to a role of that user: " + program.CommandLine("permissions add", nil, "ROLE", action, resource)
	if c.Login.user() == "" {
		advice = "an administrator can create a token with the permission: " + program.CommandLine("tokens add", []string{"--allow", action + " " + resource}, "NAME")
	}
	return &AdvisedError{text + "; " + advice, err}
}

// WithConfigAdvice is [Client.WithAdvice] for the read of a configuration, which may need either of two permissions.
func (c *Client) WithConfigAdvice(ctx context.Context, key opsv1.ConfigKey, err error) error {
	if c.Login == nil || !errors.Is(err, rollcall.ErrForbidden) {
		return c.WithAdvice(ctx, err)
	}
	scope := cmp.Or(key.Namespace, c.NamespaceID()) + ":" + cmp.Or(key.Group, DefaultGroup)
	text := fmt.Sprintf(`the server refuses the read: %s needs the permission "r" on %s:config/%s, and for sealed values also on %[2]s:secret/%[3]s, `+
		"which no wildcard includes", c.Login.name(), scope, key.DataID)
	return &AdvisedError{text + "; " + c.loginAdvice(), err}
}

// suggestNamespace adds the user's namespaces to a refusal in the default namespace, if the user has chosen
// none and has no permission there. Such a user has forgotten a flag, and needs no further permission.
// err may be nil.
func (c *Client) suggestNamespace(ctx context.Context, err error) error {
	if err == nil || c.Login == nil || c.Namespace != "" || !isRefusedInPublic(err) {
		return err
	}
	var self opsv1.Self
	isKnown := c.Get(ctx, "/self", nil, &self) == nil
	if !isKnown || len(self.Namespaces) == 0 || mayUse(&self, PublicNamespace) {
		return err
	}
	advice := fmt.Sprintf("the default namespace is %s, but your permissions are in %s; choose a namespace with -n or ROLLCALL_NAMESPACE",
		PublicNamespace, c.nameNamespaces(ctx, self.Namespaces))
	return &AdvisedError{err.Error() + "\n" + advice, err}
}

// isRefusedInPublic reports whether an error is about a permission in the default namespace. It reads the text,
// because refusals over gRPC and the routes of Nacos have no codes.
func isRefusedInPublic(err error) bool {
	_, rest, _ := strings.Cut(err.Error(), "no permission ")
	return strings.Contains(rest, " "+PublicNamespace+":") || strings.Contains(rest, " "+PublicNamespace+"/")
}

// mayUse reports whether a user has any permission in the namespace with an ID.
func mayUse(self *opsv1.Self, id string) bool {
	return !self.Auth || self.Admin || slices.ContainsFunc(self.Namespaces, func(pattern string) bool { return wildcard.Match(pattern, id) })
}

// name returns what messages call the login.
func (l *Login) name() string {
	if l.user() == "" {
		return "the token"
	}
	return fmt.Sprintf("user %q", l.user())
}
