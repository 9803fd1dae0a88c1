package server

import (
	"net/netip"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/transport/admission"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// limitReason returns the error text for a client above the request limit.
func limitReason(rate *admission.Rate) string {
	return "too many requests from this address: at most " + strconv.Itoa(rate.PerSecond()) + " a second (limits.requests-per-client)"
}

// limitHTTP returns an authorizer that first checks the request limit of the client and
// then calls next.
func limitHTTP(rate *admission.Rate, next httpd.AuthorizeFunc) httpd.AuthorizeFunc {
	return func(x *httpd.Exchange, a auth.Access) (auth.Caller, *httpd.Denial) {
		if !rate.Admit(x.Client()) {
			x.SetHeader("Retry-After", "1")
			return auth.Caller{}, &httpd.Denial{Status: 429, Reason: limitReason(rate)}
		}
		return next(x, a)
	}
}

// limitGRPC is limitHTTP for gRPC. The returned function returns the error text for a client above
// the limit, and "" for others.
func limitGRPC(rate *admission.Rate) func(netip.Addr) string {
	return func(client netip.Addr) string {
		if rate.Admit(client) {
			return ""
		}
		return limitReason(rate)
	}
}

// exposeAccess registers the metrics of logins and rejected requests.
func (p *parts) exposeAccess() {
	guard := p.users.guard
	p.metrics.Counter("logins_total", "Logins with a user and password, by outcome.",
		func() float64 { return float64(guard.Logins()) }, label("outcome", "accepted"))
	p.metrics.Counter("logins_total", "Logins with a user and password, by outcome.",
		func() float64 { return float64(guard.FailedLogins()) }, label("outcome", "refused"))
	const name, help = "access_refused_total", "Refused requests, by reason. Logins are not among them."
	for _, reason := range []auth.Reason{auth.NoCredentials, auth.BadCredentials, auth.BadToken, auth.TokenExpired, auth.Forbidden, auth.Throttled} {
		p.metrics.Counter(name, help, func() float64 { return float64(guard.Refused(reason)) }, label("reason", reason.String()))
	}
	p.metrics.Counter(name, help, func() float64 { return float64(p.rate.Refused()) }, label("reason", "request_limit"))
}
