package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
)

// A size is a number of applications, each of which has the same data. So one application's answers are the same at all sizes.
const (
	usualApplications = 25

	processes     = 10 // of the application app001, at 127.1.1.1:8080 and so on
	services      = 20 // app001-s0 and so on, with an instance of each process
	subscriptions = 10 // of each process, to the services of the next application
	listens       = 4  // of each process
	files         = 16 // app001-c0.yaml and so on, of 4 KB, in each of the namespaces public and n1 to n4
	versions      = 5
	mcpServers    = 2 // mcp000 and so on
	roles         = 2

	// These are the same at all sizes.
	users       = 50
	permissions = 500 // of the user limited
)

func application(n int) string { return fmt.Sprintf("app%03d", n) }

// fill gives the server the data and the fleet of a number of applications.
func (s *server) fill(ctx context.Context, applications int) error {
	var lines []string
	for n := 1; n <= 4; n++ {
		lines = append(lines, fmt.Sprintf("POST namespaces?id=n%d&name=n%[1]d", n))
	}
	for n := range users {
		lines = append(lines, fmt.Sprintf("POST users?name=user%d&password=%s", n, password))
	}
	for n := range applications * roles {
		lines = append(lines, fmt.Sprintf("POST roles?role=role%d&user=user%d", n, n%users),
			fmt.Sprintf("POST permissions?role=role%d&action=rw&resource=public:*:config/%s-*", n, application(n/roles)))
	}
	lines = append(lines, "POST users?name=limited&password="+password, "POST roles?role=limited&user=limited")
	for n := range permissions {
		lines = append(lines, fmt.Sprintf("POST permissions?role=limited&action=r&resource=public:DEFAULT_GROUP:%s/%s-*",
			[]string{"config", "naming"}[n%2], application(n/2)))
	}
	for _, line := range lines {
		if _, err := s.call(ctx, line, ""); err != nil {
			return err
		}
	}
	for n := range applications * mcpServers {
		file := fmt.Sprintf(`{"name": "mcp%03d", "version": "1", "protocol": "mcp-sse", "toolSpec": {"tools": [{"name": "forecast"}]},
			"remoteServerConfig": {"serviceRef": {"groupName": "DEFAULT_GROUP", "serviceName": "%s-s0"}}}`, n, application(n/mcpServers))
		if _, _, err := s.execute(ctx, "mcp publish -", file); err != nil {
			return err
		}
	}
	for version := range versions {
		s.values["{before-last}"] = now()
		var body strings.Builder
		for n := range 40 {
			fmt.Fprintf(&body, "pool%02d:\n  url: \"jdbc:mysql://database-%d.example.com:3306/orders?useUnicode=true&characterEncoding=utf8\"\n", n, version)
		}
		for _, namespace := range []string{"public", "n1", "n2", "n3", "n4"} {
			err := s.publish(ctx, namespace, applications*files, func(n int) (string, string) {
				return fmt.Sprintf("%s-c%d.yaml", application(n/files), n%files), fmt.Sprintf("number: %d\n%s", n, &body)
			})
			if err != nil {
				return err
			}
		}
	}
	return s.startFleet(ctx, applications)
}

// now returns the time as the commands and routes take it.
func now() string { return fmt.Sprint(time.Now().UnixMilli()) }

func (s *server) publish(ctx context.Context, namespace string, count int, config func(n int) (dataID, content string)) error {
	changes := make([]opsv1.ConfigChange, count)
	for n := range changes {
		changes[n].DataID, changes[n].Content = config(n)
	}
	for part := range slices.Chunk(changes, 500) {
		body, err := json.Marshal(map[string]any{"namespace": namespace, "changes": part})
		if err != nil {
			return err
		}
		if _, err := s.call(ctx, "POST configs/apply", string(body)); err != nil {
			return err
		}
	}
	return nil
}

// startFleet starts the processes of the applications. They run until killFleet.
func (s *server) startFleet(ctx context.Context, applications int) error {
	var mu sync.Mutex
	onKill := func(f func()) {
		mu.Lock()
		defer mu.Unlock()
		s.closes = append(s.closes, f)
	}
	var g errgroup.Group
	g.SetLimit(16)
	for n := range applications * processes {
		app := n / processes
		ip := net.IPv4(127, byte(1+app/256), byte(app), byte(1+n%processes))
		g.Go(func() error {
			return s.startProcess(ctx, ip, application(app), application((app+1)%applications), onKill)
		})
	}
	return g.Wait()
}

func (s *server) startProcess(ctx context.Context, ip net.IP, app, callee string, onKill func(func())) error {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: ip}}
	options := []rollcall.Option{
		rollcall.WithServers(s.address), rollcall.WithProtocol(rollcall.GRPC), rollcall.WithDialer(dialer.DialContext),
		rollcall.WithLocalIP(ip.String()), rollcall.WithAppName(app), rollcall.WithTimeout(time.Minute), rollcall.WithResync(time.Hour),
	}
	naming, err1 := rollcall.New(options...)
	store, err2 := configs.New(options...)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	onKill(func() {
		naming.Close() // without deregistering, as in a crash
		store.Close()
	})
	instance := rollcall.NewInstance(ip.String(), 8080, rollcall.Tagged("application", app), rollcall.Tagged("zone", "east"))
	for n := range services {
		if _, err := naming.Register(ctx, rollcall.Service{Name: fmt.Sprint(app, "-s", n)}, instance); err != nil {
			return err
		}
	}
	for n := range subscriptions {
		if _, err := naming.Watch(ctx, rollcall.Service{Name: fmt.Sprint(callee, "-s", n)}); err != nil {
			return err
		}
	}
	for n := range listens {
		if _, err := store.Watch(ctx, configs.Key{DataID: fmt.Sprintf("%s-c%d.yaml", app, n)}); err != nil {
			return err
		}
	}
	return nil
}

// killFleet ends the connections of all processes.
func (s *server) killFleet() {
	for _, f := range s.closes {
		f()
	}
	s.closes = nil
}
