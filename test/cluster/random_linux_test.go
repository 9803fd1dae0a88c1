//go:build integration

package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

const (
	// randomTime is how long TestRandomFaults breaks things.
	randomTime = 3 * time.Minute
	// randomServices is the number of services that it uses.
	randomServices = 10
)

// TestRandomFaults registers and deregisters instances through random members, while members
// are killed and links are cut. Afterwards all members must list the same: the instances of
// the clients that live.
func TestRandomFaults(t *testing.T) {
	if !slow() {
		t.Skipf("takes five minutes; set %s=1 to run it", long)
	}
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	members := prepareMembers(t, 3)
	links := newLinks(t, members)
	startCluster(t, members)
	l := startLoad(t, members)
	want := map[string]bool{}
	for n := range 2 * randomServices {
		ip := members[0].neighbour(100 + n)
		service := fmt.Sprint("random-", n%randomServices)
		protocol := []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP}[n/randomServices]
		if _, err := connect(t, protocol, members...).Register(t.Context(), rollcall.Service{Name: service}, rollcall.NewInstance(ip, 1)); err != nil {
			t.Fatal(err)
		}
		want[service+" "+ip+":1 healthy"] = true
	}
	for worker := range 4 {
		l.running.Go(func() { l.churn(rand.New(rand.NewPCG(seed, uint64(worker+1)))) })
	}
	for end := time.Now().Add(randomTime); time.Now().Before(end); {
		m := random.IntN(len(members))
		pause := time.Duration(1+random.IntN(5)) * time.Second
		switch random.IntN(3) {
		case 0:
			members[m].Stop(syscall.SIGKILL)
			<-time.After(pause)
			members[m].start()
			members[m].Await()
		case 1:
			links.isolate(m, true)
			<-time.After(pause)
			links.isolate(m, false)
		default:
			links.cut(m, (m+1)%len(members), true)
			<-time.After(pause)
			links.cut(m, (m+1)%len(members), false)
		}
		<-time.After(time.Second)
	}
	l.finish()
	calm := time.Now()
	for _, m := range members {
		until(t, "the instances of live clients, and no others, at "+m.IP, func() bool {
			have, ok := m.dump()
			if time.Since(calm) > patience-5*time.Second {
				t.Logf("%s lists %v", m.IP, have)
			}
			return ok && len(have) == len(want) && !slices.ContainsFunc(have, func(i string) bool { return !want[i] })
		})
	}
	t.Logf("all members list the same %v after the last fault", time.Since(calm).Round(time.Second))
}

// churn registers and deregisters instances that send no heartbeats, 25 times a second, until
// the load ends.
func (l *load) churn(random *rand.Rand) {
	every := time.NewTicker(40 * time.Millisecond)
	defer every.Stop()
	for l.ctx.Err() == nil {
		method := []string{http.MethodPost, http.MethodDelete}[random.IntN(2)]
		instance := fmt.Sprintf("/nacos/v1/ns/instance?serviceName=random-%d&ip=%s&port=%d",
			random.IntN(randomServices), l.members[0].neighbour(99), 1+random.IntN(50))
		_, _, _ = l.members[random.IntN(len(l.members))].send(&hastyCaller, method, instance) // members fail on purpose
		select {
		case <-l.ctx.Done():
		case <-every.C:
		}
	}
}

// dump returns all instances of the services of TestRandomFaults at a member. ok is false if
// the member did not answer.
func (m *member) dump() (list []string, ok bool) {
	for n := range randomServices {
		service := fmt.Sprint("random-", n)
		status, text := m.call(http.MethodGet, "/nacos/v1/ns/instance/list?serviceName="+service)
		var body struct {
			Hosts []struct {
				IP      string
				Port    int
				Healthy bool
			}
		}
		if status != http.StatusOK || json.Unmarshal(text, &body) != nil {
			return nil, false
		}
		for _, h := range body.Hosts {
			one := fmt.Sprintf("%s %s:%d", service, h.IP, h.Port)
			if h.Healthy {
				one += " healthy"
			}
			list = append(list, one)
		}
	}
	slices.SortFunc(list, strings.Compare)
	return list, true
}
