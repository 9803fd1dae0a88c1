//go:build integration

package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// operate makes a call of the operator API. The status is 0 if there is no complete answer.
func (m *member) operate(method, path, body string) (status int, answer []byte) {
	request, err := http.NewRequest(method, "http://"+m.address()+"/rollcall/v1"+path, strings.NewReader(body))
	if err != nil {
		return 0, nil
	}
	m.authorize(request)
	response, err := caller.Do(request)
	if err != nil {
		return 0, nil
	}
	defer response.Body.Close()
	if answer, err = io.ReadAll(response.Body); err != nil {
		return 0, nil
	}
	return response.StatusCode, answer
}

// publish repeats a publish until it is acknowledged.
func (m *member) publish(t *testing.T, dataID, content string) {
	t.Helper()
	until(t, "publish "+dataID, func() bool {
		status, _ := m.operate(http.MethodPut, "/config?dataId="+dataID, content)
		return status == http.StatusOK
	})
}

// configs lists the configurations with their contents, and reports whether the member knew that
// it was current.
func (m *member) configs(query string) (list []opsv1.Config, current bool) {
	var answer opsv1.Configs
	status, body := m.operate(http.MethodGet, "/configs?limit=10000&"+query, "")
	current = status == http.StatusOK && json.Unmarshal(body, &answer) == nil && !answer.Stale
	return answer.Configs, current
}

func applyBody(keys int, content string) string {
	var request opsv1.ConfigApply
	for i := range keys {
		request.Changes = append(request.Changes, opsv1.ConfigChange{ConfigKey: opsv1.ConfigKey{DataID: fmt.Sprint("key-", i)}, Content: content})
	}
	body, _ := json.Marshal(request)
	return string(body)
}

// TestConfigReadsSeeTheLastWrite reads from every member right after each publish, and from a member
// that was paused during it.
func TestConfigReadsSeeTheLastWrite(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	checked := 0
	check := func(m *member, want string) {
		t.Helper()
		if list, current := m.configs("content=true"); current && (len(list) != 1 || list[0].Content != want) {
			t.Fatalf("%s has %+v after %s was acknowledged", m.IP, list, want)
		} else if current {
			checked++
		}
	}
	rounds := 100
	if slow() {
		rounds = 1000
	}
	for i := range rounds {
		members[i%3].publish(t, "counter", strconv.Itoa(i))
		for _, m := range members {
			check(m, strconv.Itoa(i))
		}
	}
	for i, paused := range members {
		paused.Signal(syscall.SIGSTOP)
		members[(i+1)%3].publish(t, "counter", "without "+paused.IP)
		paused.Signal(syscall.SIGCONT)
		check(paused, "without "+paused.IP)
	}
	if checked < 2*rounds {
		t.Errorf("only %d reads of %d were answered by a member that was current", checked, 3*rounds+3)
	}
}

// TestConfigChangesSurviveWhole kills one member and then all of them while writes of several parts
// are under way.
func TestConfigChangesSurviveWhole(t *testing.T) {
	t.Parallel()
	const keys = 200
	members := newCluster(t, 3)
	var mu sync.Mutex
	acknowledged := 0
	stop := false
	state := func() (int, bool) {
		mu.Lock()
		defer mu.Unlock()
		return acknowledged, stop
	}
	var writer sync.WaitGroup
	writer.Go(func() {
		for round := 1; ; round++ {
			if _, stop := state(); stop {
				return
			}
			status, _ := members[round%3].operate(http.MethodPost, "/configs/apply", applyBody(keys, fmt.Sprint(round, " ", strings.Repeat("x", 4000))))
			if status == http.StatusOK {
				mu.Lock()
				acknowledged = round
				mu.Unlock()
			}
		}
	})
	defer writer.Wait()
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		stop = true
	}()
	for _, killed := range [][]*member{{leaderOf(t, members)}, members[1:2], members} {
		before, _ := state()
		until(t, "a write is acknowledged", func() bool { now, _ := state(); return now > before })
		for _, m := range killed {
			m.Stop(syscall.SIGKILL)
		}
		least, _ := state()
		for _, m := range killed {
			m.start()
		}
		for _, m := range killed {
			m.Await()
		}
		for _, m := range members {
			var list []opsv1.Config
			until(t, m.IP+" is current", func() (current bool) { list, current = m.configs("content=true"); return current })
			rounds := map[string]int{}
			for _, c := range list {
				round, _, _ := strings.Cut(c.Content, " ")
				if n, _ := strconv.Atoi(round); n < least {
					t.Fatalf("%s has round %s of %s, but round %d was acknowledged", m.IP, round, c.DataID, least)
				}
				rounds[round]++
			}
			if len(list) != keys || len(rounds) != 1 {
				t.Fatalf("%s has a part of a write: keys by round %v", m.IP, rounds)
			}
		}
	}
}

// TestConfigCompareAndSet lets 10 writers on three members raise a version by compare-and-set,
// from its creation on, while the leader is killed.
func TestConfigCompareAndSet(t *testing.T) {
	t.Parallel()
	type call struct {
		write     bool
		ifVersion int64
	}
	type result struct {
		status  int
		version int64 // that was read
	}
	members := newCluster(t, 3)
	var mu sync.Mutex
	var history []porcupine.Operation
	start := time.Now()
	successes := 0
	record := func(client int, c call, do func() result) result {
		op := porcupine.Operation{ClientId: client, Input: c, Call: int64(time.Since(start))}
		r := do()
		op.Output = r
		op.Return = int64(time.Since(start))
		mu.Lock()
		defer mu.Unlock()
		switch {
		case c.write && r.status == http.StatusOK:
			successes++
		case c.write && r.status != http.StatusConflict:
			op.Return = math.MaxInt64 // it may take effect at any later time
		case r.status == 0:
			return r
		}
		history = append(history, op)
		return r
	}
	done := func(n int) bool {
		mu.Lock()
		defer mu.Unlock()
		return successes >= n || time.Since(start) > patience
	}
	var writers sync.WaitGroup
	for client := range 10 {
		writers.Go(func() {
			for i := client; !done(60); i++ {
				m := members[i%3]
				read := record(client, call{}, func() result {
					list, current := m.configs("")
					if !current {
						return result{}
					}
					return result{http.StatusOK, append(list, opsv1.Config{})[0].Version}
				})
				if read.status == http.StatusOK {
					record(client, call{true, read.version}, func() result {
						status, _ := m.operate(http.MethodPut, fmt.Sprint("/config?dataId=counter&ifVersion=", read.version), fmt.Sprint(read.version+1))
						return result{status: status}
					})
				}
			}
		})
	}
	until(t, "half of the writes", func() bool { return done(30) })
	leaderOf(t, members).Stop(syscall.SIGKILL)
	writers.Wait()

	model := porcupine.Model{
		Init: func() any { return int64(0) },
		Step: func(state, input, output any) (bool, any) {
			version := state.(int64)
			c := input.(call)
			r := output.(result)
			switch {
			case !c.write:
				return r.version == version, version
			case c.ifVersion == version:
				return r.status != http.StatusConflict, version + 1
			}
			return r.status != http.StatusOK, version
		},
	}
	if successes < 60 || porcupine.CheckOperationsTimeout(model, history, patience) != porcupine.Ok {
		t.Errorf("%d writes succeeded; want 60 in a history of %d calls that is linearizable", successes, len(history))
	}
}

// TestLargeConfigsDoNotDisturbNaming stores contents of 10 MiB and 10,000 keys at once. The leader
// must stay, and the clients of the load must miss no instance.
func TestLargeConfigsDoNotDisturbNaming(t *testing.T) {
	members := newCluster(t, 3)
	l := startLoad(t, members)
	leader := leaderOf(t, members)
	for i, m := range members {
		m.publish(t, "large", strings.Repeat(strconv.Itoa(i), 10<<20))
	}
	if status, body := members[1].operate(http.MethodPost, "/configs/apply", applyBody(10_000, strings.Repeat("x", 1000))); status != http.StatusOK {
		t.Errorf("apply: status %d: %.300s", status, body)
	}
	if _, content := members[0].operate(http.MethodGet, "/config?dataId=large&raw=true", ""); string(content) != strings.Repeat("2", 10<<20) {
		t.Errorf("read %d bytes that begin with %.20q", len(content), content)
	}
	l.finish()
	if now := leaderOf(t, members); now != leader {
		t.Errorf("the leader changed from %s to %s", leader.IP, now.IP)
	}
}

// TestConfigStatusCoversAllMembers holds a long poll at each member, and then loses one member.
func TestConfigStatusCoversAllMembers(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	members[0].publish(t, "a", "a")
	probe := url.Values{"Listening-Configs": {"a\x02DEFAULT_GROUP\x020cc175b9c0f1b6a831c399e269772661\x01"}}
	var polls sync.WaitGroup
	t.Cleanup(polls.Wait)
	for _, m := range members {
		polls.Go(func() {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+m.address()+"/nacos/v1/cs/configs/listener?"+probe.Encode(), http.NoBody)
			request.Header.Set("Long-Pulling-Timeout", "120000")
			if response, err := caller.Transport.RoundTrip(request); err == nil {
				response.Body.Close()
			}
		})
	}
	await := func(listeners, unanswered int) {
		t.Helper()
		until(t, fmt.Sprintf("%d listeners and %d missing members", listeners, unanswered), func() bool {
			var status opsv1.ConfigStatus
			members[0].get(t, "/rollcall/v1/config/status?dataId=a", &status)
			at := map[string]bool{}
			for _, l := range status.Listeners {
				at[l.Member] = true
			}
			return len(at) == listeners && status.Current == listeners && len(status.Unanswered)+len(status.Stopped) == unanswered
		})
	}
	await(3, 0)
	members[2].Stop(syscall.SIGKILL)
	await(2, 1)
}
