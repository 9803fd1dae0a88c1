// Package phrase gives an English text a code and named values, so that programs need not read
// the text and the console can translate it.
//
// A call of [New] or [Errorf] states the code, the English format, the Chinese text and the values.
// The first three must be literals: TestCodes finds them in the source, and checks that both languages
// have the same values. Codes are stored and are part of the operator API, so a released code keeps its
// meaning and its values.
//
// The package is pure, and safe for concurrent use.
//
// # Design
//
// Both texts stay beside the rule that they explain. A [Phrase] does not carry the Chinese text: stored history
// and answers have only codes, so the console needs a table by code anyway. `make generate` writes that
// table from the calls. The console shows the English text if a code is unknown.
//
// Neither go vet nor the test checks the types of the arguments. Errors of libraries get their code where the
// library is called. Fixed texts of Nacos are matched where they are received.
//
// The JSON field is errorCode, because commands read "code" as a number of Nacos. Members ignore
// codes when they compare their data. A code adds 50 to 150 bytes to a history entry. TestDetailsHaveCodes
// finds the details without one.
package phrase

//go:generate go test -run ^TestCodes$ . -update

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"syscall"
)

// Phrase is an English text with its code. It is an error, so that errors can wrap it.
type Phrase struct {
	Text string
	Code Code // empty if the text has none
}

// Code is the code of a text with its values and its cause, as a JSON object. As a string, it can
// be compared and stored like the text.
type Code string

// Chinese is the Chinese text that follows the English one in a call. A variable of another type is not
// assignable to it, so a call that leaves the text out does not compile.
type Chinese string

// fields is the content of a [Code].
type fields struct {
	Code   string            `json:"code"`
	Values map[string]string `json:"values,omitempty"`
	Cause  json.RawMessage   `json:"cause,omitempty"`
}

// causeName is the name of the value that can have a code of its own.
const causeName = "cause"

// maxValue limits a value, in bytes. Values come from requests, and are stored in the history.
const maxValue = 600

// New formats a text like [fmt.Sprintf]. A verb with a name, such as %{limit}d or %{name}.64q,
// also makes its argument a value of the code. The argument with the name cause is nested if it
// is an error that has a code. Argument indexes and * are not supported.
//
// The Chinese text names each value in braces:
//
//	phrase.New("role-given", "gave %{user}s the role %{role}s", "授予 {user} 角色 {role}", user, role)
func New(code, format string, _ Chinese, args ...any) Phrase {
	err := newError(code, format, args)
	return Phrase{Text: err.Error(), Code: err.code}
}

// Errorf is like [New], but the error wraps the arguments of %w, as that of [fmt.Errorf] does.
func Errorf(code, format string, _ Chinese, args ...any) error { return newError(code, format, args) }

// Plain returns a text without a code.
func Plain(text string) Phrase { return Phrase{Text: text} }

// Error returns the text.
func (p Phrase) Error() string { return p.Text }

// Phrase returns p. Other errors tell [Of] their code with a method of this name.
func (p Phrase) Phrase() Phrase { return p }

// Of returns the text of an error, with the code of the outermost error in it that has a method
// Phrase. Without one, common errors of the operating system have codes too.
func Of(err error) Phrase {
	type phrased interface {
		error
		Phrase() Phrase
	}
	p := Plain(err.Error())
	if inner, ok := errors.AsType[phrased](err); ok {
		p.Code = inner.Phrase().Code
		return p
	}
	switch {
	case errors.Is(err, syscall.ENOSPC):
		return New("disk-full", "%{error}s", "磁盘空间不足（{error}）。", p.Text)
	case errors.Is(err, syscall.EACCES):
		return New("file-permission", "%{error}s", "没有文件权限（{error}）。", p.Text)
	case errors.Is(err, syscall.EROFS):
		return New("file-system-read-only", "%{error}s", "文件系统是只读的（{error}）。", p.Text)
	case errors.Is(err, syscall.ECONNREFUSED):
		return New("connection-refused", "%{error}s", "连接被拒绝（{error}）。", p.Text)
	}
	return p
}

// Decode returns a code as a T, which is a struct with the JSON fields code, values and cause. It
// returns nil if the code is empty or damaged.
func Decode[T any](c Code) *T {
	if c == "" {
		return nil
	}
	decoded := new(T)
	if json.Unmarshal([]byte(c), decoded) != nil {
		return nil
	}
	return decoded
}

// CodeOf is the inverse of [Decode]. It returns the empty code for nil.
func CodeOf[T any](decoded *T) Code {
	if decoded == nil {
		return ""
	}
	encoded, _ := json.Marshal(decoded) // it has only strings
	return Code(encoded)
}

// Name returns the code without its values and its cause, or "".
func (c Code) Name() string {
	if f := Decode[fields](c); f != nil {
		return f.Code
	}
	return ""
}

// Encode returns a code whose values need not appear in a text. cause may be empty. The console's table has no entry
// for such a code, so the page that shows it has the wording.
func Encode(name string, values map[string]string, cause Code) Code {
	f := fields{Code: name, Values: values}
	if json.Valid([]byte(cause)) {
		f.Cause = json.RawMessage(cause)
	}
	encoded, _ := json.Marshal(f) // strings and valid JSON always encode
	return Code(encoded)
}

// Parts is the inverse of [Encode]. The results are empty if c is empty or damaged.
func (c Code) Parts() (name string, values map[string]string, cause Code) {
	if f := Decode[fields](c); f != nil {
		return f.Code, f.Values, Code(f.Cause)
	}
	return "", nil, ""
}

type codedError struct {
	error
	code Code
}

func (e *codedError) Unwrap() error  { return e.error }
func (e *codedError) Phrase() Phrase { return Phrase{Text: e.Error(), Code: e.code} }

func newError(code, format string, args []any) *codedError {
	plain, verbs := Parse(format)
	f := fields{Code: code, Values: map[string]string{}}
	for i, verb := range verbs[:min(len(verbs), len(args))] {
		if cause, ok := args[i].(error); ok && verb.Name == causeName {
			f.Cause = json.RawMessage(Of(cause).Code)
			if json.Valid(f.Cause) {
				continue
			}
			f.Cause = nil
		}
		if verb.Name != "" {
			f.Values[verb.Name] = verb.value(args[i])
		}
	}
	encoded, _ := json.Marshal(f) // strings and valid JSON always encode
	return &codedError{error: fmt.Errorf(plain, args...), code: Code(encoded)}
}

// Verb is the place of an argument in a format.
type Verb struct {
	Name   string // empty if the argument is no value of the code
	Format string // as package fmt reads it, such as "%.64q"
}

// Parse returns a format of [New] without the names, and its verbs.
func Parse(format string) (plain string, verbs []Verb) {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(format, "%")
		b.WriteString(before)
		if !found {
			return b.String(), verbs
		}
		var verb Verb
		if named, ok := strings.CutPrefix(rest, "{"); ok {
			verb.Name, rest, _ = strings.Cut(named, "}")
		}
		flags := len(rest) - len(strings.TrimLeft(rest, "+-# .0123456789"))
		end := min(flags+1, len(rest))
		verb.Format = "%" + rest[:end]
		b.WriteString(verb.Format)
		if verb.Format != "%%" {
			verbs = append(verbs, verb)
		}
		format = rest[end:]
	}
}

// value formats an argument as the text does, but without quotes, which each language sets itself.
func (v Verb) value(arg any) string {
	format := v.Format
	if flags, quoted := strings.CutSuffix(format, "q"); quoted {
		format = flags + "v"
		if _, isCharacter := arg.(rune); isCharacter {
			format = "%c"
		}
	}
	if format == "%w" {
		format = "%v"
	}
	text := fmt.Sprintf(format, arg)
	if len(text) > maxValue {
		return strings.ToValidUTF8(text[:maxValue], "") + "…"
	}
	return text
}
