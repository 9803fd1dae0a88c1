package httpd

import (
	"log/slog"
	"unicode"
	"unicode/utf8"
)

// CheckText returns a *ParamError if value, of the parameter called name, has
// characters that cannot be part of a name, host or id: control characters such as NUL,
// tabs and line breaks (which could forge log lines), line and paragraph separators,
// and invalid UTF-8.
func CheckText(name, value string) error {
	for _, r := range value {
		if r >= ' ' && r < 0x7f {
			continue
		}
		switch {
		case r == utf8.RuneError:
			return &ParamError{Name: name, Reason: "it must be valid UTF-8"}
		case unicode.IsControl(r), r == '\u2028', r == '\u2029':
			return &ParamError{Name: name, Reason: "it can't have control characters"}
		}
	}
	return nil
}

// InternalErrorText is all that a client learns of an error that is not meant for it.
const InternalErrorText = "internal error, see the server's log"

// LogInternalError logs an error of the request that the client must not see.
func (x *Exchange) LogInternalError(log *slog.Logger, err error) {
	log.Error("request failed", "method", x.Method(), "path", x.Path(), "err", err)
}

// maxErrorText limits error texts, in bytes. Long ones mostly repeat the request.
const maxErrorText = 2 << 10

// ErrorText returns text, shortened to maxErrorText between two characters.
func ErrorText(text string) string {
	if len(text) <= maxErrorText {
		return text
	}
	end := maxErrorText
	for !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "…"
}
