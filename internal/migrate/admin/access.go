package admin

import (
	"context"
	"net/http"

	sdk "github.com/rollcall-registry/rollcall/client"
)

// Servers check the route and the permission of a request before its parameters. So an incomplete
// request shows whether a complete one would be admitted, and changes nothing.

// trialName is the configuration or service that such a request names.
const trialName = "rollcall-mirror-write-check"

// CheckPublish returns a [*RequestError] if the server would not let the user publish in a group.
func (s *Server) CheckPublish(ctx context.Context, namespace, group string) error {
	d, err := s.dialect(ctx)
	if err != nil {
		return err
	}
	key := Key{Namespace: namespace, Group: group, DataID: trialName}
	w := s.writer(d, key, tenantOf(key))
	return s.tryIncomplete(ctx, d, formRequest(http.MethodPost, w.path, w.key))
}

// CheckRegister returns a [*RequestError] if the server would not let the user register in a group.
func (s *Server) CheckRegister(ctx context.Context, namespace, group string) error {
	d, err := s.dialect(ctx)
	if err != nil {
		return err
	}
	form := nameOf(sdk.Service{Namespace: namespace, Group: group, Name: trialName})
	if d == nacos3 {
		return s.tryIncomplete(ctx, d, formRequest(http.MethodPost, instanceAdminV3, form))
	}
	return s.tryIncomplete(ctx, d, formRequest(http.MethodPost, instanceV1, with(form, "serviceName", group+"@@"+trialName)))
}

func (s *Server) tryIncomplete(ctx context.Context, d dialect, r Request) error {
	if d == rnacos { // it is not known to refuse incomplete requests
		return nil
	}
	if self, err := s.Self(ctx); err != nil || self.Admin {
		return err
	}
	err := s.call(ctx, r, nil)
	if Refused(err) && !unknownPath(err) && !Denied(err) {
		return nil
	}
	return err
}

// Denied reports whether err says that a login or a permission is missing.
func Denied(err error) bool { return hasStatus(err, http.StatusUnauthorized, http.StatusForbidden) }
