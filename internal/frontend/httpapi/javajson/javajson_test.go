package javajson

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
)

func TestNumbersHaveAFraction(t *testing.T) {
	for f, want := range map[float64]string{1: "1.0", 0.1: "0.1", 10000: "10000.0", 0: "0.0", -2.5: "-2.5", 1e20: "100000000000000000000.0"} {
		if got := string(AppendDouble(nil, f)); got != want {
			t.Errorf("double: got %s, want %s", got, want)
		}
		if got := string(AppendFloat(nil, float32(f))); got != want {
			t.Errorf("float: got %s, want %s", got, want)
		}
	}
}

func TestAppend(t *testing.T) {
	if b, err := Append([]byte("x:"), map[string]string{"a": "<b>&"}); err != nil || string(b) != `x:{"a":"<b>&"}` {
		t.Errorf("got %s, %v", b, err)
	}
	if _, err := Append(nil, math.NaN()); err == nil {
		t.Error("encoded NaN")
	}
}

func TestParse(t *testing.T) {
	deep := strings.Repeat("[", 1<<20)
	for text, valid := range map[string]bool{
		`{"a":1}`: true, ` [] `: true, "null": true, "": false, "{}{}": false, `{"a"`: false,
		deep: false, deep[:5000] + strings.Repeat("]", 5000): true,
	} {
		if got := Parse(text).Exists() || text == "null"; got != valid {
			t.Errorf("%.20q: got valid %v, want %v", text, got, valid)
		}
	}
}

// TestRead reads each value into a text, an integer, a number and a flag, which have the values
// x, 7, 7.5 and true before. "-" means that the value has the wrong type.
func TestRead(t *testing.T) {
	for _, tt := range []struct{ value, text, integer, number, flag string }{
		{`null`, "x", "7", "7.5", "true"},
		{`" "`, "x", "7", "7.5", "true"},
		{`" a "`, "a", "-", "-", "-"},
		{`5`, "5", "5", "5", "true"},
		{`0`, "0", "0", "0", "false"},
		{`"1"`, "1", "1", "1", "true"},
		{`-1.9`, "-1.9", "-1", "-1.9", "true"},
		{`"1e3"`, "1e3", "1000", "1000", "-"},
		{`2147483648`, "2147483648", "-", "2.147483648e+09", "true"},
		{`"NaN"`, "NaN", "-", "-", "-"},
		{`false`, "false", "-", "-", "false"},
		{`"False"`, "False", "-", "-", "false"},
		{`{}`, "-", "-", "-", "-"},
		{`[1]`, "-", "-", "-", "-"},
	} {
		v := gjson.Parse(tt.value)
		text := "x"
		integer := int32(7)
		number := 7.5
		flag := true
		for _, field := range []struct {
			name string
			ok   bool
			got  any
			want string
		}{
			{"text", ReadText(v, &text), &text, tt.text},
			{"integer", ReadInt(v, &integer), &integer, tt.integer},
			{"number", ReadNumber(v, &number), &number, tt.number},
			{"flag", ReadFlag(v, &flag), &flag, tt.flag},
		} {
			got := "-"
			if field.ok {
				switch p := field.got.(type) {
				case *string:
					got = *p
				case *int32:
					got = fmt.Sprint(*p)
				case *float64:
					got = fmt.Sprint(*p)
				case *bool:
					got = fmt.Sprint(*p)
				}
			}
			if got != field.want {
				t.Errorf("%s as %s: got %s, want %s", tt.value, field.name, got, field.want)
			}
		}
	}
}
