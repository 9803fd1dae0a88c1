package triage

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// resourceOf returns what a problem belongs to.
func resourceOf(p *problem.Problem) auth.Resource {
	switch {
	case p.Service != nil:
		return auth.Resource{Namespace: p.Service.Namespace, Group: p.Service.Group, Name: p.Service.Name}
	case p.Config != nil:
		return auth.Resource{Kind: auth.KindConfig, Namespace: p.Config.Namespace, Group: p.Config.Group, Name: p.Config.DataID}
	}
	return auth.Resource{Kind: auth.KindAdmin}
}

func mayWrite(rights *auth.Rights, p *problem.Problem) bool {
	return rights.Allow(auth.Write, resourceOf(p))
}

// mayRead reports whether a user may know of a problem.
func mayRead(rights *auth.Rights, p *problem.Problem) bool {
	if p.Namespace() == "" && !p.AdminOnly {
		return rights.Allow(auth.Read, auth.Resource{})
	}
	return rights.Allow(auth.Read, resourceOf(p))
}

// isServerWide reports whether a scope can select the problems of the server and of all namespaces.
func isServerWide(scope *opsv1.SilenceScope) bool {
	return scope.Namespace+scope.Group+scope.Application == ""
}

// allowsWhole reports whether rights allow an action on everything that a scope can ever select. The
// services of an application may have any names.
func allowsWhole(rights *auth.Rights, action auth.Action, scope *opsv1.SilenceScope) bool {
	if isServerWide(scope) {
		return rights.Allow(action, auth.Resource{Kind: auth.KindAdmin})
	}
	services := auth.Resource{Namespace: scope.Namespace, Group: scope.Group}
	configs := auth.Resource{Kind: auth.KindConfig, Namespace: scope.Namespace, Group: scope.Group}
	ofVersions := []string{opsv1.KindHarmfulVersion, opsv1.KindRolloutUnfinished, opsv1.KindUpdateRefused}
	hasVersions := scope.Kind == "" || slices.ContainsFunc(ofVersions, func(kind string) bool { return wildcard.Match(scope.Kind, kind) })
	return rights.Allow(action, services) && (!hasVersions || rights.Allow(action, configs))
}

// allowsApplication reports whether a scope names applications, and rights allow an action on the
// services with their names.
func allowsApplication(rights *auth.Rights, action auth.Action, scope *opsv1.SilenceScope) bool {
	named := auth.Resource{Namespace: scope.Namespace, Group: scope.Group, Name: scope.Application}
	switch {
	case scope.Application == "":
		return false
	case scope.Namespace == "" || strings.Contains(scope.Namespace+scope.Group+scope.Application, "*"):
		return rights.Allow(action, named)
	}
	return rights.AllowSome(action, named)
}

// maySilence reports whether a user may make a silence that selects some open problems.
func maySilence(rights *auth.Rights, scope *opsv1.SilenceScope, selected []*problem.Problem) bool {
	if slices.ContainsFunc(selected, func(p *problem.Problem) bool { return !mayWrite(rights, p) }) {
		return false
	}
	// The services of a Dubbo application are known only from its problems.
	isKnown := scope.Namespace != "" && scope.Application != "" && !strings.Contains(scope.Namespace+scope.Application, "*") && len(selected) > 0
	isKnown = isKnown || scope.Problem != "" && len(selected) > 0
	return isKnown || allowsWhole(rights, auth.Write, scope) || allowsApplication(rights, auth.Write, scope)
}

// refuseSilence returns the error for a user who may not make a silence.
func refuseSilence(scope *opsv1.SilenceScope) error {
	if isServerWide(scope) {
		return auth.Refusal(auth.Forbidden, phrase.New("silence-forbidden",
			"only administrators may silence problems across the whole server. To silence your own services, specify a namespace or an application",
			"静默需要对它覆盖的所有服务和配置有写权限。只有管理员可以静默服务端的问题。请把范围限定为您自己的命名空间或应用。"))
	}
	return auth.Refusal(auth.Forbidden, phrase.New("silence-forbidden",
		"you need write permission for all services and configurations that this silence covers. Limit the silence to your own namespace or application",
		"静默需要对它覆盖的所有服务和配置有写权限。只有管理员可以静默服务端的问题。请把范围限定为您自己的命名空间或应用。"))
}

// writeGrants returns the permissions to write that can concern a namespace, which may be a pattern.
func writeGrants(rights *auth.Rights, namespace string) []auth.Grant {
	return slices.DeleteFunc(rights.Grants(), func(g auth.Grant) bool {
		one, _ := auth.NewRights([]auth.Grant{g}) // rights has only valid ones
		isElsewhere := namespace != "" && !strings.Contains(namespace, "*") && !one.InNamespace(namespace)
		action, _ := auth.ParseAction(g.Action)
		return isElsewhere || action&auth.Write == 0
	})
}
