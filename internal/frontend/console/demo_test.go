//go:build integration

package console_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestDemo serves the console of a fleet at the address ROLLCALL_DEMO until it is interrupted;
// `make console-demo` runs it. The files come from the folder web, so a reload shows an edit.
// If ROLLCALL_INCIDENT is set, it also stages an incident and prints the link of its alert.
func TestDemo(t *testing.T) {
	address := os.Getenv("ROLLCALL_DEMO")
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		t.Skip("ROLLCALL_DEMO is not set to host:port")
	}
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	alerts, linkedView := receiveAlerts(t)
	f := newFleet(t, host, alerts)
	f.addMall()
	target, err := url.Parse(f.url())
	if err != nil {
		t.Fatal(err)
	}
	routes := http.NewServeMux()
	routes.Handle("/", httputil.NewSingleHostReverseProxy(target))
	routes.HandleFunc("/console/{version}/{file...}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache")
		http.ServeFileFS(w, r, os.DirFS("web"), strings.TrimPrefix(r.PathValue("file"), "/"))
	})
	front := &http.Server{Addr: address, Handler: routes, ReadHeaderTimeout: time.Minute}
	failed := make(chan error, 1)
	go func() { failed <- front.ListenAndServe() }()
	defer front.Close()
	fmt.Printf("Open http://%s/ and log in as nacos, alice or fiona with the password %s. Ctrl-C ends the demo.\n", address, password)
	if os.Getenv("ROLLCALL_INCIDENT") != "" {
		f.stageIncident()
		fmt.Printf("An alert links to http://%s/%s\n", address, linkedView())
	}
	select {
	case err := <-failed:
		t.Fatal(err)
	case <-ctx.Done():
	}
}
