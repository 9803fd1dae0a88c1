package account

import (
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// form writes answers in the format of one generation of Nacos. Each method writes the whole answer.
type form interface {
	// done reports success with a message.
	done(x *httpd.Exchange, message string)
	// data reports success with v as JSON.
	data(x *httpd.Exchange, v any)
	// refuse reports that the request is refused.
	refuse(x *httpd.Exchange, why string)
	// refuseParam reports a missing or invalid parameter.
	refuseParam(x *httpd.Exchange, err *httpd.ParamError)
	// refuseLogin reports a failed login.
	refuseLogin(x *httpd.Exchange, e *auth.Error)
}

// oldForm is the format of 1.x and 2.x: data without an envelope, messages in one with code 200.
type oldForm struct{}

type envelope struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
	Data    any    `json:"data"`
}

// done sends the text twice: 1.x has it in message, and 2.x in data.
func (oldForm) done(x *httpd.Exchange, message string) {
	opswire.Answer(x, 200, envelope{Code: 200, Message: message, Data: message})
}

func (oldForm) data(x *httpd.Exchange, v any) { opswire.Answer(x, 200, v) }

func (oldForm) refuse(x *httpd.Exchange, why string) { x.Caused(400, why) }

func (oldForm) refuseParam(x *httpd.Exchange, err *httpd.ParamError) { x.RefuseParam(err) }

// refuseLogin answers as 2.5.1 does to a wrong password, also for an unknown user,
// so that nobody can find out which users exist.
func (oldForm) refuseLogin(x *httpd.Exchange, e *auth.Error) {
	x.Text(refusalStatus(e), nacosReason(e, "user not found!", ""))
}

// refusalStatus returns the HTTP status of a refused request or login: 429 while logins are
// throttled, so that clients can tell it from a wrong password.
func refusalStatus(e *auth.Error) int {
	if e.Reason == auth.Throttled {
		return 429
	}
	if e.Reason == auth.Unavailable {
		return 503
	}
	return 403
}

// modernForm is the format of 3.x: everything except the answer to a login is in an envelope.
type modernForm struct{}

func (modernForm) done(x *httpd.Exchange, message string) { modernForm{}.data(x, message) }

func (modernForm) data(x *httpd.Exchange, v any) {
	opswire.Answer(x, 200, envelope{Code: int(modern.Success), Message: modern.Success.Message(), Data: v})
}

func (modernForm) refuse(x *httpd.Exchange, why string) {
	opswire.Answer(x, 400, envelope{Code: int(modern.ParameterInvalid), Message: modern.ParameterInvalid.Message(), Data: why})
}

func (modernForm) refuseParam(x *httpd.Exchange, err *httpd.ParamError) {
	modernForm{}.refuse(x, err.Error())
}

func (modernForm) refuseLogin(x *httpd.Exchange, e *auth.Error) {
	x.ErrorPage(refusalStatus(e), nacosReason(e, "Access Denied", ""))
}
