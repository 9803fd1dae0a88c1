package modern

import "github.com/rollcall-registry/rollcall/internal/transport/httpd"

// Fault is an error with the status, the code and the text that the client gets.
type Fault struct {
	Status int
	Code   Code
	Data   string
}

// Error implements error.
func (f *Fault) Error() string { return f.Data }

// MissingParameter returns the error for a missing parameter.
func MissingParameter(param string) error {
	return &Fault{400, ParameterMissing, (&httpd.ParamError{Name: param}).Error()}
}

// InvalidParameter returns the error for a parameter with an invalid value.
func InvalidParameter(text string) error { return &Fault{400, ParameterInvalid, text} }

// DecodeError reports JSON in a parameter that cannot be decoded. Nacos decodes it in
// the check of names, outside of the handler, and therefore answers without the
// envelope.
type DecodeError struct {
	Cause error // names the parameter
}

// Error implements error.
func (e *DecodeError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *DecodeError) Unwrap() error { return e.Cause }
