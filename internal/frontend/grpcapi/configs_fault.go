package grpcapi

import (
	"errors"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/nacostext"
)

func refusalOf(err error) (*command.Error, bool) { return errors.AsType[*command.Error](err) }

// isMissing reports whether err is about a blank value.
func isMissing(err error) bool {
	e, ok := refusalOf(err)
	return ok && e.Code == command.ValueMissing
}

// orNull returns a value as Java prints it.
func orNull(o grpcv2.Optional) string {
	if !o.Given {
		return "null"
	}
	return o.Value
}

// refuseConfig answers a refusal of a request about the configuration k, and returns other errors
// and nil. The answer has the request's own response type, because SDKs repeat a request at once
// after an ErrorResponse.
func (x *call) refuseConfig(k *grpcv2.ConfigKey, err error) error {
	e, ok := refusalOf(err)
	if !ok {
		return err
	}
	code, message := configFailure(k, e)
	switch {
	case x.Type == grpcv2.ConfigQuery && e.Code == command.Unavailable:
		code = grpcv2.CodeConfigBusy
	case x.Type == grpcv2.ConfigRemove && (e.Code == command.ValueMissing || e.Param == "tag"):
		x.refuse(0, message) // recorded: bad-names-remove
		x.code = grpcv2.CodeInvalid
		return nil
	}
	x.refuse(code, message)
	return nil
}

// configFailure returns the code and the text that were recorded from Nacos for a refusal, or our
// own text if Nacos has none.
func configFailure(k *grpcv2.ConfigKey, e *command.Error) (code int32, message string) {
	if text := nacostext.IllegalName(e); text != "" {
		return grpcv2.CodeInvalid, "Param check invalid:" + text
	}
	if text := nacostext.Refusal(e); text != "" {
		return grpcv2.CodeServerError, text
	}
	switch {
	case e.Code == command.RefusedName:
		return grpcv2.CodeInvalid, "Param check invalid:" + e.Msg
	case e.Code == command.ValueMissing && e.Param == "dataId":
		return grpcv2.CodeInvalid, nacostext.Invalid(e.Param, shorten(orNull(k.DataID)))
	case e.Code == command.ValueMissing && e.Param == "group":
		return grpcv2.CodeInvalid, nacostext.Invalid(e.Param, shorten(orNull(k.Group)))
	case e.Code == command.LimitExceeded, e.Code == command.Unavailable, e.Code == command.ClientClosed:
		return grpcv2.CodeServerError, e.Msg
	default:
		return grpcv2.CodeInvalid, e.Msg
	}
}
