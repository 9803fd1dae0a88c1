package problem

import "testing"

func TestCallersAsReadersSeeThem(t *testing.T) {
	callers := Callers{Indirect: 3}
	for _, name := range "abcdefg" {
		callers.Direct = append(callers.Direct, Service{Group: "g", Name: string(name)})
	}
	none := func(Service) bool { return false }
	for want, c := range map[string]Callers{
		"": {},
		"Direct callers: a, b, c, d, e and 2 more. Indirect callers: 3.":             callers,
		"Direct callers: f and 6 more. Indirect callers: 3.":                         callers.Visible(func(app Service) bool { return app.Name == "f" }),
		"Direct callers: 7 that you have no permission to see. Indirect callers: 3.": callers.Visible(none),
		"Direct callers: 10.0.0.1.":                                                  Callers{Direct: []Service{{Name: "10.0.0.1"}}}.Visible(none),
	} {
		if got := c.Text().EN; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
