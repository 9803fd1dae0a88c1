package rollcall

import (
	"errors"
	"fmt"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// The errors of this package, for use with [errors.Is].
var (
	// ErrClosed: the client, the watch or the registration was closed.
	ErrClosed = errors.New("closed")
	// ErrNotConnected: no server can be reached, or the connection ended before the answer.
	ErrNotConnected = errors.New("not connected")
	// ErrNoServers: the list of servers is empty or could not be read.
	ErrNoServers = errors.New("no servers")
	// ErrNoInstances: the service has no instance that can be picked.
	ErrNoInstances = errors.New("no instances")
	// ErrNoHealthyInstances: the service has instances, but none is healthy.
	ErrNoHealthyInstances = errors.New("no healthy instances")
	// ErrNotFound: the server does not have what was asked for. A service without instances is
	// an empty snapshot, not an error.
	ErrNotFound = errors.New("not found")
	// ErrInvalidArgument: an argument is invalid, according to the client or the server.
	ErrInvalidArgument = errors.New("invalid argument")
	// ErrUnauthorized: credentials are missing, wrong or expired.
	ErrUnauthorized = errors.New("unauthorized")
	// ErrForbidden: the credentials are valid but lack the permission.
	ErrForbidden = errors.New("forbidden")
	// ErrOverloaded: the server is overloaded or has reached a limit.
	ErrOverloaded = errors.New("server overloaded")
	// ErrServerNotReady: the server is starting.
	ErrServerNotReady = errors.New("server not ready")
	// ErrUnsupported: the server does not support the operation.
	ErrUnsupported = errors.New("unsupported")
	// ErrConflict: the operation contradicts existing data. For example, a service has
	// persistent instances and an ephemeral one was registered.
	ErrConflict = errors.New("conflict")
	// ErrReplaced: the same instance was registered again, which ended this registration.
	ErrReplaced = errors.New("replaced by another registration")
	// ErrMayRemain: the client gave up before a server confirmed that the instance is gone. The
	// server may list it until it expires, or forever if it is persistent.
	ErrMayRemain = errors.New("a server may still list the instance")
)

// OpError describes a failed operation. It wraps a *[ServerError], a network error or the error
// of a context.
type OpError struct {
	Op       string // such as register, deregister, watch, lookup or services
	Service  Service
	Server   string // host:port of the last server that was asked, or empty
	Attempts int    // number of requests sent
	Err      error
}

// Error returns the operation, the service and the cause.
func (e *OpError) Error() string {
	if e.Service == (Service{}) {
		return e.Op + ": " + e.Err.Error()
	}
	return e.Op + " " + e.Service.String() + ": " + e.Err.Error()
}

// Unwrap returns the cause.
func (e *OpError) Unwrap() error { return e.Err }

// ServerError is an error that a server returned. [errors.Is] matches it with the error of
// this package that corresponds to its codes.
type ServerError struct {
	// ResultCode and ErrorCode come from gRPC answers, HTTPStatus and ErrorCode from HTTP
	// answers. A code that the answer does not have is 0.
	ResultCode, ErrorCode, HTTPStatus int
	// Message is the server's text, cut to 256 bytes.
	Message   string
	RequestID string

	kind   error
	server string
}

// Error returns the server, the code and the message.
func (e *ServerError) Error() string {
	code := e.ErrorCode
	if e.HTTPStatus != 0 {
		code = e.HTTPStatus
	}
	text := fmt.Sprintf("%s answered %d", e.server, code)
	if e.kind != nil {
		text += " (" + e.kind.Error() + ")"
	}
	if e.Message != "" {
		text += ": " + e.Message
	}
	return text
}

// Is reports whether target is the error of this package that corresponds to the codes.
func (e *ServerError) Is(target error) bool { return e.kind != nil && target == e.kind }

// publicErrors maps the kinds of package wire to the errors of this package.
var publicErrors = map[wire.Kind]error{
	wire.NotConnected: ErrNotConnected,
	wire.NotReady:     ErrServerNotReady,
	wire.Unregistered: ErrNotConnected,
	wire.Invalid:      ErrInvalidArgument,
	wire.Unauthorized: ErrUnauthorized,
	wire.Forbidden:    ErrForbidden,
	wire.NotFound:     ErrNotFound,
	wire.Conflict:     ErrConflict,
	wire.Overloaded:   ErrOverloaded,
	wire.Unsupported:  ErrUnsupported,
}

// opError wraps an error of a transport or a context in an [*OpError].
func opError(op string, s Service, err error) error {
	out := &OpError{Op: op, Service: s, Err: public(err)}
	if e, ok := errors.AsType[*wire.Error](err); ok {
		out.Server = e.Server
		out.Attempts = e.Attempts
	}
	return out
}

// public converts an error of a transport to one of this package. Other errors are returned
// unchanged, even if they wrap a converted one.
func public(err error) error {
	switch e := err.(type) { //nolint:errorlint // see above
	case *interrupted:
		return &interrupted{e.ended, public(e.last)}
	case *remaining:
		return &remaining{public(e.err)}
	case *wire.PartError:
		for _, err := range e.Failed {
			return public(err)
		}
	case *wire.Error:
		if e.Err != nil {
			return &causeError{publicErrors[e.Kind], e}
		}
		return &ServerError{
			ResultCode: e.ResultCode, ErrorCode: e.ErrorCode, HTTPStatus: e.HTTPStatus,
			Message: e.Message, RequestID: e.RequestID, kind: publicErrors[e.Kind], server: e.Server,
		}
	}
	return err
}

// remaining adds ErrMayRemain to an error.
type remaining struct{ err error }

func (e *remaining) Error() string   { return ErrMayRemain.Error() + ": " + e.err.Error() }
func (e *remaining) Unwrap() []error { return []error{ErrMayRemain, e.err} }

// causeError is a failure to get an answer, together with the corresponding error of this
// package.
type causeError struct {
	meaning error // may be nil
	err     error
}

func (e *causeError) Error() string {
	if e.meaning == nil {
		return e.err.Error()
	}
	return e.meaning.Error() + ": " + e.err.Error()
}

func (e *causeError) Unwrap() []error {
	if e.meaning == nil {
		return []error{e.err}
	}
	return []error{e.meaning, e.err}
}

// invalid returns an error that is ErrInvalidArgument.
func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalidArgument, fmt.Sprintf(format, args...))
}
