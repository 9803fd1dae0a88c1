package server

import (
	"context"
	"errors"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
)

// authorizeGRPC returns the check of gRPC requests; nil if authentication is off.
func (s *Server) authorizeGRPC(p *parts) grpcapi.Authorizer {
	if !s.cfg.Auth.Enabled {
		return nil
	}
	return func(_ context.Context, a *grpcapi.Access) (grpcapi.Permit, *grpcapi.Denial) {
		guard := p.users.guard
		resource := auth.Resource{Namespace: a.Target.Namespace, Group: a.Target.Group, Service: a.Target.Service}
		action := auth.Read
		if a.Action == grpcapi.Write {
			action = auth.Write
		}
		id, err := guard.Identify(grpcCredentials(a))
		if err == nil {
			err = guard.Allow(id, resource, action)
		}
		if err != nil {
			return grpcapi.Permit{}, s.denyGRPC(p, a, id, err)
		}
		permit := grpcapi.Permit{User: id.Name}
		if a.Lasts {
			permit.Holds = holds(guard, id, resource.Clone(), action) // the request buffer is reused
		}
		return permit, nil
	}
}

// holds returns a function that reports whether a user still has a permission.
func holds(guard *auth.Guard, id auth.Identity, r auth.Resource, action auth.Action) func() bool {
	return func() bool { return guard.Holds(id, r, action) }
}

// grpcCredentials reads the headers of a request. SDKs send a token, a signature, or
// user and password.
func grpcCredentials(a *grpcapi.Access) auth.Credentials {
	c := auth.Credentials{Token: a.Header("accessToken"), Certificate: a.Certificate, Service: a.Target.Service, Address: a.Peer.Addr()}
	if c.Token != "" {
		return c // the other headers have no effect then, and each costs a search
	}
	if scheme, token, _ := strings.Cut(a.Header("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		c.Token = token
	}
	if key := a.Header("ak"); key != "" {
		c.Signature = &auth.Signature{
			AccessKey: key, Data: a.Header("data"), Value: a.Header("signature"), Version: a.Header("signatureVersion"),
		}
	}
	c.User, c.Password = a.Header("username"), a.Header("password")
	return c
}

// denyGRPC converts an error to the messages that SDKs of 2.x and 3.x recognize.
func (s *Server) denyGRPC(p *parts, a *grpcapi.Access, id auth.Identity, err error) *grpcapi.Denial {
	refusal, ok := errors.AsType[*auth.Error](err)
	if !ok {
		s.log.Error("cannot check credentials", "component", "auth", "err", err)
		return &grpcapi.Denial{Reason: "credentials cannot be checked now, see the server's log"}
	}
	p.auditRefusal(command.Cause{
		Kind: command.CauseRequest, API: "grpc", Op: "request", From: a.Peer.Addr(), Actor: id.Name,
	}, refusal.Text)
	switch refusal.Reason {
	case auth.NoCredentials, auth.BadCredentials:
		return &grpcapi.Denial{
			Reason: "user not found!", Reason3: "Code: 401, Message: User not found! Please check user exist or password is right!.",
		}
	case auth.BadToken:
		return &grpcapi.Denial{Reason: "token invalid!", Reason3: "Code: 401, Message: token invalid!."}
	case auth.TokenExpired:
		return &grpcapi.Denial{Reason: "token expired!", Reason3: "Code: 401, Message: token expired!."}
	case auth.Forbidden:
		return &grpcapi.Denial{Reason: "authorization failed!", Reason3: "Code: 403, Message: authorization failed!."}
	case auth.Throttled, auth.Invalid, auth.NotFound, auth.Exists:
	}
	return &grpcapi.Denial{Reason: refusal.Text, Busy: refusal.Reason == auth.Throttled}
}
