package grpcapi

import (
	"errors"
	"strconv"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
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
	param, isName := e.Param, e.Param == "dataId" || e.Param == "group" || e.Param == "namespace"
	if param == "namespace" {
		param = "namespaceId/tenant"
	}
	illegal := "Param check invalid:Param '" + param + "' is illegal, "
	switch {
	case e.Code == command.RefusedName:
		return grpcv2.CodeInvalid, "Param check invalid:" + e.Msg
	case e.Code == command.InvalidConfigName && isName:
		return grpcv2.CodeInvalid, illegal + "illegal characters should not appear in the param."
	case e.Code == command.ValueTooLong && isName:
		return grpcv2.CodeInvalid, illegal + "the param length should not exceed " + e.Value + "."
	case e.Code == command.ValueMissing && param == "dataId":
		return grpcv2.CodeInvalid, "invalid dataId : " + shorten(orNull(k.DataID))
	case e.Code == command.ValueMissing && param == "group":
		return grpcv2.CodeInvalid, "invalid group : " + shorten(orNull(k.Group))
	case e.Code == command.InvalidConfigName:
		return grpcv2.CodeServerError, "invalid " + param + " : " + e.Value
	case e.Code == command.ValueTooLong && param == "config_tags":
		return grpcv2.CodeServerError, "too much config_tags, over " + e.Value
	case e.Code == command.ValueTooLong:
		return grpcv2.CodeServerError, "too long " + param + ", over " + e.Value
	case e.Code == command.ConfigConflict:
		return grpcv2.CodeServerError, "Cas publish fail, server md5 may have changed."
	case e.Code == command.LimitExceeded && param == "gray":
		return grpcv2.CodeServerError, "gray config version is over max count :" + strconv.Itoa(catalog.MaxGray)
	case e.Code == command.LimitExceeded, e.Code == command.Unavailable, e.Code == command.ClientClosed:
		return grpcv2.CodeServerError, e.Msg
	default:
		return grpcv2.CodeInvalid, e.Msg
	}
}
