package remote

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
)

func TestStartGetRunsBesideOtherRequests(t *testing.T) {
	released := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case OperatorAPI + "/silent":
			<-r.Context().Done()
			return
		case OperatorAPI + "/slow":
			<-released
		default:
			close(released)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, 7)
	}))
	t.Cleanup(server.Close)
	address, _ := url.Parse(server.URL)
	c := &Client{Servers: []*url.URL{address}, HTTP: server.Client()}
	start := func(path string, answer *int) (wait func() error, stop func()) {
		wait, stop, err := c.StartGet(t.Context(), path, nil, answer)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(stop)
		return wait, stop
	}

	var slow int
	waitForSlow, _ := start("/slow", &slow)
	waitForSilent, stopSilent := start("/silent", new(int))
	if err := c.Get(t.Context(), "/release", nil, new(int)); err != nil {
		t.Fatal(err)
	}
	stopSilent()
	if waitForSilent() == nil {
		t.Error("the stopped request has no error")
	}
	if err := waitForSlow(); err != nil || slow != 7 {
		t.Errorf("the slow request returned %d, %v; want 7", slow, err)
	}
}
