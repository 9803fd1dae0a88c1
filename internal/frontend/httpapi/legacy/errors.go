package legacy

import (
	"errors"
	"fmt"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// refusal is an error with its answer.
type refusal struct {
	status int
	// typed answers have the content type of JSON and end in a line feed. 0.9 answers
	// every IllegalArgumentException like that.
	typed bool
	text  string
}

func (r *refusal) Error() string { return r.text }

// illegal returns the error for an invalid argument.
func illegal(format string, args ...any) error {
	return &refusal{400, true, fmt.Sprintf(format, args...)}
}

// missing returns the error for an object that does not exist.
func missing(format string, args ...any) error {
	return &refusal{404, false, fmt.Sprintf(format, args...)}
}

// impossible returns an error that 0.9 answers with 500: an IllegalStateException or a
// parameter that cannot be decoded. There the text begins with the name of a Java
// class, which is omitted here.
func impossible(format string, args ...any) error {
	return &refusal{500, false, fmt.Sprintf(format, args...)}
}

// malformed returns the error for a parameter with invalid JSON.
func malformed(param, reason string) error {
	return impossible("Param '%s' is illegal, %s.", param, reason)
}

// fail answers err in the form of 0.9. Unexpected errors are logged, and the client gets
// a generic 500.
func (a *API) fail(x *httpd.Exchange, err error) {
	r := refusalOf(err)
	if r == nil {
		x.LogInternalError(a.log, err)
		r = &refusal{status: 500, text: httpd.InternalErrorText}
	}
	text := httpd.ErrorText(r.text)
	if r.typed {
		x.Answer(r.status, "application/json", []byte(text+"\n"))
		return
	}
	x.Text(r.status, text)
}

// refusalOf returns the answer to err, or nil if err is not meant for clients.
func refusalOf(err error) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r
	}
	if fault, ok := errors.AsType[*httpd.ParamError](err); ok {
		return &refusal{400, true, fault.Error()}
	}
	refused, ok := errors.AsType[*command.Error](err)
	if !ok {
		return nil
	}
	switch refused.Code {
	case command.InvalidMetadata: // a NacosException with code 400 in 0.9
		return &refusal{400, false, refused.Msg}
	case command.ServiceDisabled:
		return &refusal{500, false, "domain is disabled now."}
	case command.RegistrationDisabled:
		return &refusal{500, false, "Adding IP for dom is forbidden now."}
	case command.MalformedSwitch: // only batch updates cause it
		return &refusal{500, false, "Param 'json' is illegal, it has a switch with a value of the wrong type."}
	case command.ServiceNotFound:
		return &refusal{404, false, "dom not found: " + plain(refused.Value)}
	default:
		return &refusal{400, true, refused.Msg}
	}
}

// plain returns a grouped name as this API shows it, without the default group.
func plain(grouped string) string {
	return strings.TrimPrefix(grouped, registry.DefaultGroup+registry.GroupSeparator)
}
