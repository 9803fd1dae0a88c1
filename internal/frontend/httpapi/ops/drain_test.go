package ops_test

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestDrainedInstancesAreInNoLookUp(t *testing.T) {
	t.Parallel()
	for _, action := range []string{
		"address/drain?address=10.0.0.1", "address/maintain?address=10.0.0.1:80", "instances/drain?service=orders&instance=10.0.0.1:80",
		"address/maintain?address=10.0.0.0/31",
	} {
		r := newQuietRig(t)
		r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "ephemeral=false", "clusterName=east")
		r.register("serviceName=orders", "ip=10.0.0.2", "port=80", "ephemeral=false")
		r.must("PATCH", "/rollcall/v1/service?service=orders&protectThreshold=1")
		if got := r.must("POST", "/rollcall/v1/"+action+"&wait=push"); !strings.Contains(got, `"remainingMillis":40000`) {
			t.Errorf("%s: %s", action, got)
		}
		for _, path := range []string{
			"v1/ns/api/srvIPXT?dom=orders", "v1/ns/api/ip4Dom?dom=orders", "v1/ns/api/ip4Dom2?dom=orders", "v1/ns/instance/list?serviceName=orders",
			"v2/ns/instance/list?serviceName=orders", "v3/client/ns/instance/list?serviceName=orders",
		} {
			if got := r.must("GET", "/nacos/"+path); strings.Contains(got, "10.0.0.1") || !strings.Contains(got, "10.0.0.2") {
				t.Errorf("after %s, %s gives %s", action, path, got)
			}
		}
		if got := ask[opsv1.Instances](r, "instances", "service=orders", "cluster=east").Instances[0]; !got.Drained || got.Weight != 0 || !got.Enabled {
			t.Errorf("after %s, operators see %+v", action, got)
		}
	}
}

func TestDrainThatEndsDuringItsWaitFails(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "ephemeral=false")
	for _, options := range []string{"for=1m&wait=2m", "for=5s&wait=auto"} {
		got := r.refusal("POST", "/rollcall/v1/address/drain?address=10.0.0.1&confirm=true&"+options, http.NoBody)
		if !strings.HasPrefix(got, "400") || !strings.Contains(got, "give a longer time limit") {
			t.Errorf("%s: got %s, want a refusal of the time limit", options, got)
		}
	}
}

func TestWaitFailsAfterAnUndrain(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "ephemeral=false")
	const drain = "/rollcall/v1/address/drain?address=10.0.0.1&confirm=true&wait=50ms"
	r.must("POST", drain)
	waittest.Until(t, "an undrain falls into the wait", func() bool {
		answer := make(chan string, 1)
		go func() {
			defer close(answer)
			status, text := r.do("POST", drain, http.NoBody)
			answer <- strconv.Itoa(status) + text
		}()
		for {
			select {
			case got := <-answer:
				return strings.HasPrefix(got, "409") && strings.Contains(got, "drain-ended")
			case <-time.After(10 * time.Millisecond):
				r.must("POST", "/rollcall/v1/address/undrain?address=10.0.0.1")
			}
		}
	})
}

func TestMaintenanceIsListedAndExplained(t *testing.T) {
	t.Parallel()
	r := newGuardedRig(t)
	r.must("POST", "/rollcall/v1/address/maintain?"+query(r.admin, "address=10.9.9.9", "reason=new disk", "for=2h"))
	marks := ask[opsv1.MaintenanceList](r.rig, "maintenance", "namespace=*", r.admin).Maintenance
	if len(marks) != 1 || marks[0].Author == "" || marks[0].Until-marks[0].Since != 2*3600_000 {
		t.Errorf("marks: %+v", marks)
	}
	why := ask[opsv1.Explanation](r.rig, "explain", "service=orders", "ip=10.9.9.9", "port=80", r.admin).Summary
	if !strings.Contains(why, "10.9.9.9 has been in maintenance") || !strings.Contains(why, "\"new disk\". `rollcall undrain 10.9.9.9` ends the maintenance") {
		t.Errorf("why: %s", why)
	}
	if got := r.refusal("POST", "/rollcall/v1/address/undrain?address=10.9.9.9&"+r.billing, http.NoBody); !strings.HasPrefix(got, "404") {
		t.Errorf("a reader who ends the mark gets %s", got)
	}
	r.must("POST", "/rollcall/v1/address/undrain?address=10.9.9.9&"+r.admin)
	if events := ask[opsv1.History](r.rig, "history", "kind=maintenance-began,maintenance-ended", r.admin).Events; len(events) != 2 {
		t.Errorf("history: %+v", events)
	}
}

func TestDrainTokenCanDoNothingElse(t *testing.T) {
	t.Parallel()
	r := newGuardedRig(t)
	var hook opsv1.Login
	if err := json.Unmarshal([]byte(r.must("POST", "/rollcall/v1/tokens?"+query(r.admin, "name=hook", "grant=w prod:*:drain/*"))), &hook); err != nil {
		t.Fatal(err)
	}
	common := "&confirm=true&address=127.0.0.1&accessToken=" + hook.Token
	for _, call := range []string{
		"POST address/drain?", "POST address/drain?for=61m", "POST address/maintain?for=1m&namespace=prod", "POST address/undrain?", "POST address/disable?",
		"GET services?namespace=prod", "GET maintenance?namespace=prod", "DELETE instances?namespace=prod&service=orders&instance=127.0.0.1:80",
	} {
		method, path, _ := strings.Cut(call, " ")
		if status, body := r.do(method, "/rollcall/v1/"+path+common, http.NoBody); status != http.StatusForbidden {
			t.Errorf("%s: %d %s", call, status, body)
		}
	}
	for _, action := range []string{"maintain?for=5m&", "undrain?"} {
		status, body := r.do("POST", "/rollcall/v1/address/"+action+"address=127.0.0.0/24&namespace=prod&accessToken="+hook.Token, http.NoBody)
		if status != http.StatusForbidden || !strings.Contains(body, "requires write permission for all services") {
			t.Errorf("%s for a network: %d %s", action, status, body)
		}
	}
	var done opsv1.AddressChange
	if err := json.Unmarshal([]byte(r.must("POST", "/rollcall/v1/address/drain?for=2m"+common)), &done); err != nil || len(done.Instances) == 0 {
		t.Fatalf("the hook gets %+v, %v", done, err)
	}
	for _, i := range done.Instances {
		if i.Namespace != "prod" {
			t.Errorf("the hook has drained %+v", i)
		}
	}
}

func TestRefusedHookOpensAProblem(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"a removed token", "another namespace"} {
		r := newGuardedRig(t)
		var hook opsv1.Login
		if err := json.Unmarshal([]byte(r.must("POST", "/rollcall/v1/tokens?"+query(r.admin, "name=hook", "grant=w prod:*:drain/*"))), &hook); err != nil {
			t.Fatal(err)
		}
		drain := func(token, namespace string, want int) {
			t.Helper()
			if status, body := r.do("POST", "/rollcall/v1/address/drain?for=2m&address=127.0.0.1&namespace="+namespace+"&accessToken="+token, http.NoBody); status != want {
				t.Errorf("%s: got %d %s, want %d", fault, status, body, want)
			}
		}
		isOpen := func() bool {
			return strings.Contains(r.must("GET", "/rollcall/v1/problems?"+r.admin), "Drain requests are refused")
		}
		drain(hook.Token, "prod", http.StatusConflict)
		drain("rollcall_"+strings.Repeat("A", 26), "prod", http.StatusForbidden)
		if isOpen() {
			t.Error("a last instance or an unknown token has opened the problem")
		}
		if fault == "a removed token" {
			r.must("DELETE", "/rollcall/v1/tokens/hook?"+r.admin)
			drain(hook.Token, "prod", http.StatusForbidden)
		} else {
			drain(hook.Token, "prd", http.StatusNotFound)
		}
		waittest.Until(t, fault+" opens the problem", isOpen)
	}
}

func TestListHasOnlyWhatTheUserMayRead(t *testing.T) {
	t.Parallel()
	r := newGuardedRig(t)
	r.must("POST", "/rollcall/v1/address/drain?address=127.0.0.1&confirm=true&"+r.admin)
	all := ask[opsv1.MaintenanceList](r.rig, "maintenance", "namespace=*", r.admin)
	own := ask[opsv1.MaintenanceList](r.rig, "maintenance", "namespace=*", r.billing)
	if own.Instances == 0 || own.Instances >= all.Instances || own.OutOfTraffic[0].Author == "" {
		t.Errorf("a reader of one group sees %+v of %+v", own, all)
	}
	if got := ask[opsv1.Restart](r.rig, "restart", "address=127.0.0.1", r.billing); len(got.Instances) > 0 {
		t.Errorf("a reader follows a restart: %+v", got)
	}
}

func TestRestartWithoutADrainNeedsAPermission(t *testing.T) {
	t.Parallel()
	r := newGuardedRig(t)
	var writer opsv1.Login
	if err := json.Unmarshal([]byte(r.must("POST", "/rollcall/v1/tokens?"+query(r.admin, "name=mail", "grant=w prod:*:naming/mail"))), &writer); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, address, user string
		want                int
	}{
		{"a reader", "10.9.9.9:80", r.billing, http.StatusNotFound},
		{"the process of another service", "127.0.0.1", "accessToken=" + writer.Token, http.StatusNotFound},
		{"a writer", "10.9.9.9:80", "accessToken=" + writer.Token, http.StatusOK},
	} {
		params := query(tt.user, "restart=0123456789abcdef", "address="+tt.address)
		status, text := r.do("POST", "/rollcall/v1/address/drain?confirm=true&"+params, http.NoBody)
		isVacant := strings.Contains(r.must("GET", "/rollcall/v1/restart?"+params), "vacant")
		if status != tt.want || isVacant != (tt.want == http.StatusOK) {
			t.Errorf("%s: got %d %s, vacant %t; want %d", tt.name, status, text, isVacant, tt.want)
		}
	}
}
