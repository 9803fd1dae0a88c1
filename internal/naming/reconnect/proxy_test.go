package reconnect

import "testing"

func TestProxyEnded(t *testing.T) {
	provider := func(self, instance string) Departure {
		return Departure{Own: self, Registered: instance}
	}
	for name, tt := range map[string]struct {
		gone      []Departure
		remaining int
		want      bool
	}{
		"two providers":                    {[]Departure{provider("a", "a"), provider("b", "b")}, 0, true},
		"most providers":                   {[]Departure{provider("a", "a"), provider("b", "b")}, 1, true},
		"half of the providers":            {[]Departure{provider("a", "a"), provider("b", "b")}, 2, false},
		"a provider and a listener":        {[]Departure{provider("a", "a"), {Own: "b"}}, 0, true},
		"two PROXY sources":                {[]Departure{{Own: "a", Source: "x"}, {Own: "a", Source: "y"}}, 0, true},
		"providers on one machine":         {[]Departure{provider("m", "a"), provider("m", "b")}, 0, true},
		"one process with two frameworks":  {[]Departure{provider("a", "a"), provider("a", "a"), {Own: "a"}}, 0, false},
		"one container with a mapped port": {[]Departure{provider("a", "host"), {Own: "a"}}, 0, false},
		"two workers with a mapped port":   {[]Departure{provider("a", "host"), provider("a", "host"), {Own: "a"}}, 0, false},
		"one program with a PROXY header":  {[]Departure{{Own: "a", Registered: "b", Source: "c"}, {Own: "a", Source: "c"}}, 0, false},
		"a client without an own address":  {[]Departure{provider("a", "a"), provider("", "a")}, 0, false},
	} {
		if got := ProxyEnded(tt.gone, tt.remaining); got != tt.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
