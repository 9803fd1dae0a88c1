// Package nacostext has the words in which Nacos refuses a request about a configuration. They are
// the same over HTTP and gRPC, and SDKs match some of them. Statuses and codes differ, and are left
// to the front-ends.
package nacostext

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// IllegalName returns the text for an invalid namespace, group or data ID, or "" for other errors.
// Nacos checks these names before a request reaches its handler, so the answer has another form.
func IllegalName(e *command.Error) string {
	param := e.Param
	switch param {
	case "namespace":
		param = "namespaceId/tenant"
	case "dataId", "group":
	default:
		return ""
	}
	switch e.Code {
	case command.InvalidConfigName:
		return "Param '" + param + "' is illegal, illegal characters should not appear in the param."
	case command.ValueTooLong:
		return "Param '" + param + "' is illegal, the param length should not exceed " + e.Value + "."
	default:
		return ""
	}
}

// Refusal returns the text for an error that [IllegalName] does not cover, or "" if Nacos has none.
func Refusal(e *command.Error) string {
	switch {
	case e.Code == command.ConfigConflict:
		return "Cas publish fail, server md5 may have changed."
	case e.Code == command.LimitExceeded && e.Param == "gray":
		return "gray config version is over max count :" + strconv.Itoa(catalog.MaxGray)
	case e.Code == command.InvalidConfigName:
		return Invalid(e.Param, e.Value)
	case e.Code == command.ValueTooLong && e.Param == "config_tags":
		return "too much config_tags, over " + e.Value
	case e.Code == command.ValueTooLong:
		return "too long " + e.Param + ", over " + e.Value
	}
	return ""
}

// Invalid returns the text for a parameter with a missing or invalid value.
func Invalid(param, value string) string { return "invalid " + param + " : " + value }
