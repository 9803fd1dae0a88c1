package config

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// fakeServer answers each request with the JSON of its result.
type fakeServer func(*http.Request) any

func (f fakeServer) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	answer := f(r)
	if _, failed := answer.(opsv1.Error); failed {
		w.WriteHeader(http.StatusNotFound)
	}
	err := json.NewEncoder(w).Encode(answer)
	response := w.Result()
	response.Request = r
	return response, err
}

// session returns a session for the namespace dev, and what it prints.
func (f fakeServer) session() (*session, *strings.Builder) {
	c := &remote.Client{Servers: []*url.URL{{Scheme: "http", Host: "127.0.0.1:1"}}, HTTP: &http.Client{Transport: f}, Namespace: "dev"}
	printed := new(strings.Builder)
	c.Out = printed
	c.Notes = printed
	return &session{Client: c}, printed
}

func TestWaitForListenersThatLeave(t *testing.T) {
	key := opsv1.ConfigKey{Namespace: "dev", Group: "G", DataID: "a"}
	one := func(address, app string, current int) opsv1.ConfigStatus {
		return opsv1.ConfigStatus{
			ConfigCount: opsv1.ConfigCount{Total: 1, Current: current},
			Listeners:   []opsv1.ConfigListener{{ConfigKey: key, Address: address, App: app, Current: current == 1}},
		}
	}
	late := one("127.0.0.7", "shop", 0)
	nobody := opsv1.ConfigStatus{}
	for name, tt := range map[string]struct {
		answers  []opsv1.ConfigStatus // the last one repeats
		lost     bool
		warnings int
	}{
		"killed":                   {[]opsv1.ConfigStatus{late, nobody}, true, 0},
		"another address has it":   {[]opsv1.ConfigStatus{late, one("127.0.0.8", "shop", 1)}, true, 0},
		"another app has it":       {[]opsv1.ConfigStatus{late, one("127.0.0.7", "pay", 1)}, true, 0},
		"returns with it":          {[]opsv1.ConfigStatus{late, nobody, nobody, one("127.0.0.7", "shop", 1)}, false, 0},
		"beyond the end of a page": {[]opsv1.ConfigStatus{late, {ConfigCount: opsv1.ConfigCount{Total: 1, Current: 1}}}, false, 1},
		"two full pages":           {[]opsv1.ConfigStatus{{ConfigCount: opsv1.ConfigCount{Total: 2, Current: 1}, Listeners: late.Listeners}, {ConfigCount: opsv1.ConfigCount{Total: 2, Current: 2}}}, false, 1},
	} {
		for _, keys := range []int{1, 2} { // several keys take one question for the namespace
			synctest.Test(t, func(t *testing.T) {
				asked := 0
				s, printed := fakeServer(func(*http.Request) any {
					asked++
					return tt.answers[min(asked, len(tt.answers))-1]
				}).session()
				outcomes := []opsv1.ConfigOutcome{{ConfigKey: key, Change: opsv1.ConfigDeleted}, {Change: opsv1.ConfigDeleted}}
				err := s.awaitDelivery(t.Context(), outcomes[:keys], &changeFlags{waitTimeout: time.Minute}, new(delivery))
				if warned := strings.Count(printed.String(), "more than 10,000 listeners"); warned != tt.warnings {
					t.Errorf("%s, %d keys: got %d warnings in\n%s", name, keys, warned, printed)
				}
				named := err != nil && strings.Contains(err.Error(), "1 of them stopped listening") && strings.Contains(printed.String(), "127.0.0.7")
				if (err != nil) != tt.lost || named != tt.lost {
					t.Errorf("%s, %d keys: got %v and\n%s", name, keys, err, printed)
				}
			})
		}
	}
}

func TestRolloutWarnsOfListenersBeyondOnePage(t *testing.T) {
	s, printed := fakeServer(func(*http.Request) any {
		return opsv1.ConfigStatus{ConfigCount: opsv1.ConfigCount{Total: maxPage + 1}, Listeners: make([]opsv1.ConfigListener, maxPage)}
	}).session()
	r := &rollout{flags: new(changeFlags), session: s, draft: new(draft)}
	for range 2 {
		if _, err := r.observe(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if got := printed.String(); strings.Count(got, "more than 10,000 listeners") != 1 {
		t.Errorf("got %q, want one warning", got)
	}
}
