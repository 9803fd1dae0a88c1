package oidc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/rollcall-registry/rollcall/internal/auth"
)

// person verifies the ID token in an answer of the provider, and returns whom it describes. nonce is
// empty in the device flow.
func (s *session) person(ctx context.Context, token *oauth2.Token, nonce string) (auth.Person, error) {
	id, all, err := s.verify(ctx, token, nonce)
	if err != nil {
		return auth.Person{}, auth.Refuse(auth.BadToken, "the ID token of the provider is not valid: %v", err)
	}
	// Providers may leave these claims to the UserInfo endpoint.
	if (all.get(s.cfg.UserClaim) == nil || all.get(s.cfg.GroupsClaim) == nil) && s.UserInfoEndpoint() != "" {
		var more claims
		info, err := s.UserInfo(ctx, oauth2.StaticTokenSource(token))
		if err == nil {
			err = info.Claims(&more)
		}
		if err != nil {
			return auth.Person{}, unavailable(err)
		}
		if info.Subject != id.Subject {
			return auth.Person{}, auth.Refuse(auth.BadToken, "the provider's UserInfo and ID token have different subjects")
		}
		maps.Copy(more, all)
		all = more
	}
	name, _ := all.get(s.cfg.UserClaim).(string)
	switch verified := all["email_verified"]; {
	case name == "":
		return auth.Person{}, auth.Refuse(auth.Forbidden, "the provider sent no claim %q with a user name. It sent only %s. Check oidc.user-claim and oidc.scopes",
			s.cfg.UserClaim, slices.Sorted(maps.Keys(all)))
	case s.cfg.UserClaim == "email" && (verified == false || verified == "false"):
		return auth.Person{}, auth.Refuse(auth.Forbidden, "the provider has not verified the email address %q", name)
	}
	var noGroups string
	if all.get(s.cfg.GroupsClaim) == nil {
		// The groups are unknown, not empty, so the person's sessions must not end.
		if all.get("_claim_names."+s.cfg.GroupsClaim) != nil {
			return auth.Person{}, auth.Refuse(auth.Forbidden, "the provider sent a link in place of the claim %q. "+
				"Entra ID does this for users in more than 200 groups. "+
				"Configure the provider to send only the groups assigned to the application, or use app roles with oidc.groups-claim: roles", s.cfg.GroupsClaim)
		}
		noGroups = fmt.Sprintf("the claim %q is missing from the ID token and the UserInfo; check oidc.groups-claim, oidc.scopes and the provider's mappers. "+
			"Received claims: %s",
			s.cfg.GroupsClaim, slices.Sorted(maps.Keys(all)))
	}
	groups := all.texts(s.cfg.GroupsClaim)
	return auth.Person{
		Source: auth.SourceOIDC, Subject: id.Issuer + " " + id.Subject, Name: name, Groups: groups, NoGroups: noGroups,
		Roles: auth.RoleMap(s.cfg.Roles).Roles(func(group string) bool { return slices.Contains(groups, group) }),
	}, nil
}

// verify checks the signature, issuer, audience, expiry and nonce of the ID token.
func (s *session) verify(ctx context.Context, token *oauth2.Token, nonce string) (id *gooidc.IDToken, all claims, err error) {
	raw, _ := token.Extra("id_token").(string)
	if raw == "" {
		return nil, nil, errors.New("it is missing")
	}
	if id, err = s.Verifier(&gooidc.Config{ClientID: s.cfg.ClientID}).Verify(ctx, raw); err != nil {
		return nil, nil, err
	}
	if err := id.Claims(&all); err != nil {
		return nil, nil, err
	}
	switch party, _ := all["azp"].(string); {
	case nonce != "" && id.Nonce != nonce:
		return nil, nil, errors.New("its nonce belongs to another login")
	case party != "" && party != s.cfg.ClientID:
		return nil, nil, errors.New("it was issued to another client")
	case party == "" && slices.ContainsFunc(id.Audience, func(audience string) bool { return audience != s.cfg.ClientID }):
		return nil, nil, fmt.Errorf("it has the audiences %q, but its azp claim does not identify this client", id.Audience)
	case id.Subject == "":
		return nil, nil, errors.New("it has no subject")
	}
	return id, all, nil
}

// claims are the statements of the provider about a person.
type claims map[string]any

// get returns a claim, or nil. A name with dots is a claim itself, such as a URL, or a path.
func (c claims) get(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	first, rest, _ := strings.Cut(name, ".")
	if inner, ok := c[first].(map[string]any); ok {
		return claims(inner).get(rest)
	}
	return nil
}

// texts returns a claim that is a text or a list of texts.
func (c claims) texts(name string) (list []string) {
	items, ok := c.get(name).([]any)
	if !ok {
		items = []any{c.get(name)}
	}
	for _, item := range items {
		if text, ok := item.(string); ok {
			list = append(list, text)
		}
	}
	return list
}
