//go:build integration

package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/test/listtest"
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
	record := listtest.New()
	t.Cleanup(func() { record.Keep(t.Failed(), t.Logf) })
	for n := range 2 * randomServices {
		ip := members[0].neighbour(100 + n)
		service := fmt.Sprint("random-", n%randomServices)
		protocol := []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP}[n/randomServices]
		if _, err := connect(t, protocol, members...).Register(t.Context(), rollcall.Service{Name: service}, rollcall.NewInstance(ip, 1)); err != nil {
			t.Fatal(err)
		}
		recordRegistration(record, service, ip+":1", protocol)
	}
	for worker := range 4 {
		l.running.Go(func() { l.churn(record, rand.New(rand.NewPCG(seed, uint64(worker+1)))) })
	}
	for end := time.Now().Add(randomTime); time.Now().Before(end); {
		m := random.IntN(len(members))
		pause := time.Duration(1+random.IntN(5)) * time.Second
		switch random.IntN(3) {
		case 0:
			record.Add(listtest.Fault{What: "kill of " + members[m].IP})
			members[m].Stop(syscall.SIGKILL)
			<-time.After(pause)
			members[m].start()
			members[m].Await()
		case 1:
			record.Add(listtest.Fault{What: "isolation of " + members[m].IP})
			links.isolate(m, true)
			<-time.After(pause)
			links.isolate(m, false)
		default:
			record.Add(listtest.Fault{What: "broken link of " + members[m].IP})
			links.cut(m, (m+1)%len(members), true)
			<-time.After(pause)
			links.cut(m, (m+1)%len(members), false)
		}
		<-time.After(time.Second)
	}
	l.finish()
	calm := time.Now()
	record.Add(listtest.Calm{})
	until(t, "the instances of live clients, and no others", func() bool {
		for _, m := range members {
			if !m.recordLists(record) {
				return false
			}
		}
		record.Add(listtest.Check{})
		return len(record.Differences()) == 0 || len(record.Findings()) > 0
	})
	reportFindings(t, record)
	t.Logf("the lists were judged for %v after the last fault", time.Since(calm).Round(time.Second))
}

// churn registers and deregisters instances that send no heartbeats, 25 times a second, until
// the load ends.
func (l *load) churn(record *listtest.Judge, random *rand.Rand) {
	every := time.NewTicker(40 * time.Millisecond)
	defer every.Stop()
	for l.ctx.Err() == nil {
		method := []string{http.MethodPost, http.MethodDelete}[random.IntN(2)]
		service := fmt.Sprint("random-", random.IntN(randomServices))
		ip := l.members[0].neighbour(99)
		port := 1 + random.IntN(50)
		if method == http.MethodPost { // a deregistration may be lost, so only the expiry is certain
			provider := recordRegistration(record, service, fmt.Sprint(ip, ":", port), rollcall.HTTP)
			record.Add(listtest.Stop{Provider: provider})
		}
		instance := fmt.Sprintf("/nacos/v1/ns/instance?serviceName=%s&ip=%s&port=%d", service, ip, port)
		_, _, _ = l.members[random.IntN(len(l.members))].send(&hastyCaller, method, instance) // members fail on purpose
		select {
		case <-l.ctx.Done():
		case <-every.C:
		}
	}
}

// recordLists records the lists of TestRandomFaults at a member. It reports whether the member has answered.
func (m *member) recordLists(record *listtest.Judge) bool {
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
			return false
		}
		list := listtest.List{Observer: m.IP, Service: service}
		for _, h := range body.Hosts {
			address := fmt.Sprint(h.IP, ":", h.Port)
			list.Entries = append(list.Entries, listtest.Entry{Provider: address, Address: address, Unhealthy: !h.Healthy})
		}
		record.Add(list)
	}
	return true
}
