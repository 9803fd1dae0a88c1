package ops

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// triageRoutes returns the routes for silences, resolutions, the mark "must run" and rendered files. Their desks check the rights.
func (a *API) triageRoutes() []httpd.Route {
	return []httpd.Route{
		httpd.Get(base+"/silences", httpd.LoggedIn, opswire.Serve(a.log, a.silences)),
		httpd.Change("POST", base+"/silences", httpd.LoggedIn, opswire.Serve(a.log, a.silence)),
		httpd.Change("DELETE", base+"/silences/{id}", httpd.LoggedIn, opswire.Serve(a.log, a.endSilence)),
		httpd.Change("POST", base+"/problems/resolve", httpd.LoggedIn, opswire.Serve(a.log, a.resolve)),
		a.renderRoute(),
		httpd.Get(base+"/must-run", httpd.LoggedIn, opswire.Serve(a.log, a.mustRun)),
		httpd.Change("PUT", base+"/must-run", httpd.LoggedIn, opswire.Serve(a.log, a.setMustRun(true))),
		httpd.Change("DELETE", base+"/must-run", httpd.LoggedIn, opswire.Serve(a.log, a.setMustRun(false))),
	}
}

func triageUser(x *httpd.Exchange, op string) triage.User {
	return triage.User{Rights: x.Caller().Rights(), Cause: cause(x, op)}
}

// silences answers GET /rollcall/v1/silences.
func (a *API) silences(x *httpd.Exchange) (any, error) {
	return a.cfg.Triage.Silences(triageUser(x, "")), nil
}

// silence answers POST /rollcall/v1/silences. Parameters: namespace, group, application, host, kind, problem, for,
// daily, zone, reason.
func (a *API) silence(x *httpd.Exchange) (any, error) {
	param := func(name string) string { return strings.TrimSpace(x.Params().Optional(name, "")) }
	duration, err := textvalue.ParseDuration(cmp.Or(param("for"), "0s"))
	if err != nil {
		return nil, opswire.NewRefusal(400, phrase.New("duration-invalid", "for: %{value}.64q is not a duration such as 2h",
			"“{value}”不是时长，请写成 2h 的形式。", param("for")))
	}
	return a.cfg.Triage.Silence(x.Context(), triageUser(x, "silence"), triage.Request{
		SilenceScope: opsv1.SilenceScope{
			Namespace: param("namespace"), Group: param("group"), Application: param("application"), Host: param("host"), Kind: param("kind"),
			Problem: param("problem"),
		},
		For: duration, Daily: param("daily"), Zone: param("zone"), Reason: param("reason"),
	})
}

// endSilence answers DELETE /rollcall/v1/silences/{id}.
func (a *API) endSilence(x *httpd.Exchange) (any, error) {
	id, err := strconv.ParseInt(x.PathValue("id"), 10, 64)
	if err != nil {
		return nil, invalid("id: %.64q is not the number of a silence", x.PathValue("id"))
	}
	user := triageUser(x, "end silence")
	err = a.cfg.Triage.EndSilence(x.Context(), user, id)
	return a.cfg.Triage.Silences(user), err
}

// resolve answers POST /rollcall/v1/problems/resolve. Parameters: problem, namespace, group, reason.
func (a *API) resolve(x *httpd.Exchange) (any, error) {
	p := x.Params()
	target := triage.Target{Name: p.Optional("problem", ""), Namespace: p.Optional("namespace", "public"), Group: p.Optional("group", "")}
	return a.cfg.Triage.Resolve(x.Context(), triageUser(x, "resolve"), target, p.Optional("reason", ""))
}

// mustRun answers GET /rollcall/v1/must-run.
func (a *API) mustRun(x *httpd.Exchange) (any, error) {
	return a.cfg.Triage.MustRun(triageUser(x, "")), nil
}

// setMustRun answers PUT and DELETE /rollcall/v1/must-run. Parameters: application, group, namespace.
func (a *API) setMustRun(mustRun bool) func(*httpd.Exchange) (any, error) {
	return func(x *httpd.Exchange) (any, error) {
		param := func(name string) string { return strings.TrimSpace(x.Params().Optional(name, "")) }
		app := opsv1.ApplicationName{
			Namespace: registry.NamespaceID(param("namespace")), Group: cmp.Or(param("group"), registry.DefaultGroup), Application: param("application"),
		}
		user := triageUser(x, "must run")
		if err := a.cfg.Triage.SetMustRun(x.Context(), user, app, mustRun); err != nil {
			return nil, err
		}
		return a.cfg.Triage.MustRun(user), nil
	}
}
