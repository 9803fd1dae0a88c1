package opswire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/activesettings"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Refusal is an error with its answer.
type Refusal struct {
	Status int
	Body   opsv1.Error
	// RetryAfter is how long the caller has to wait; 0 if that is unknown.
	RetryAfter time.Duration

	code phrase.Code
}

// Error returns the text of the answer.
func (r *Refusal) Error() string { return r.Body.Error }

// Phrase returns the text of the answer with its code.
func (r *Refusal) Phrase() phrase.Phrase { return phrase.Phrase{Text: r.Body.Error, Code: r.code} }

// NewRefusal returns a refusal with the text and the code of an error. An error without a code gets the general
// one of the status.
func NewRefusal(status int, err error) *Refusal {
	why := phrase.Of(err)
	code := cmp.Or(phrase.Decode[opsv1.Phrase](why.Code), &opsv1.Phrase{Code: generalCode(status)})
	return &Refusal{Status: status, Body: opsv1.Error{Error: why.Text, ErrorCode: code}, code: why.Code}
}

// Refusef returns a refusal with the general code of its status. Use [NewRefusal] if users of the console can
// meet it.
func Refusef(status int, format string, args ...any) *Refusal {
	return NewRefusal(status, fmt.Errorf(format, args...))
}

// generalCode returns the code of the errors with a status that have none of their own.
func generalCode(status int) string {
	switch status {
	case 401:
		return "general-unauthenticated"
	case 403:
		return "general-forbidden"
	case 404:
		return "general-not-found"
	case 409:
		return "general-conflict"
	case 413:
		return "general-too-large"
	case 408, 429, 503:
		return "general-try-again"
	}
	if status >= 500 {
		return "general-failure"
	}
	return "general-invalid"
}

// Send answers with the refusal.
func (r *Refusal) Send(x *httpd.Exchange) {
	SetRetryAfter(x, r.RetryAfter)
	Answer(x, r.Status, r.Body)
}

// SetRetryAfter tells the caller how long to wait, unless wait is 0.
func SetRetryAfter(x *httpd.Exchange, wait time.Duration) {
	if wait > 0 {
		x.SetHeader("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
	}
}

// RefusalOf is the table of errors of the operator API. It returns nil for an internal error, whose
// text the caller must not see.
func RefusalOf(err error) *Refusal {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r
	}
	if objections, ok := errors.AsType[*confirm.Objections](err); ok {
		r := NewRefusal(409, objections)
		r.Body.Objections = Objections(objections.List)
		return r
	}
	if status, text, ok := httpd.BodyFault(err); ok {
		return Refusef(status, "%s", text)
	}
	if refused, ok := errors.AsType[*auth.Error](err); ok {
		r := NewRefusal(StatusOfReason(refused.Reason), refused)
		r.RetryAfter = refused.RetryAfter
		return r
	}
	if _, ok := errors.AsType[*configs.ForbiddenError](err); ok {
		return NewRefusal(403, err)
	}
	if _, ok := errors.AsType[*traffic.MarkForbiddenError](err); ok {
		return NewRefusal(403, err)
	}
	if _, ok := errors.AsType[*inspect.PastError](err); ok {
		return NewRefusal(400, err)
	}
	if status := statusOfSentinel(err); status != 0 {
		return NewRefusal(status, err)
	}
	if refused, ok := errors.AsType[*command.Error](err); ok {
		return NewRefusal(statusOfCode(refused.Code), refused)
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return NewRefusal(503, phrase.New("interrupted", "the server is stopping, or the request took too long; try again",
			"服务端正在停止，或请求耗时过长，请稍后重试。"))
	}
	return nil
}

// statusOfSentinel returns the status for the errors that callers recognize with [errors.Is], or 0.
func statusOfSentinel(err error) int {
	switch {
	case errors.Is(err, configs.ErrPruneForbidden), errors.Is(err, configs.ErrUndoForbidden):
		return 403
	case errors.Is(err, triage.ErrNoSilence), errors.Is(err, inspect.ErrNoPushes):
		return 404
	case errors.Is(err, activesettings.ErrAmbiguous), errors.Is(err, confirm.ErrChanged):
		return 409
	case errors.Is(err, httpd.ErrBodyTooLarge):
		return 413
	}
	return 0
}

// statusOfCode has no default case, so that the linter reports a new code that lacks a status.
func statusOfCode(code command.Code) int {
	switch code {
	case command.ServiceNotFound, command.ClusterNotFound, command.InstanceNotFound, command.NamespaceNotFound, command.UnknownSwitch,
		command.ConfigNotFound:
		return 404
	case command.ServiceExists, command.ServiceNotEmpty, command.NamespaceExists, command.NamespaceNotEmpty, command.ConfigConflict, command.RestartInProgress:
		return 409
	case command.ContentTooLarge:
		return 413
	case command.InvalidSyntax:
		return 422
	case command.Unavailable:
		return 503
	case command.InvalidArgument, command.InvalidServiceName, command.InvalidClusterName, command.InvalidWeight, command.InvalidMetadata,
		command.MetadataTooLarge, command.InvalidSelector, command.ServiceDisabled, command.KindMismatch, command.HealthChecked,
		command.RegistrationDisabled, command.InvalidSwitch, command.ClientClosed, command.LimitExceeded, command.MalformedSwitch,
		command.RefusedName, command.InvalidBeatTimes, command.ValueMissing, command.ValueTooLong, command.InvalidConfigName:
	}
	return 400
}

// StatusOfReason returns the status for a refusal of package auth.
func StatusOfReason(reason auth.Reason) int {
	switch reason {
	case auth.NoCredentials, auth.BadCredentials, auth.BadToken, auth.TokenExpired:
		return 401
	case auth.Forbidden:
		return 403
	case auth.NotFound:
		return 404
	case auth.Exists:
		return 409
	case auth.Throttled:
		return 429
	case auth.Unavailable:
		return 503
	default:
		return 400
	}
}
