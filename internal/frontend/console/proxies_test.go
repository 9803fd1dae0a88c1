//go:build integration

package console_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// In the configurations of proxies, LISTEN and SERVER stand for addresses, and EXTRA for a line that a test chooses.
const (
	nginxForWebSockets = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
	server {
		listen LISTEN;
		location / {
			proxy_pass http://SERVER;
			proxy_http_version 1.1;
			proxy_set_header Host $http_host;
			proxy_set_header Upgrade $http_upgrade;
			proxy_set_header Connection $http_connection;
			proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
			EXTRA
		}
	}
}
`
	haproxy = `global
	maxconn 100
listen console
	EXTRA
	timeout connect 1m
	timeout client 5m
	timeout server 5m
	bind LISTEN
	server rollcall SERVER
`
)

// startProxies starts real proxies for a server, and returns the URLs of those through which the console must work under a host name.
func startProxies(t *testing.T, server string, hasLogins bool) []string {
	nginx := func(extra string) string {
		return startProxy(t, server, nginxForWebSockets, extra, "nginx", "-e", "stderr", "-p", ".", "-c")
	}
	inHTTPMode := startProxy(t, server, haproxy, "mode http", "haproxy", "-db", "-f")
	if !hasLogins { // the server must be able to tell the proxy from a page whose name is pointed to it
		return []string{nginx("proxy_set_header Via nginx;"), inHTTPMode}
	}
	return []string{nginx(""), inHTTPMode, startProxy(t, server, haproxy, "mode tcp", "haproxy", "-db", "-f")}
}

// startProxy runs a program until the test ends, and returns its URL. The file with its configuration follows args.
func startProxy(t *testing.T, server, config, extra, program string, args ...string) string {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.Addr().String()
	_ = free.Close()
	dir := t.TempDir()
	path := filepath.Join(dir, "proxy.conf")
	if err := os.WriteFile(path, []byte(strings.NewReplacer("LISTEN", address, "SERVER", server, "EXTRA", extra).Replace(config)), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), tooltest.Path(t, program), append(args, path)...)
	cmd.Dir = dir
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it reports the signal
	waittest.Until(t, program+" listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return underName(proxyName, "http://"+address)
}
