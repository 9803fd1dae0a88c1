package admin

import (
	"context"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	sdk "github.com/rollcall-registry/rollcall/client"
)

// Deletions tells one import what requests have deleted in Rollcall. The server remembers that since v1.5. For earlier
// deletions, its history is read too. It is safe for concurrent use.
type Deletions struct {
	server *Server
	// noConfigs and noOthers are set once the server has said that it remembers no deletion of that kind.
	noConfigs, noOthers atomic.Bool

	read      sync.Once // sets the next two fields
	inHistory map[string]bool
	readErr   error
}

// Deletions returns the deletions of Rollcall. It makes no request.
func (s *Server) Deletions() *Deletions { return &Deletions{server: s} }

// HasNamespace reports whether a namespace was deleted.
func (d *Deletions) HasNamespace(ctx context.Context, id string) (bool, error) {
	return d.has(ctx, values("namespace", id))
}

// HasService reports whether a service was deleted.
func (d *Deletions) HasService(ctx context.Context, name sdk.Service) (bool, error) {
	return d.has(ctx, operatorName(name))
}

// HasInstance reports whether a persistent instance was deregistered.
func (d *Deletions) HasInstance(ctx context.Context, name sdk.Service, i *sdk.Instance) (bool, error) {
	return d.has(ctx, instanceQuery(name, i.IP, int(i.Port), i.Cluster))
}

// HasConfig reports whether a configuration without any version was deleted.
func (d *Deletions) HasConfig(ctx context.Context, key Key) (bool, error) {
	return d.ask(ctx, &d.noConfigs, keyQuery(key))
}

func instanceQuery(name sdk.Service, ip string, port int, cluster string) url.Values {
	return with(operatorName(name), "instance", net.JoinHostPort(strings.Trim(ip, "[]"), strconv.Itoa(port))+"/"+cluster)
}

func (d *Deletions) has(ctx context.Context, query url.Values) (bool, error) {
	if found, err := d.ask(ctx, &d.noOthers, query); found || err != nil {
		return found, err
	}
	d.read.Do(func() { d.inHistory, d.readErr = d.server.deletionsInHistory(ctx) })
	return d.inHistory[query.Encode()], d.readErr
}

// ask asks whether the server remembers a deletion, unless isEmpty is set.
func (d *Deletions) ask(ctx context.Context, isEmpty *atomic.Bool, query url.Values) (bool, error) {
	if isEmpty.Load() {
		return false, nil
	}
	var answer opsv1.Deleted
	if err := d.server.get(ctx, operatorAPI+"/deleted", query, &answer); err != nil && !unknownPath(err) { // v1.4 lacks the route
		return false, err
	}
	if !answer.Others {
		isEmpty.Store(true)
	}
	return answer.Deleted, nil
}

// deletionsInHistory returns the encoded queries for the deletions that the history has.
func (s *Server) deletionsInHistory(ctx context.Context) (map[string]bool, error) {
	found := map[string]bool{}
	// With applications, the entries of one action on an address are not merged.
	query := values("kind", "removed,service-removed,namespace-removed", "applications", "true", "limit", "1000")
	_, err := s.events(ctx, query, func(e *opsv1.Event) bool {
		service := sdk.Service{Namespace: e.Namespace, Group: e.Group, Name: e.Service.Service}
		switch {
		case e.Cause.Kind != "request":
		case e.Kind == "namespace removed":
			found[values("namespace", e.Detail).Encode()] = true
		case e.Kind == "service removed":
			found[operatorName(service).Encode()] = true
		case e.Instance != nil && !e.Instance.Ephemeral:
			found[instanceQuery(service, e.Instance.IP, int(e.Instance.Port), e.Instance.Cluster).Encode()] = true
		}
		return true
	})
	return found, err
}
