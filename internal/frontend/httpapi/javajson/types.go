package javajson

import "math"

// Float is a float32 that encoding/json writes like [AppendFloat]. NaN and infinity become 0.
type Float float32

// MarshalJSON implements [json.Marshaler].
func (f Float) MarshalJSON() ([]byte, error) {
	return AppendFloat(nil, float32(finite(float64(f)))), nil
}

// String returns the number as it is written in JSON.
func (f Float) String() string { return string(AppendFloat(nil, float32(f))) }

// Double is a float64 that encoding/json writes like [AppendDouble]. NaN and infinity become 0.
type Double float64

// MarshalJSON implements [json.Marshaler].
func (d Double) MarshalJSON() ([]byte, error) { return AppendDouble(nil, finite(float64(d))), nil }

// String returns the number as it is written in JSON.
func (d Double) String() string { return string(AppendDouble(nil, float64(d))) }

func finite(f float64) float64 {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return 0
	}
	return f
}

// List converts each item. The result is never nil, so that it is written as an array.
func List[T, U any](items []T, convert func(T) U) []U {
	list := make([]U, len(items))
	for i, item := range items {
		list[i] = convert(item)
	}
	return list
}

// Array returns items, or an empty slice if items is nil, so that it is written as an array.
func Array[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}
