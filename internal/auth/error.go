package auth

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Reason says why a request was refused. Each front-end has a table from reasons to responses.
type Reason uint8

// The reasons of an [Error].
const (
	// NoCredentials: the request has no credentials, or only some of an unknown kind.
	NoCredentials Reason = iota + 1
	// BadCredentials: the user is unknown or the password is wrong. Both have the same reason,
	// so that callers cannot find out which users exist.
	BadCredentials
	// BadToken: the token is malformed, signed with an unknown key, or revoked.
	BadToken
	// TokenExpired: the token was valid, but has expired. Clients log in again.
	TokenExpired
	// Forbidden: the caller is known, but has no permission for the resource.
	Forbidden
	// Throttled: too many failed logins; RetryAfter says how long to wait.
	Throttled
	// Invalid: a change of users, roles or permissions has a bad value.
	Invalid
	// NotFound: a change names a user, role, permission, key or token that does not exist.
	NotFound
	// Exists: a change would create something that exists already.
	Exists
	// Unavailable: the credentials cannot be checked now. The client should try again.
	Unavailable
)

// String returns the name of the reason in metrics.
func (r Reason) String() string {
	switch r {
	case NoCredentials:
		return "no_credentials"
	case BadCredentials:
		return "bad_credentials"
	case BadToken:
		return "bad_token"
	case TokenExpired:
		return "token_expired"
	case Forbidden:
		return "forbidden"
	case Throttled:
		return "throttled"
	case Invalid:
		return "invalid"
	case NotFound:
		return "not_found"
	case Exists:
		return "exists"
	case Unavailable:
		return "unavailable"
	}
	return "unknown"
}

// Error is a refusal. Its text may be shown to the caller.
type Error struct {
	Reason     Reason
	Field      string // the parameter at fault, for Invalid, NotFound and Exists
	Text       string
	TextCode   phrase.Code   // empty if the text has no code
	RetryAfter time.Duration // for Throttled
	// Advice says why the request needs a login although the server admits anonymous clients. It is empty otherwise.
	// Front-ends add it to the texts of Nacos.
	Advice string

	namespace  string // of the resource, for a missing permission
	unknownKey bool   // see [errUnknownKey]
	isLogin    bool   // see [Guard.asFailedLogin]
	user       string // whose credentials were refused, if known
	accessKey  string // the ID of a key that exists or has existed
}

// of notes for the audit trail whose credentials a new refusal is about. The caller is not told.
func (e *Error) of(user, accessKey string) *Error {
	e.user = user
	e.accessKey = accessKey
	return e
}

func (e *Error) Error() string { return e.Text }

// Phrase returns the text with its code.
func (e *Error) Phrase() phrase.Phrase { return phrase.Phrase{Text: e.Text, Code: e.TextCode} }

// Is matches errors of the same reason.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Reason == e.Reason
}

// maxText limits the text of an [Error], in bytes. The text may contain parameters of the request,
// and is sent in a header and written to the history.
const maxText = 500

// refuse returns an error without a field and without a code.
func refuse(reason Reason, format string, args ...any) *Error {
	return Refusal(reason, phrase.Plain(fmt.Sprintf(format, args...)))
}

// Refusal returns an error whose text is short and printable, whatever why contains.
func Refusal(reason Reason, why phrase.Phrase) *Error {
	return &Error{Reason: reason, Text: strings.Map(printable, textvalue.Shorten(why.Text, maxText)), TextCode: why.Code}
}

// FieldRefusal returns an error about a parameter. The caller must have quoted the values in why.
func FieldRefusal(reason Reason, field string, why phrase.Phrase) *Error {
	return &Error{Reason: reason, Field: field, Text: why.Text, TextCode: why.Code}
}

// Refuse is like [Refusal], for a text without a code.
func Refuse(reason Reason, format string, args ...any) *Error {
	return refuse(reason, format, args...)
}

// printable replaces characters that a terminal may take for commands.
func printable(r rune) rune {
	if unicode.IsGraphic(r) {
		return r
	}
	return unicode.ReplacementChar
}

// clip shortens a value for an error text.
func clip(value string) string { return textvalue.Shorten(value, 200) }

// checkText returns an error if a new name is longer than limit bytes or has invisible characters.
func checkText(field, text string, limit int) error {
	switch {
	case len(text) > limit:
		return invalid(field, text, phrase.New("longer-than", "it is longer than %{limit}d bytes", "最多 {limit} 字节。", limit))
	case !utf8.ValidString(text) || strings.Map(printable, text) != text:
		return invalid(field, text, phrase.New("not-printable", "it has control characters, or is not UTF-8", "包含控制字符，或不是 UTF-8 编码。"))
	}
	return nil
}

// invalid returns the error for a bad value of a parameter.
func invalid(field, value string, why phrase.Phrase) *Error {
	return FieldRefusal(Invalid, field, phrase.New("value-invalid", "%{field}s %{name}q is not valid: %{cause}s",
		"{field}“{name}”无效：{cause}", field, clip(value), why))
}

func notFound(field, value string) *Error {
	return FieldRefusal(NotFound, field, phrase.New("account-not-found", "%{field}s %{name}q does not exist",
		"{field}“{name}”不存在。", field, clip(value)))
}

func roleNotFound(role string) *Error {
	return FieldRefusal(NotFound, "role", phrase.New("role-not-found", "role %{role}q does not exist",
		"角色 {role} 不存在，请先将其添加给用户。", clip(role)))
}

func exists(field, value string) *Error {
	return FieldRefusal(Exists, field, phrase.New("account-exists", "%{field}s %{name}q exists already", "{field}“{name}”已存在。", field, clip(value)))
}
