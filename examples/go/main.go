// Greeter is a service that registers itself, and takes its greeting from a configuration.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/client/lifecycle"
	"github.com/rollcall-registry/rollcall/client/rollcallhttp"
)

// settings is the content of the configuration greeter.json.
type settings struct {
	Greeting string `json:"greeting"`
}

// Validate makes the watch ignore a version without a greeting.
func (s *settings) Validate() error {
	if s.Greeting == "" {
		return errors.New("the greeting is empty")
	}
	return nil
}

func main() {
	address := flag.String("listen", "127.0.0.1:0", "the address to serve at")
	flag.Parse()
	if err := run(*address); err != nil {
		log.Fatal(err)
	}
}

func run(address string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	configClient, err := configs.New(options()...)
	if err != nil {
		return err
	}
	defer configClient.Close()
	current, err := configs.WatchAs[settings](ctx, configClient, configs.Key{DataID: "greeter.json"}, json.Unmarshal)
	if err != nil {
		return err
	}

	registry, err := rollcall.New(options()...)
	if err != nil {
		return err
	}
	defer registry.Close()

	mux := http.NewServeMux()
	mux.HandleFunc("GET /greeting", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		fmt.Fprintln(w, current.Value().Greeting)
	})
	mux.HandleFunc("GET /call", call(&http.Client{Transport: rollcallhttp.NewTransport(registry), Timeout: 30 * time.Second}))

	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	log.Printf("listening on http://%s", listener.Addr())
	// Run registers the instance. After Ctrl-C, it drains the instance before it stops the server.
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	return lifecycle.Run(ctx, registry, rollcall.Service{Name: "greeter"}, listener, server)
}

// call returns a handler that finds an instance of the service greeter in the registry, and calls it.
func call(services *http.Client) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		resp, err := services.Get("http://greeter.rollcall/greeting")
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer resp.Body.Close()
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.WriteHeader(resp.StatusCode)
		if _, err := io.Copy(w, resp.Body); err != nil {
			log.Print(err)
		}
	}
}

// options returns the servers, the namespace and the login that the environment names.
func options() []rollcall.Option {
	all := []rollcall.Option{
		rollcall.WithServers(strings.Split(cmp.Or(os.Getenv("ROLLCALL_SERVER"), "127.0.0.1:8848"), ",")...),
		rollcall.WithNamespace(cmp.Or(os.Getenv("ROLLCALL_NAMESPACE"), "public")),
	}
	if user := os.Getenv("ROLLCALL_USER"); user != "" {
		all = append(all, rollcall.WithUserPassword(user, os.Getenv("ROLLCALL_PASSWORD")))
	}
	return all
}
