//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/linearizable"
)

// TestLinearizable changes namespaces through all members while leaders are killed.
func TestLinearizable(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	crashes := 1
	if slow() {
		crashes = 20
	}
	h := &linearizable.History{}
	for round := range crashes {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		for client := range 6 {
			running.Go(func() { changeNamespaces(ctx, h, members, round, client) })
		}
		leader := leaderOf(t, members)
		others := slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m == leader })
		leader.Stop(syscall.SIGKILL)
		begun := time.Now()
		until(t, "a change is stored after the crash of the leader", func() bool {
			return others[round%2].createNamespace(fmt.Sprint("after-crash-", round))
		})
		t.Logf("%v from the crash of the leader to the next change", time.Since(begun).Round(time.Millisecond))
		leader.start()
		leader.Await()
		cancel()
		running.Wait()
	}
	// A member lists the namespaces of its own copy. A copy that has the marker has all changes
	// of the clients, too.
	until(t, "the marker is stored", func() bool { return members[0].createNamespace("marker") })
	for _, m := range members {
		until(t, "the marker at "+m.IP, func() bool {
			have, err := m.namespaces()
			return err == nil && have["marker"]
		})
		names := m.namespaceNames(t)
		for _, id := range h.IDs() {
			h.Record(0, id, linearizable.Call{Op: linearizable.Read}, func() (linearizable.Answer, bool) {
				return linearizable.Answer{Name: names[id]}, false
			})
		}
	}
	t.Logf("%d changes and reads", h.Check(t))
}

// changeNamespaces changes the two namespaces of a round at random members until ctx ends.
func changeNamespaces(ctx context.Context, h *linearizable.History, members []*member, round, client int) {
	for serial := 0; ctx.Err() == nil; serial++ {
		id := fmt.Sprintf("n%d-%d", round, rand.IntN(2))
		call := linearizable.Call{Op: linearizable.Changes()[rand.IntN(3)]}
		if call.Op != linearizable.Delete {
			call.Name = fmt.Sprintf("%d-%d", client, serial)
		}
		h.Record(client, id, call, func() (linearizable.Answer, bool) { return members[rand.IntN(len(members))].changeNamespace(id, call) })
		select {
		case <-ctx.Done():
		case <-time.After(30 * time.Millisecond):
		}
	}
}

// changeNamespace makes a change. void: it had no effect, and will have none.
func (m *member) changeNamespace(id string, call linearizable.Call) (answer linearizable.Answer, void bool) {
	method := http.MethodDelete
	path := "/rollcall/v1/namespaces/" + id
	switch call.Op {
	case linearizable.Create:
		method = http.MethodPost
		path = "/rollcall/v1/namespaces?id=" + id + "&name=" + url.QueryEscape(call.Name)
	case linearizable.Rename:
		method = http.MethodPut
		path = path + "?name=" + url.QueryEscape(call.Name)
	case linearizable.Delete, linearizable.Read:
	}
	status, body, err := m.send(&hastyCaller, method, path)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return answer, true
	case err != nil || strings.Contains(string(body), "may still take effect"):
		return linearizable.Answer{Unknown: true}, false
	case status == http.StatusOK:
		return answer, false
	case status == http.StatusNotFound, status == http.StatusConflict:
		return linearizable.Answer{Refused: true}, false
	case status == http.StatusServiceUnavailable:
		return answer, true
	}
	return linearizable.Answer{Unknown: true}, false
}

// namespaceNames returns the names of all namespaces by ID.
func (m *member) namespaceNames(t *testing.T) map[string]string {
	t.Helper()
	var list opsv1.Namespaces
	m.get(t, "/rollcall/v1/namespaces", &list)
	names := map[string]string{}
	for _, n := range list.Namespaces {
		names[n.ID] = n.Name
	}
	return names
}

// leaderOf waits until a member leads and others know its address.
func leaderOf(t *testing.T, members []*member) (leader *member) {
	t.Helper()
	until(t, "there is a leader", func() bool {
		for _, asked := range members {
			var list opsv1.Members
			status, body, err := asked.send(&hastyCaller, http.MethodGet, "/rollcall/v1/members")
			if err != nil || status != http.StatusOK || json.Unmarshal(body, &list) != nil {
				continue
			}
			for _, one := range list.Members {
				at := slices.IndexFunc(members, func(m *member) bool { return m.address() == one.Server })
				if one.ID == list.Leader && at >= 0 {
					leader = members[at]
					return true
				}
			}
		}
		return false
	})
	return leader
}
