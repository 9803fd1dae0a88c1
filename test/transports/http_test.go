//go:build unix

package transports

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// A heartbeat as nacos-client 1.4 sends it, and its answer.
const (
	beatPath    = "/v1/ns/instance/beat"
	beatRequest = "PUT /nacos" + beatPath + "?app=unknown&serviceName=DEFAULT_GROUP%40%40orders&namespaceId=public" +
		"&port=8080&clusterName=DEFAULT&ip=10.0.0.7 HTTP/1.1\r\n" +
		"Content-Type: application/x-www-form-urlencoded\r\nAccept-Charset: UTF-8\r\nAccept-Encoding: gzip,deflate,sdch\r\n" +
		"Content-Encoding: UTF-8\r\nClient-Version: 1.4.8\r\nUser-Agent: Nacos-Java-Client:v1.4.8\r\n" +
		"RequestId: 0f7cbbd9-3f5e-4e5e-9a3e-0c1d2b3a4f5e\r\nRequest-Module: Naming\r\nHost: 127.0.0.1:8848\r\n" +
		"Accept: text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2\r\nConnection: Keep-Alive\r\nContent-Length: 0\r\n\r\n"
	beatAnswer = `{"clientBeatInterval":5000,"code":10200,"lightBeatEnabled":true}`
)

// BenchmarkHTTP sends heartbeats.
func BenchmarkHTTP(b *testing.B) {
	for _, server := range []string{"httpd", "net-http"} {
		b.Run(server, func(b *testing.B) {
			measure(b, server, func(nc net.Conn) (client, error) { return httpClient{nc, bufio.NewReader(nc)}, nil })
		})
	}
}

// beat is the handler of both servers. It returns the status of the answer.
func beat(param func(name string) string) int {
	if param("serviceName") != "DEFAULT_GROUP@@orders" || param("ip") != "10.0.0.7" || param("port") != "8080" {
		return http.StatusBadRequest
	}
	return http.StatusOK
}

func serveHTTPD(ln net.Listener) error {
	answer := []byte(beatAnswer)
	cfg := httpd.DefaultConfig()
	router, err := httpd.NewRouter(cfg.ContextPath, httpd.Hooks{}, httpapitest.Groups(), []httpd.Route{{
		Methods: []string{http.MethodPut}, Path: beatPath, Resource: httpd.Open, Action: httpd.Write,
		Handler: func(x *httpd.Exchange) {
			params := x.Params()
			x.JSON(beat(func(name string) string { return params.Optional(name, "") }), answer)
		},
	}})
	if err != nil {
		return err
	}
	server, err := httpd.New(cfg, cfg.OwnBudget(), router, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	return httpapitest.Serve(context.Background(), server, ln)
}

func serveNetHTTP(ln net.Listener) error {
	answer := []byte(beatAnswer)
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /nacos"+beatPath, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json;charset=UTF-8")
		w.WriteHeader(beat(r.FormValue))
		_, _ = w.Write(answer)
	})
	// Like httpd, it has limits for slow and idle clients.
	server := http.Server{Handler: mux, ReadTimeout: time.Minute, WriteTimeout: time.Minute, IdleTimeout: time.Hour}
	return server.Serve(ln)
}

type httpClient struct {
	nc      net.Conn
	answers *bufio.Reader
}

func (c httpClient) send() error {
	_, err := io.WriteString(c.nc, beatRequest)
	return err
}

func (c httpClient) receive() error {
	answer, err := http.ReadResponse(c.answers, nil)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || string(body) != beatAnswer) {
		return fmt.Errorf("got %s: %s", answer.Status, body)
	}
	return err
}
