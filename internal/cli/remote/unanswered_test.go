package remote

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestUnansweredChangeMayTakeEffect(t *testing.T) {
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	server, _ := url.Parse(silent.URL)
	c := &Client{HTTP: &http.Client{Transport: &http.Transport{ResponseHeaderTimeout: time.Millisecond}}}
	for method, changes := range map[string]bool{http.MethodPost: true, http.MethodGet: false} {
		_, err := c.Send(t.Context(), server, method, OperatorAPI+"/config/promote", nil, http.NoBody, 0)
		if err == nil || strings.Contains(err.Error(), "may still apply the change") != changes {
			t.Errorf("%s: got %v", method, err)
		}
	}
}
