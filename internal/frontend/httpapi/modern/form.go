package modern

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Form reads the parameters of a call by the rules of Nacos, which binds them either to
// the fields of a form or one by one. Values are trimmed, and an empty one counts as
// missing. Errors are collected; [Form.Err] returns the one to answer with.
type Form struct {
	p     *httpd.Params
	form  bool  // see NewForm
	wrong error // the first value of the wrong type, if form is set
	first error // the first other error
}

// NewForm returns a reader for parameters that Nacos binds to a form. An empty value
// counts as missing, and values of the wrong type are reported before missing ones.
func NewForm(x *httpd.Exchange) *Form { return &Form{p: x.Params(), form: true} }

// NewParams returns a reader for parameters that Nacos binds one by one, in the order in
// which they are read.
func NewParams(x *httpd.Exchange) *Form { return &Form{p: x.Params()} }

// Params returns the parameters that the form reads.
func (f *Form) Params() *httpd.Params { return f.p }

// Err returns the error to answer with, or nil.
func (f *Form) Err() error { return cmp.Or(f.wrong, f.first) }

// Text returns a parameter, or def if it is missing.
func (f *Form) Text(name, def string) string {
	if value, _ := f.p.Get(name); value != "" {
		return value
	}
	return def
}

// Need returns a required parameter. An empty one counts as missing in a form, but not if
// it is bound alone.
func (f *Form) Need(name string) string {
	value, sent := f.p.Get(name)
	if value == "" && (!sent || f.form) {
		f.Refuse(MissingParameter(name))
	}
	return value
}

// Int returns a number, or def if it is missing.
func (f *Form) Int(name string, def int) int {
	n, _ := f.number(name, def)
	return n
}

// NeedInt returns a required number.
func (f *Form) NeedInt(name string) int {
	n, sent := f.number(name, 0)
	if !sent {
		f.Refuse(MissingParameter(name))
	}
	return n
}

func (f *Form) number(name string, def int) (n int, sent bool) {
	value := f.Text(name, "")
	if value == "" {
		return def, false
	}
	parsed, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		f.refuseType(name, value, httpd.TypeInt)
	}
	return int(parsed), true
}

// Float returns a number, or def if it is missing. It accepts what Java reads as a
// double; the caller checks the range.
func (f *Form) Float(name string, def float64) float64 {
	value := f.Text(name, "")
	if value == "" {
		return def
	}
	number, ok := httpd.ParseJavaDouble(value)
	if !ok {
		f.refuseType(name, value, httpd.TypeNumber)
	}
	return number
}

// NeedFloat returns a required number.
func (f *Form) NeedFloat(name string) float64 {
	if f.Text(name, "") == "" {
		f.Refuse(MissingParameter(name))
	}
	return f.Float(name, 0)
}

// Bool returns a flag, or def if it is missing. It accepts true, on, yes and 1, and
// false, off, no and 0, in any case.
func (f *Form) Bool(name string, def bool) bool {
	value := f.Text(name, "")
	switch strings.ToLower(value) {
	case "":
		return def
	case "true", "on", "yes", "1":
		return true
	case "false", "off", "no", "0":
		return false
	}
	f.refuseType(name, value, httpd.TypeBool)
	return def
}

// NeedBool returns a required flag.
func (f *Form) NeedBool(name string) bool {
	if f.Text(name, "") == "" {
		f.Refuse(MissingParameter(name))
	}
	return f.Bool(name, false)
}

func (f *Form) refuseType(name, value, want string) {
	err := httpd.WrongType(name, value, want)
	if !f.form {
		f.Refuse(err)
	} else if f.wrong == nil {
		f.wrong = err
	}
}

// Refuse records an error of the caller, unless there is one already.
func (f *Form) Refuse(err error) {
	if f.first == nil {
		f.first = err
	}
}
