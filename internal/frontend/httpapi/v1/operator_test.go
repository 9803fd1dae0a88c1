package v1

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
)

func TestPushState(t *testing.T) {
	s := newTestServer(t)
	s.fake.push = PushState{Total: 10, Succeed: 9, Unacked: []string{`{"type":"dom"}`}}
	for _, tt := range []struct {
		params, want string
		resets       int
	}{
		{"", `{"succeed":9,"total":10,"ratio":0.9,"reset":false}`, 0},
		{"detail=true", `{"succeed":9,"total":10,"ratio":0.9,"data":["{\"type\":\"dom\"}"],"reset":false}`, 0},
		{"reset=yes", `{"succeed":9,"total":10,"ratio":0.9,"reset":true}`, 1},
		{"reset=0", `{"succeed":9,"total":10,"ratio":0.9,"reset":false}`, 1},
	} {
		got := s.call(t, "GET", "/operator/push/state", tt.params)
		if got.body != tt.want || s.fake.resets != tt.resets {
			t.Errorf("%s: got %s after %d resets, want %s after %d", tt.params, got.body, s.fake.resets, tt.want, tt.resets)
		}
	}
	for _, params := range []string{"detail=zzz", "reset=zzz"} {
		want(t, params, s.call(t, "GET", "/operator/push/state", params), 500, `"zzz" is not a boolean`)
	}
}

// TestMetricsCount checks that ephemeral and persistent instances count.
func TestMetricsCount(t *testing.T) {
	s := newTestServer(t)
	s.ok(t, "POST", "/instance", "serviceName=a&ip=1.1.1.1&port=1")
	s.ok(t, "POST", "/instance", "serviceName=a&ip=127.0.0.9&port=1&ephemeral=false")
	s.ok(t, "POST", "/service", "serviceName=b")
	want(t, "metrics", s.call(t, "GET", "/operator/metrics", "app=x&namespaceId=public"), 200,
		`{"status":"UP","serviceCount":2,"instanceCount":2,"raftNotifyTaskCount":0,"responsibleServiceCount":2,"responsibleInstanceCount":2,`)
	want(t, "all metrics", s.call(t, "GET", "/operator/metrics", "onlyStatus=false"), 200,
		`,"subscribeCount":0,"clientCount":4,"connectionBasedClientCount":2,"ephemeralIpPortClientCount":1,`+
			`"persistentIpPortClientCount":1,"responsibleClientCount":4}`)
}

func TestReadiness(t *testing.T) {
	s := newTestServer(t)
	s.fake.ready = errors.New("starting")
	got := s.send(t, "GET", "/nacos/v1/console/health/readiness", "")
	if got.status != 500 || got.body != "Naming is not in readiness" {
		t.Errorf("got %d %q", got.status, got.body)
	}
	want(t, "liveness", s.send(t, "GET", "/nacos/v1/console/health/liveness", ""), 200, "OK")
}

func TestLogLevel(t *testing.T) {
	s := newTestServer(t)
	for _, tt := range []struct {
		name, level string
		want        slog.Level
	}{
		{"naming-main", "debug", slog.LevelDebug},
		{"zzz", "ERROR", slog.LevelDebug}, // no effect
		{"root", "zzz", slog.LevelDebug},
		{"ROOT", "Warn", slog.LevelWarn},
		{"naming-push", "OFF", slog.LevelError + 1},
		{"core-raft", "TRACE", slog.LevelDebug},
		{"root", "INFO", slog.LevelInfo},
	} {
		s.ok(t, "PUT", "/operator/log", "logName="+tt.name+"&logLevel="+tt.level)
		if got := s.fake.level.Level(); got != tt.want {
			t.Errorf("%s of %s: got %v, want %v", tt.level, tt.name, got, tt.want)
		}
	}
	s.api.levels = nil
	s.ok(t, "PUT", "/operator/log", "logName=root&logLevel=DEBUG")
}

// TestMembers checks what the calls for consoles show of a cluster with two members.
func TestMembers(t *testing.T) {
	s := newTestServer(t)
	s.api.members = twoMembers()
	const (
		abilities = `,"abilities":{"remoteAbility":{"supportRemoteConnection":true,"grpcReportEnabled":true},` +
			`"configAbility":{"supportRemoteMetrics":false},"namingAbility":{"supportJraft":true}},"grpcReportEnabled":true}`
		one = `{"ip":"10.0.0.1","port":8848,"state":"UP","extendInfo":{"lastRefreshTime":1700000000000,` +
			`"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"1.4.8"},"address":"10.0.0.1:8848","failAccessCnt":0` + abilities
		two = `{"ip":"10.0.0.2","port":8848,"state":"SUSPICIOUS","extendInfo":{"lastRefreshTime":1700000000001,` +
			`"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"1.4.8"},"address":"10.0.0.2:8848","failAccessCnt":3` + abilities
	)
	state := s.send(t, "GET", "/nacos/v1/console/server/state", "").body
	if !strings.Contains(state, `"standalone_mode":"cluster"`) || !strings.Contains(state, `"startup_mode":"cluster"`) {
		t.Errorf("got the state %s, want that of a cluster", state)
	}
	for target, body := range map[string]string{
		"/operator/servers":                              `{"servers":[` + one + `,` + two + `]}`,
		"/operator/servers?healthy=true":                 `{"servers":[` + one + `]}`,
		"/operator/distro/status":                        `{"status":[` + one + `,` + two + `]}`,
		"/nacos/v1/core/cluster/self":                    `{"code":200,"message":null,"data":` + one + `}`,
		"/nacos/v1/core/cluster/nodes?keyword=10.0.0.2:": `{"code":200,"message":null,"data":[` + two + `]}`,
		"/nacos/v1/core/cluster/simple/nodes":            `{"code":200,"message":null,"data":["10.0.0.1:8848","10.0.0.2:8848"]}`,
	} {
		if got := s.send(t, "GET", target, ""); got.status != 200 || got.body != body {
			t.Errorf("%s: got %d %s, want %s", target, got.status, got.body, body)
		}
	}
	got := s.call(t, "GET", "/operator/server/status", "serverStatus="+escape("x#10.0.0.2:8848#1#1\r\nx#10.0.0.3:8848#1#1"))
	want(t, "status of an unknown server", got, 400, "server: 10.0.0.3:8848 is not in serverlist")
}

// TestTokenHeader checks that a login also returns the token in a header, where some clients
// read it.
func TestTokenHeader(t *testing.T) {
	s := newTestServer(t)
	got := s.replay(t, "POST", "/nacos/v1/auth/login?username=a%0d%0aSet-Cookie:x&password=b", "")
	if got.status != 200 || strings.Contains(got.body, "Set-Cookie:x\n") {
		t.Fatalf("got %d %q", got.status, got.body)
	}
	if header := "Bearer " + between(got.body, `"accessToken":"`, `"`); got.header.Get("Authorization") != header {
		t.Errorf("got Authorization %q, want %q", got.header.Get("Authorization"), header)
	}
}

func between(text, before, after string) string {
	_, text, _ = strings.Cut(text, before)
	text, _, _ = strings.Cut(text, after)
	return text
}
