package config

import "testing"

func TestCheckBody(t *testing.T) {
	for name, tt := range map[string]struct {
		texts, bodies []string
		fails         bool // the last body
	}{
		"any body":                {bodies: []string{"", "<html>", "[1]"}},
		"the code changes":        {bodies: []string{`{"code":200}`, `{"code":500}`}, fails: true},
		"the code is a string":    {bodies: []string{`{"code":"0"}`, `{"code":"A0100"}`}, fails: true},
		"an error from the start": {bodies: []string{`{"code":500}`}, fails: true},
		"only errors have a code": {bodies: []string{`{}`, `{"code":"401"}`}, fails: true},
		"an error is mended":      {bodies: []string{`{"code":-1}`, `{"code":200}`}},
		"the code is data":        {bodies: []string{`{"code":"x7"}`, `{"code":"k2"}`}},
		"all texts":               {texts: []string{"a", "b"}, bodies: []string{"ba"}},
		"a text is missing":       {texts: []string{"a", "b"}, bodies: []string{"a"}, fails: true},
		"the text decides":        {texts: []string{"code"}, bodies: []string{`{"code":200}`, `{"code":401}`}},
	} {
		target := checkTarget{texts: tt.texts}
		for i, body := range tt.bodies {
			if err := target.checkBody([]byte(body)); (err != nil) != (tt.fails && i == len(tt.bodies)-1) {
				t.Errorf("%s: got %v for %s", name, err, body)
			}
		}
	}
}
