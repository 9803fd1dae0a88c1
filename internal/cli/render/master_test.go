package render

import (
	"testing"
	"time"
)

func TestTakeover(t *testing.T) {
	const leaving = servingTitle + " is shutting down"
	nginx, haproxy := family{1: "nginx: master", 2: servingTitle, 3: servingTitle}, family{1: "haproxy", 2: "haproxy"}
	for _, tt := range []struct {
		name          string
		before, after family
		atOnce, later bool
	}{
		{"nginx refuses", nginx, nginx, false, false},
		{"nginx replaces a crashed worker", nginx, family{1: "nginx: master", 2: servingTitle, 4: servingTitle}, false, false},
		{"nginx reloads", nginx, family{1: "nginx: master", 2: leaving, 4: servingTitle}, true, true},
		{"HAProxy refuses", haproxy, haproxy, false, false},
		{"HAProxy reloads", haproxy, family{1: "haproxy", 3: "haproxy"}, true, true},
		{"HAProxy has connections, or still tries to bind", haproxy, family{1: "haproxy", 2: "haproxy", 3: "haproxy"}, false, true},
		{"the reload starts the program", nil, haproxy, true, true},
	} {
		change, now := takeover{before: tt.before}, time.Unix(1e9, 0)
		if atOnce, later := change.isDone(tt.after, 1, now), change.isDone(tt.after, 1, now.Add(workerProof)); atOnce != tt.atOnce || later != tt.later {
			t.Errorf("%s: got %t and later %t, want %t and %t", tt.name, atOnce, later, tt.atOnce, tt.later)
		}
	}
}

func TestReloadsThatOnlySignal(t *testing.T) {
	for command, want := range map[string]bool{
		"nginx -s reload": true, "systemctl reload haproxy": true, "service nginx reload": true, "/usr/sbin/nginx -c a.conf -s reload": true,
		"nginx -s reload && wait-for-workers": false, "systemctl reload prometheus": false, "": false,
	} {
		if got := onlySignals(command); got != want {
			t.Errorf("%q: got %t, want %t", command, got, want)
		}
	}
}
