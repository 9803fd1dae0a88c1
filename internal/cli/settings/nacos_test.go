package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestPortOfNacosIsNamedInTheImage(t *testing.T) {
	for listen, want := range map[string]int{":8848": 1, ":18858": 1, ":8858": 0, "[::1]:8858, :8848": 0} {
		values := map[string]given{"listen": {texts: []string{listen}, source: "ROLLCALL_LISTEN"}}
		if got := nacosEnv([]string{"NACOS_APPLICATION_PORT=8858"}, values); len(got) != want {
			t.Errorf("with %s, got %v, want %d hints", listen, got, want)
		}
	}
}

// A standalone server does not start with a setting of the cluster.
func TestHintsKeepClusterSettingsFromStandaloneServers(t *testing.T) {
	for _, variable := range []string{"PREFER_HOST_MODE=hostname", "NACOS_SERVER_IP=10.0.0.1", "NACOS_AUTH_IDENTITY_KEY=key"} {
		hints := nacosEnv([]string{"MODE=standalone", variable}, nil)
		if len(hints) != 1 || !strings.HasPrefix(hints[0].Advice, "not needed on a standalone server") {
			t.Errorf("%s: got %v, want one hint that exempts a standalone server", variable, hints)
		}
	}
}

func TestNacosClusterVariables(t *testing.T) {
	for _, tt := range []struct{ mode, replicas, servers, want string }{
		{"cluster", "", "a:8848 b:8848", "[MODE NACOS_SERVERS]"},
		{"", "3", "", "[NACOS_REPLICAS]"},
		{"production", "1", "", "[]"},
		{"standalone", "3", "a:8848 b:8848", "[]"},
	} {
		env := map[string]string{"MODE": tt.mode, "NACOS_REPLICAS": tt.replicas, "NACOS_SERVERS": tt.servers}
		if got := NacosClusterVariables(func(name string) string { return env[name] }); fmt.Sprint(got) != tt.want {
			t.Errorf("%v: got %v, want %s", env, got, tt.want)
		}
	}
}
