package httpd

import (
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/transport/admission"
)

// LimitRate returns a hook that refuses clients above the request limit, and calls next for others.
func LimitRate(rate *admission.Rate, next AuthorizeFunc) AuthorizeFunc {
	return func(x *Exchange, a auth.Access) (auth.Caller, *Denial) {
		if reason := rate.Refusal(x.Client()); reason != "" {
			x.SetHeader("Retry-After", "1")
			return auth.Caller{}, &Denial{Status: 429, Reason: reason}
		}
		return next(x, a)
	}
}
