package modern

import (
	"errors"
	"log/slog"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Answers writes the answers that the APIs of 2.x and 3.x have in common.
type Answers struct {
	// NameErrorsAsJSON gives the errors of a [Check] the envelope, as Nacos 3 does after 3.0.3.
	NameErrorsAsJSON bool

	log *slog.Logger
}

// NewAnswers returns answers that log unexpected errors to logger.
func NewAnswers(logger *slog.Logger) Answers { return Answers{log: logger} }

var doneAnswer = []byte(`{"code":0,"message":"success","data":"ok"}`)

// Done answers with "ok", or with err.
func (a *Answers) Done(x *httpd.Exchange, err error) {
	if err != nil {
		a.Fail(x, err)
		return
	}
	x.JSON(200, doneAnswer)
}

// True answers with true, or with err.
func (a *Answers) True(x *httpd.Exchange, err error) {
	if err != nil {
		a.Fail(x, err)
		return
	}
	x.JSON(200, []byte(`{"code":0,"message":"success","data":true}`))
}

// Value answers with v as the data of the envelope. It is for rare calls; frequent ones use [BeginAnswer]
// and [Answers.Data], which need no reflection.
func (a *Answers) Value(x *httpd.Exchange, v any) {
	b, err := javajson.Append(BeginAnswer(x.Scratch[:0]), v)
	if err != nil {
		a.Fail(x, err)
		return
	}
	a.Data(x, b)
}

// Data closes the envelope that [BeginAnswer] began in x.Scratch and answers with it.
func (a *Answers) Data(x *httpd.Exchange, b []byte) {
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

// Fail answers with err. Errors that are not meant for clients are logged; the client
// gets a generic 500.
func (a *Answers) Fail(x *httpd.Exchange, err error) {
	if f, ok := errors.AsType[*Fault](err); ok {
		a.refuse(x, f.Status, f.Code, f.Data)
		return
	}
	if e, ok := errors.AsType[*httpd.ParamError](err); ok {
		refuseType(x, e.Error())
		return
	}
	if e, ok := errors.AsType[*DecodeError](err); ok {
		x.ErrorPage(500, httpd.ErrorText(e.Error()))
		return
	}
	if e, ok := errors.AsType[*command.Error](err); ok {
		a.refusal(x, e)
		return
	}
	x.LogInternalError(a.log, err)
	a.refuse(x, 500, ServerError, httpd.InternalErrorText)
}

// refusal answers with an error of the core.
func (a *Answers) refusal(x *httpd.Exchange, e *command.Error) {
	switch e.Code {
	case command.RefusedName:
		a.refuseCheck(x, e.Msg)
	case command.MetadataTooLarge:
		a.refuseCheck(x, "Param 'Metadata' is illegal, the param length should not exceed "+e.Value+".")
	case command.InvalidMetadata: // Nacos finds it in the check of names, outside of the handler
		x.ErrorPage(500, "ErrCode:400, ErrMsg:"+httpd.ErrorText(e.Msg))
	default:
		f := FaultOf(e)
		a.refuse(x, f.Status, f.Code, f.Data)
	}
}

// FaultOf returns the answer to an error of the core.
func FaultOf(e *command.Error) Fault {
	switch e.Code {
	case command.InvalidWeight:
		return Fault{400, WeightError, e.Msg}
	case command.InvalidClusterName:
		return Fault{400, InstanceError, "Instance 'clusterName' should be characters with only 0-9a-zA-Z-. (current: " + e.Value + ")"}
	case command.InvalidBeatTimes:
		return Fault{400, InstanceError, e.Msg}
	case command.InvalidSelector:
		return Fault{500, ServerError, "Selector parses failed: " + e.Msg}
	case command.ServiceExists:
		return Fault{400, ServiceExists, "specified service " + e.Value + " already exists!"}
	case command.ServiceNotFound:
		return Fault{400, ServiceNotExist, "service " + e.Value + " not found!"}
	case command.ServiceNotEmpty:
		return Fault{400, ServiceDelete, "Service " + e.Value + " is not empty, can't be delete. Please unregister instance first"}
	case command.InstanceNotFound:
		return Fault{404, ResourceNotFound, e.Msg}
	case command.ClusterNotFound:
		return Fault{404, ServerError, e.Msg}
	case command.KindMismatch:
		return Fault{400, ServerError, "errCode: 400, errMsg: " + e.Msg + " "}
	case command.NamespaceExists:
		return Fault{400, NamespaceExists, "namespaceId [" + e.Value + "] already exist."}
	case command.NamespaceNotFound:
		return Fault{404, NamespaceNotExist, "namespaceId [ " + e.Value + " ] not exist"}
	case command.ValueMissing:
		return Fault{400, ParameterMissing, e.Msg}
	case command.ConfigNotFound:
		return Fault{404, ResourceNotFound, e.Msg}
	case command.ConfigConflict:
		return Fault{500, ServerError, e.Msg}
	case command.InvalidArgument, command.InvalidServiceName, command.ValueTooLong, command.InvalidConfigName, command.ContentTooLarge, command.InvalidSyntax:
		return Fault{400, ParameterInvalid, e.Msg}
	case command.ServiceDisabled, command.InvalidSwitch, command.UnknownSwitch, command.MalformedSwitch, command.Unavailable:
		return Fault{500, ServerError, e.Msg}
	case command.HealthChecked, command.NamespaceNotEmpty, command.RegistrationDisabled, command.ClientClosed, command.LimitExceeded,
		command.RestartInProgress:
		return Fault{400, ServerError, e.Msg}
	case command.RefusedName, command.MetadataTooLarge, command.InvalidMetadata: // have no envelope
	}
	return Fault{500, ServerError, e.Msg}
}

// refuseCheck answers with an error of the check of names. In 2.x, that is a line of text without a
// content type (recorded: v2-register-port-high).
func (a *Answers) refuseCheck(x *httpd.Exchange, text string) {
	if a.NameErrorsAsJSON {
		x.Scratch = appendFailure(x.Scratch[:0], ParameterInvalid, "", new(httpd.ErrorText(text)))
		x.JSON(400, x.Scratch)
		return
	}
	x.Scratch = append(append(x.Scratch[:0], httpd.ErrorText(text)...), "\r\n"...)
	x.Answer(400, "", x.Scratch)
}

// refuseType answers that the value of a parameter has the wrong type.
func refuseType(x *httpd.Exchange, text string) {
	if !acceptsJSON(x) {
		x.ErrorPage(500, text)
		return
	}
	x.Scratch = appendFailure(x.Scratch[:0], ServerError, text, nil)
	x.JSON(500, x.Scratch)
}

func (a *Answers) refuse(x *httpd.Exchange, status int, code Code, data string) {
	data = httpd.ErrorText(data)
	if !acceptsJSON(x) { // recorded: v2-accept-html, v3-accept-html
		x.ErrorPage(500, data)
		return
	}
	x.Scratch = appendFailure(x.Scratch[:0], code, "", &data)
	x.JSON(status, x.Scratch)
}

// FailCode answers with status 200, the code of a failure and no data.
func (a *Answers) FailCode(x *httpd.Exchange, code Code) {
	x.Scratch = appendFailure(x.Scratch[:0], code, "", nil)
	x.JSON(200, x.Scratch)
}

// FailText answers with a server error and a message.
func (a *Answers) FailText(x *httpd.Exchange, status int, message string) {
	x.Scratch = appendFailure(x.Scratch[:0], ServerError, message, nil)
	x.JSON(status, x.Scratch)
}

// acceptsJSON reports whether the Accept header allows JSON.
func acceptsJSON(x *httpd.Exchange) bool {
	accept := x.Header("Accept")
	return accept == "" || strings.Contains(accept, "json") ||
		strings.Contains(accept, "*/*") || strings.Contains(accept, "application/*")
}
