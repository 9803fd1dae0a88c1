package httpd

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// ParamError reports a missing or invalid parameter. Its text names the parameter.
type ParamError struct {
	Name string
	// Reason completes the sentence "Param 'x' is illegal, …". It is empty if the
	// parameter is missing.
	Reason string
	// Code is the code of the whole text, or empty.
	Code phrase.Code
	// Bound is set for parameters that Nacos 1.4.8 converts before it calls the
	// handler. It answers errors in them with 500 instead of 400.
	Bound bool
}

// Phrase returns the text with its code.
func (e *ParamError) Phrase() phrase.Phrase { return phrase.Phrase{Text: e.Error(), Code: e.Code} }

// Error implements error.
func (e *ParamError) Error() string {
	if e.Reason == "" {
		return "Param '" + e.Name + "' is required."
	}
	return "Param '" + e.Name + "' is illegal, " + e.Reason + "."
}

// Status returns the HTTP status with which Nacos 1.4.8 answers the error.
func (e *ParamError) Status() int {
	if e.Bound {
		return 500
	}
	return 400
}

// The types that [WrongType] names.
const (
	TypeInt    = "32-bit integer"
	TypeNumber = "number"
	TypeBool   = "boolean"
)

// errorValueBytes is how much of a value an error repeats.
const errorValueBytes = 256

// WrongType returns the error for a value that does not have the type of its
// parameter, such as [TypeInt].
func WrongType(name, value, want string) *ParamError {
	if len(value) > errorValueBytes {
		value = value[:errorValueBytes]
	}
	value = strings.ToValidUTF8(value, "\ufffd")
	return &ParamError{Name: name, Reason: strconv.Quote(value) + " is not a " + want}
}

// boundError returns [WrongType] for a parameter that Nacos converts before it calls
// the handler.
func boundError(name, value, want string) *ParamError {
	err := WrongType(name, value, want)
	err.Bound = true
	return err
}

// Int returns the value of name as a 32-bit integer, or def if it is absent or blank.
// "+80" is valid.
func (p *Params) Int(name string, def int) (int, error) {
	value := p.Optional(name, "")
	if value == "" {
		return def, nil
	}
	return parseInt(name, value)
}

// RequiredInt works like Int for a required parameter.
func (p *Params) RequiredInt(name string) (int, error) {
	value, err := p.Required(name)
	if err != nil {
		return 0, err
	}
	return parseInt(name, value)
}

func parseInt(name, value string) (int, error) {
	n, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		return 0, WrongType(name, value, TypeInt)
	}
	return int(n), nil
}

// IntOrZero returns the value of name as Int does, but 0 if it is not a number. Nacos
// reads the page numbers of service/list like that.
func (p *Params) IntOrZero(name string) int {
	n, err := p.Int(name, 0)
	if err != nil {
		return 0
	}
	return n
}

// Float returns the value of name as a number, or def if it is absent or blank. It
// accepts what [ParseJavaDouble] accepts. The caller checks the range.
func (p *Params) Float(name string, def float64) (float64, error) {
	value := p.Optional(name, "")
	if value == "" {
		return def, nil
	}
	f, ok := ParseJavaDouble(value)
	if !ok {
		return 0, WrongType(name, value, TypeNumber)
	}
	return f, nil
}

// ParseJavaDouble parses a number like Java's Double.parseDouble, which accepts
// decimals, exponents, hexadecimal floats, a trailing d or f, NaN and Infinity. A
// number out of range becomes infinite or zero, as in Java.
func ParseJavaDouble(s string) (f float64, ok bool) {
	s = trim(s)
	digits := strings.TrimLeft(s, "+-")
	if len(s)-len(digits) > 1 || digits == "" {
		return 0, false
	}
	switch {
	case digits == "NaN":
		return math.NaN(), true
	case digits == "Infinity" && s[0] == '-':
		return math.Inf(-1), true
	case digits == "Infinity":
		return math.Inf(1), true
	case digits[0] != '.' && (digits[0] < '0' || digits[0] > '9'), strings.Contains(digits, "_"):
		return 0, false // ParseFloat would take inf, nan and digit separators
	}
	if last := s[len(s)-1] | 0x20; (last == 'd' || last == 'f') && !hexWithoutExponent(digits) {
		s = s[:len(s)-1]
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return 0, false
	}
	return f, true
}

// hexWithoutExponent reports whether a trailing d or f of s is a hexadecimal digit.
func hexWithoutExponent(s string) bool {
	return len(s) > 1 && s[1]|0x20 == 'x' && !strings.ContainsAny(s, "pP")
}

// BoolLenient returns the value of name, or def if it is absent or blank. true, t, on,
// yes and y in any case are true, everything else is false. Nacos reads enabled,
// enable, healthy, ephemeral, valid and useInstancePort4Check by this rule.
func (p *Params) BoolLenient(name string, def bool) bool {
	value := p.Optional(name, "")
	if value == "" {
		return def
	}
	return LenientBool(value)
}

// LenientBool parses a value by the rule of [Params.BoolLenient].
func LenientBool(s string) bool {
	for _, yes := range [...]string{"true", "t", "on", "yes", "y"} {
		if len(s) == len(yes) && strings.EqualFold(s, yes) {
			return true
		}
	}
	return false
}

// BoolStrict returns the value of name, or def if it is absent or blank. Only true, in
// any case, is true. Nacos reads healthyOnly, isCheck, aggregation and most boolean
// switches by this rule.
func (p *Params) BoolStrict(name string, def bool) bool {
	value := p.Optional(name, "")
	if value == "" {
		return def
	}
	return strings.EqualFold(value, "true")
}

// Bound returns a required parameter that Nacos converts before it calls the handler;
// see [ParamError]. It is not trimmed, and may be empty.
func (p *Params) Bound(name string) (string, error) {
	value, sent := p.Raw(name)
	if !sent {
		return "", &ParamError{Name: name, Bound: true}
	}
	return value, nil
}

// BoundOptional works like Bound, but returns def if the parameter is absent or empty.
func (p *Params) BoundOptional(name, def string) string {
	if value, _ := p.Raw(name); value != "" {
		return value
	}
	return def
}

// BoundInt works like Bound for an integer, which must not be empty.
func (p *Params) BoundInt(name string) (int, error) {
	value, sent := p.Raw(name)
	if !sent || value == "" {
		return 0, &ParamError{Name: name, Bound: true}
	}
	return boundInt(name, value)
}

func boundInt(name, value string) (int, error) {
	n, err := strconv.ParseInt(trim(value), 10, 32)
	if err != nil {
		n, err = hexInt(trim(value))
	}
	if err != nil {
		return 0, boundError(name, value, TypeInt)
	}
	return int(n), nil
}

// hexInt reads a hexadecimal integer as Spring does, with 0x, 0X or # in front.
func hexInt(text string) (int64, error) {
	digits, negative := strings.CutPrefix(text, "-")
	for _, prefix := range []string{"0x", "0X", "#"} {
		if rest, ok := strings.CutPrefix(digits, prefix); ok && !strings.ContainsAny(rest, "+-") {
			if negative {
				rest = "-" + rest
			}
			return strconv.ParseInt(rest, 16, 32)
		}
	}
	return 0, strconv.ErrSyntax
}

// BoundFloat works like Bound for a number, but returns def if the parameter is absent
// or empty. It accepts what [ParseJavaDouble] accepts. The caller checks the range.
func (p *Params) BoundFloat(name string, def float64) (float64, error) {
	value, _ := p.Raw(name)
	if value == "" {
		return def, nil
	}
	f, ok := ParseJavaDouble(value)
	if !ok {
		return 0, boundError(name, value, TypeNumber)
	}
	return f, nil
}

// BoundBool works like Bound for a boolean, but returns def if the parameter is absent
// or empty. It accepts true, 1, yes, on, and false, 0, no, off, in any case.
func (p *Params) BoundBool(name string, def bool) (bool, error) {
	value, _ := p.Raw(name)
	switch strings.ToLower(trim(value)) {
	case "":
		return def, nil
	case "true", "1", "yes", "on":
		return true, nil
	case "false", "0", "no", "off":
		return false, nil
	default:
		return false, boundError(name, value, TypeBool)
	}
}
