package history

import (
	"iter"
	"math"
	"strconv"

	"github.com/tidwall/gjson"
)

// A field is a member of a JSON object. Unlike gjson's accessors, its methods convert nothing:
// they return the zero value if the field has another type or is out of range.
type field struct {
	key  string
	raw  string // the value as JSON
	text string // the value, if it is a string
}

// fieldsOf iterates over the fields of a JSON object.
func fieldsOf(object string) iter.Seq[field] {
	return func(yield func(field) bool) {
		for key, value := range gjson.Parse(object).ForEach {
			if !yield(field{key: key.Str, raw: value.Raw, text: value.Str}) {
				return
			}
		}
	}
}

func (f field) integer() int64 {
	n, err := strconv.ParseInt(f.raw, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func (f field) integer32() int32 {
	n, err := strconv.ParseInt(f.raw, 10, 32)
	if err != nil {
		return 0
	}
	return int32(n)
}

// flag reports whether the value is 1.
func (f field) flag() bool { return f.raw == "1" }

// float returns the value if it is a finite number.
func (f field) float() float64 {
	n, err := strconv.ParseFloat(f.raw, 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		return 0
	}
	return n
}
