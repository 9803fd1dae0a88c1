package javajson

import (
	"encoding/json"
	"math"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// maxBrackets is how many brackets a text may have for gjson.Valid, whose memory grows
// with the depth of the JSON. Texts with more are checked by encoding/json.
const maxBrackets = 1 << 10

// Parse returns the value of a JSON text, or the zero Result if the text is not valid.
// The result refers to the memory of text.
func Parse(text string) gjson.Result {
	var valid bool
	if strings.Count(text, "{")+strings.Count(text, "[") > maxBrackets {
		valid = json.Valid([]byte(text))
	} else {
		valid = gjson.Valid(text)
	}
	if !valid {
		return gjson.Result{}
	}
	return gjson.Parse(text)
}

// ReadFields calls set for each member of an object until it returns false, and
// reports whether it never did. Members with equal names are all read, so the last
// one counts.
func ReadFields(object gjson.Result, set func(name string, v gjson.Result) bool) bool {
	ok := true
	object.ForEach(func(name, value gjson.Result) bool {
		ok = set(name.Str, value)
		return ok
	})
	return ok
}

// IsBlank reports whether v is null or a blank text, which mean that the field was not
// sent.
func IsBlank(v gjson.Result) bool {
	return v.Type == gjson.Null || v.Type == gjson.String && strings.TrimSpace(v.Str) == ""
}

// The functions below store v in a field and report whether v can be read as a value
// of its type. A blank v leaves the field as it is.

// ReadText takes text, which it trims, numbers and booleans.
func ReadText(v gjson.Result, field *string) bool {
	if v.Type == gjson.JSON {
		return false
	}
	if !IsBlank(v) {
		*field = strings.TrimSpace(v.String())
	}
	return true
}

// ReadNumber takes finite numbers, also as text.
func ReadNumber(v gjson.Result, field *float64) bool {
	f := v.Num
	ok := v.Type == gjson.Number
	switch {
	case IsBlank(v):
		return true
	case v.Type == gjson.String:
		f, ok = httpd.ParseJavaDouble(v.Str)
	}
	if !ok || math.IsNaN(f) || math.IsInf(f, 0) {
		return false
	}
	*field = f
	return true
}

// ReadInt takes what [ReadNumber] takes within the range of int32, and drops a
// fraction.
func ReadInt(v gjson.Result, field *int32) bool {
	f := float64(*field)
	if !ReadNumber(v, &f) {
		return false
	}
	f = math.Trunc(f)
	if f < math.MinInt32 || f > math.MaxInt32 {
		return false
	}
	*field = int32(f)
	return true
}

// ReadFlag takes booleans and numbers, of which 0 is false, and the texts true, false,
// 1 and 0.
func ReadFlag(v gjson.Result, field *bool) bool {
	switch {
	case IsBlank(v):
		return true
	case v.Type == gjson.Number:
		*field = v.Num != 0
		return true
	}
	switch strings.ToLower(strings.TrimSpace(v.String())) {
	case "true", "1":
		*field = true
	case "false", "0":
		*field = false
	default:
		return false
	}
	return true
}
