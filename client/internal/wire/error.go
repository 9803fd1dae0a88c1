package wire

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Kind classifies errors of a transport.
type Kind uint8

// The kinds of errors.
const (
	// Unknown is any other error that a server reported.
	Unknown Kind = iota
	// NotConnected: no server was reached, or the connection ended before the answer.
	NotConnected
	// NotReady: a server answered that it is starting.
	NotReady
	// Unregistered: the server does not know the connection, or no longer does.
	Unregistered
	// Invalid: the server refused an argument. Repeating the request cannot help.
	Invalid
	// Unauthorized: the credentials are missing, wrong or expired.
	Unauthorized
	// Forbidden: the credentials are valid but lack the permission.
	Forbidden
	// NotFound: the service, the instance or the path does not exist.
	NotFound
	// Conflict: the request contradicts existing data. For example, the service has
	// instances of the other kind, ephemeral or persistent.
	Conflict
	// Overloaded: the server is overloaded or has reached a limit.
	Overloaded
	// Unsupported: the server does not support the operation.
	Unsupported
	// BadAnswer: the answer is malformed.
	BadAnswer
)

// Error is an error of an operation of a transport.
type Error struct {
	Kind Kind
	// Server is the host:port of the last server that was asked, or empty.
	Server string
	// ResultCode and ErrorCode come from gRPC answers, HTTPStatus and ErrorCode from HTTP
	// answers. A code that the answer does not have is 0.
	ResultCode, ErrorCode, HTTPStatus int
	// Message is the server's text, cut to 256 bytes.
	Message   string
	RequestID string
	// Attempts is the number of requests sent.
	Attempts int
	// Unsent is set with NotConnected if there was no connection, so that no server got the request.
	Unsent bool
	// Slow is set with NotConnected if the server has completed the HTTP/2 handshake, and then has not answered in time.
	Slow bool
	// Err is the cause if there was no valid answer.
	Err error
}

func (e *Error) Error() string {
	switch {
	case e.Err != nil && e.Server != "":
		return fmt.Sprintf("%s: %v", e.Server, e.Err)
	case e.Err != nil:
		return e.Err.Error()
	case e.HTTPStatus != 0:
		return fmt.Sprintf("%s answered %d: %s", e.Server, e.HTTPStatus, e.Message)
	default:
		return fmt.Sprintf("%s answered code %d: %s", e.Server, e.ErrorCode, e.Message)
	}
}

func (e *Error) Unwrap() error { return e.Err }

// KindOf returns the kind of an error. It is NotConnected for errors that are not an [*Error].
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return NotConnected
}

// OfOtherKind reports whether a server refused an instance because its service has
// instances of the other kind, ephemeral or persistent. Nacos has no error code for it.
func OfOtherKind(message string) bool {
	return strings.Contains(message, "is persistent service") || strings.Contains(message, "is ephemeral service")
}

// ContentChanged reports whether a server refused a compare-and-set of a configuration. Nacos has
// no error code for it.
func ContentChanged(message string) bool { return strings.Contains(message, "Cas publish fail") }

// NotLoggedIn reports whether a 403 means that the client has not logged in or that its
// token has expired. Nacos answers these cases with 403, too, not only missing permissions.
func NotLoggedIn(message string) bool {
	for _, part := range []string{"oken", "nknown user", "ser not found", "Code: 401", "nvalid signature"} {
		if strings.Contains(message, part) {
			return true
		}
	}
	return false
}

// Final reports whether repeating the operation cannot help.
func Final(err error) bool {
	switch KindOf(err) {
	case Invalid, Forbidden, Conflict, Unsupported:
		return true
	default:
		return false
	}
}

// Refused reports whether a caller that waits for the operation should give up: after a [Final]
// error, and if the server refused the credentials even after they were renewed. Operations in
// the background go on, because credentials can change.
func Refused(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return Final(err) || ok && e.Kind == Unauthorized && (e.HTTPStatus != 0 || e.ErrorCode != 0 || e.ResultCode != 0)
}

// PartError is returned by Publish if only some instances failed. Any other error concerns all
// of them.
type PartError struct{ Failed map[Key]error }

func (e *PartError) Error() string {
	for _, err := range e.Failed {
		return fmt.Sprintf("%d instances failed, for example: %v", len(e.Failed), err)
	}
	return "no instance failed"
}

// Unwrap returns all causes.
func (e *PartError) Unwrap() []error { return slices.Collect(maps.Values(e.Failed)) }
