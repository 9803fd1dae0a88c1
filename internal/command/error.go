package command

import (
	"errors"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Code is the kind of an [Error]. Each front-end maps codes to its own status and text in
// one table.
type Code uint8

// The error codes. Where the comment says so, Param and Value of the [Error] name the
// invalid value.
const (
	// InvalidArgument: Param has a value that cannot be accepted; Msg says why.
	InvalidArgument Code = iota + 1
	// InvalidServiceName: Value is a grouped service name with characters that the called API
	// does not accept.
	InvalidServiceName
	// InvalidClusterName: Value is a cluster name with invalid characters.
	InvalidClusterName
	// InvalidWeight: Value is not within 0 and 10000.
	InvalidWeight
	// InvalidMetadata: Value is neither a JSON object of scalars nor k=v pairs.
	InvalidMetadata
	// MetadataTooLarge: the metadata of one instance exceeds the limit, which is
	// Value; Msg names it and the size.
	MetadataTooLarge
	// InvalidSelector: Value is not a known selector.
	InvalidSelector
	// ServiceNotFound: Value is the grouped name.
	ServiceNotFound
	// ServiceExists: Value is the grouped name.
	ServiceExists
	// ServiceNotEmpty: the service still has instances.
	ServiceNotEmpty
	// ServiceDisabled: the service is disabled, so look-ups fail.
	ServiceDisabled
	// ClusterNotFound: Value is the cluster name.
	ClusterNotFound
	// InstanceNotFound: Value describes the instance.
	InstanceNotFound
	// KindMismatch: the service accepts only instances of the other kind (ephemeral or
	// persistent).
	KindMismatch
	// HealthChecked: health cannot be set by hand, because a probe or heartbeats determine it.
	HealthChecked
	// RegistrationDisabled: the switch disableAddIP is on.
	RegistrationDisabled
	// NamespaceExists: Value is the namespace ID.
	NamespaceExists
	// NamespaceNotFound: Value is the namespace ID.
	NamespaceNotFound
	// InvalidSwitch: Param is the switch, Value the invalid value.
	InvalidSwitch
	// UnknownSwitch: there is no switch with the name Param.
	UnknownSwitch
	// ClientClosed: the connection that sent the command is closed.
	ClientClosed
	// LimitExceeded: a configured limit is reached; Msg names it.
	LimitExceeded
	// MalformedSwitch: Value does not have the format of the switch Param.
	MalformedSwitch
	// Unavailable: durable data cannot be changed at the moment, for a reason on the server.
	Unavailable
	// RefusedName: Param fails the name check that 2.x and later apply to every call. Msg is
	// the text of that check.
	RefusedName
	// InvalidBeatTimes: the instance would become unhealthy or be removed before its next
	// heartbeat.
	InvalidBeatTimes
	// NamespaceNotEmpty: Value is the ID of a namespace that still has services.
	NamespaceNotEmpty
	// ValueMissing: Param is empty or blank.
	ValueMissing
	// ValueTooLong: Param exceeds the limit, which is Value.
	ValueTooLong
	// InvalidConfigName: Param, a name of a configuration, has the invalid Value.
	InvalidConfigName
	// ContentTooLarge: a configuration exceeds the limit, which is Value in bytes.
	ContentTooLarge
	// InvalidSyntax: a configuration does not parse as its type; Value says where.
	InvalidSyntax
	// ConfigNotFound: there is no such configuration, or no such Param ("version" or "gray").
	ConfigNotFound
	// ConfigConflict: the condition of a compare-and-set on the key Value does not hold. Param
	// names the gray release, if it concerns one.
	ConfigConflict
	// RestartInProgress: another restart holds the drain of an instance.
	RestartInProgress
)

// Error is an error that clients may see. All other errors are internal, and their text is
// not sent to clients.
type Error struct {
	Code  Code
	Param string // the invalid parameter, if there is one
	Value string // the invalid value, or the name that was requested
	Msg   string // a sentence for users; never empty
	// MsgCode is the code of Msg; empty if it has none.
	MsgCode phrase.Code
	// Uncertain is set with Unavailable if the command may still take effect.
	Uncertain bool
}

// Error returns Msg.
func (e *Error) Error() string { return e.Msg }

// Phrase returns Msg with its code.
func (e *Error) Phrase() phrase.Phrase { return phrase.Phrase{Text: e.Msg, Code: e.MsgCode} }

// HasCode reports whether err is or wraps an [Error] with that code.
func HasCode(err error, code Code) bool {
	refusal, ok := errors.AsType[*Error](err)
	return ok && refusal.Code == code
}

// Refusal builds an [Error].
func Refusal(code Code, param, value string, msg phrase.Phrase) *Error {
	return &Error{Code: code, Param: param, Value: value, Msg: msg.Text, MsgCode: msg.Code}
}

// Refuse builds an [Error] whose text has no code. Use [Refusal] if users of the console can meet it.
func Refuse(code Code, param, value, format string, args ...any) *Error {
	return &Error{Code: code, Param: param, Value: value, Msg: fmt.Sprintf(format, args...)}
}
