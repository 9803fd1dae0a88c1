package httpmode

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// reasonHeader has the reason for which Rollcall refuses a request. The body has the text of
// Nacos, which says less.
const reasonHeader = "X-Rollcall-Reason"

// stateHeader says why Rollcall answers with status 503. Package opsv1 has its values, but is too large to import.
const stateHeader = "X-Rollcall-State"

// refusal converts an answer with a status other than 200 to an error.
func refusal(server servers.Server, status int, body []byte) *wire.Error {
	code, text := readRefusal(body)
	return &wire.Error{
		Kind: kindOf(status, code, text), Server: server.HTTP(), HTTPStatus: status, ErrorCode: code, Message: message(text),
	}
}

// readRefusal returns the code and the text of an error answer. Servers of 1.x send plain
// text. Later ones send JSON with a code, a message and often details in data, or the error
// page of their web framework, which has no code.
func readRefusal(body []byte) (code int, text string) {
	text = strings.TrimSpace(string(body))
	if !strings.HasPrefix(text, "{") {
		return 0, text
	}
	var r struct {
		Code           int
		Message, Error string
		Data           any
	}
	if json.Unmarshal(body, &r) != nil {
		return 0, text
	}
	text = r.Message
	if text == "" || text == "No message available" {
		text = r.Error
	}
	if details, ok := r.Data.(string); ok && details != "" {
		text = strings.TrimPrefix(text+": "+details, ": ")
	}
	return r.Code, text
}

// absent reports whether a registry answered that a service or an instance does not exist:
// servers of 0.9 with a text, those of 3.x with a code. Any other 404 may come from a proxy
// or from a server that does not know the path.
func absent(err error) bool {
	e, ok := errors.AsType[*wire.Error](err)
	return ok && e.Kind == wire.NotFound && (e.ErrorCode != 0 || strings.HasPrefix(e.Message, "dom not found"))
}

// message shortens a server's text for an error. It drops the HTML pages of proxies and web
// servers.
func message(text string) string {
	text = strings.ToValidUTF8(text[:min(len(text), maxMessage)], "")
	if strings.HasPrefix(text, "<") {
		return ""
	}
	return text
}

// Error codes of 2.x and 3.x for cases that share an HTTP status with others.
const (
	codeConflict         = 20005
	codeInstanceNotFound = 21003
)

func kindOf(status, code int, text string) wire.Kind {
	switch {
	case wire.OfOtherKind(text), wire.ContentChanged(text), code == codeConflict:
		return wire.Conflict
	case code == codeInstanceNotFound:
		return wire.NotFound
	}
	switch status {
	case http.StatusBadRequest:
		return wire.Invalid
	case http.StatusUnauthorized:
		return wire.Unauthorized
	case http.StatusForbidden:
		if wire.NotLoggedIn(text) {
			return wire.Unauthorized
		}
		return wire.Forbidden
	case http.StatusNotFound:
		return wire.NotFound
	case http.StatusConflict:
		return wire.Conflict
	case http.StatusGone, http.StatusNotImplemented, http.StatusMethodNotAllowed:
		return wire.Unsupported
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusGatewayTimeout:
		return wire.Overloaded
	case http.StatusServiceUnavailable:
		// Nacos answers "server is STARTING now, please try again later!". Releases of Rollcall
		// without stateHeader say "not ready".
		if strings.Contains(text, "STARTING") || strings.Contains(text, "DOWN") || strings.Contains(text, "not ready") {
			return wire.NotReady
		}
		return wire.Overloaded
	default:
		return wire.Unknown
	}
}
