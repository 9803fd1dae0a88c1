package v1

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Groups returns how the router treats the paths below /v1/ns and all other paths of
// 1.x.
func (a *API) Groups() []httpd.Group {
	return []httpd.Group{
		{
			Prefix: "/v1/ns", Strict: true, Before: a.refuseDisabled,
			NoRoute: httpd.NoSuchAPI, WrongMethod: httpd.NoSuchAPI,
		},
		{NoRoute: httpd.NotFound, WrongMethod: httpd.MethodNotSupported},
	}
}

// refuseDisabled refuses requests that an operator has disabled, either by a URL prefix in the switch
// limitedUrlMap, or by the server status in overriddenServerStatus. It reports whether it has answered
// the request.
func (a *API) refuseDisabled(x *httpd.Exchange) bool {
	switches := a.core.Switches()
	if len(switches.LimitedURLMap) > 0 {
		if status, limited := limit(x, switches.LimitedURLMap); limited {
			x.Empty(status)
			return true
		}
	}
	status := switches.Status()
	if status == registry.StatusUp || allowed(x, status) {
		return false
	}
	// Without a type, as recorded: switch-status-readonly.
	x.Answer(503, "", []byte("server is "+status+"now, please try again later!"))
	return true
}

// limit returns the status with which a request is refused by limitedUrlMap. The
// longest matching prefix applies. The call that sets switches is never limited, so
// that the operator can undo the setting.
func limit(x *httpd.Exchange, limited map[string]int) (status int, found bool) {
	if isSetSwitch(x) {
		return 0, false
	}
	path, query := x.Path(), x.Query()
	longest := -1
	for prefix, code := range limited {
		if len(prefix) > longest && beginsWith(path, query, prefix) {
			longest = len(prefix)
			status = code
		}
	}
	return status, longest >= 0
}

// beginsWith reports whether path?query of the request begins with prefix. A prefix
// with the context path also matches requests without it.
func beginsWith(path, query, prefix string) bool {
	const root = "/v1/"
	if i := strings.Index(prefix, root); i > 0 && strings.HasPrefix(path, root) {
		prefix = prefix[i:]
	}
	rest, ok := strings.CutPrefix(prefix, path)
	if !ok {
		return strings.HasPrefix(path, prefix)
	}
	if rest == "" {
		return true
	}
	rest, ok = strings.CutPrefix(rest, "?")
	return ok && query != "" && strings.HasPrefix(query, rest)
}

func isSetSwitch(x *httpd.Exchange) bool {
	return x.Method() == "PUT" && x.Route().Resource == resourceSwitches
}

// allowed reports whether a status other than UP allows a request: WRITE_ONLY allows
// every method but GET, READ_ONLY allows GET, and requests from other servers are
// always allowed.
func allowed(x *httpd.Exchange, status string) bool {
	switch {
	case x.Agent().Kind == httpd.ServerAgent:
		return true
	case status == registry.StatusWriteOnly:
		return x.Method() != "GET"
	case status == registry.StatusReadOnly:
		return x.Method() == "GET"
	default:
		return false
	}
}
