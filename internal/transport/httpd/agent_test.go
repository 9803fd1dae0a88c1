package httpd_test

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// pushVersions are the defaults of Nacos 1.4.8.
var pushVersions = httpd.ParsePushVersions("0.1.0", "0.4.3", "1.0.12", "0.1.0", "0.9.0")

func TestParseAgent(t *testing.T) {
	type v = httpd.Version
	tests := []struct {
		userAgent, clientVersion string
		kind                     httpd.AgentKind
		version                  v
		grouped, push            bool
	}{
		// Seen in the wild (reference http-api-v1 1.6).
		{"Nacos-Java-Client:v1.4.8", "1.4.8", httpd.JavaAgent, v{1, 4, 8}, true, true},
		{"Nacos-Java-Client:v1.0.0", "", httpd.JavaAgent, v{1, 0, 0}, true, true}, // Node
		{"Nacos-Go-Client:v1.1.4", "", httpd.GoAgent, v{1, 1, 4}, false, true},
		{"Nacos-Go-Client:v2.3.5", "Nacos-Go-Client:v2.3.5", httpd.GoAgent, v{2, 3, 5}, false, true},
		{"Nacos-Python-Client:v1.0.0", "", httpd.UnknownAgent, v{}, false, false},
		{"Nacos-CSharp-Client:v0.9.0", "", httpd.CSharpAgent, v{0, 9, 0}, false, true},
		{"Nacos-CSharp-Client:v0.8.9", "", httpd.CSharpAgent, v{0, 8, 9}, false, false},
		{"Nacos-DNS:v1.0.1", "", httpd.DNSAgent, v{1, 0, 1}, false, true},
		{"Go-http-client/1.1", "Nacos-go-client:v0.1.0", httpd.DNSAgent, v{0, 1, 0}, false, false},
		{"Nacos-DNS:v0.4.0", "", httpd.DNSAgent, v{0, 4, 0}, false, false},
		{"Nacos-C-Client:v1.0.12", "", httpd.CAgent, v{1, 0, 12}, false, true},
		{"vip-client4cpp:v1.0.11", "", httpd.CAgent, v{1, 0, 11}, false, false},
		{"Nacos-SDK-Java:v1.0.0", "", httpd.JavaSDKAgent, v{1, 0, 0}, false, false},
		{"Nacos-Server:v1.4.8", "", httpd.ServerAgent, v{1, 4, 8}, false, false},
		{"unit-nginx/1", "", httpd.TengineAgent, v{}, false, false},
		{"curl/8.5.0", "", httpd.UnknownAgent, v{}, false, false},
		{"nacos-java-client:v1.4.8", "", httpd.UnknownAgent, v{}, false, false}, // case-sensitive
		{"", "", httpd.UnknownAgent, v{}, false, false},

		// Which of the two headers is used (live 1.4.8: put-agent-both, put-client-version).
		{"curl/7", "Nacos-Java-Client:v1.4.1", httpd.UnknownAgent, v{}, false, false},
		{"", "Nacos-Java-Client:v1.4.1", httpd.JavaAgent, v{1, 4, 1}, true, true},

		// Clients of 0.9 report themselves in Client-Version, next to the User-Agent of
		// their runtime. They receive pushes and read ungrouped names.
		{"Java/1.8.0_281", "Nacos-Java-Client:v0.9.0", httpd.JavaAgent, v{0, 9, 0}, false, true},
		{"Java/1.8.0_281", "Nacos-Java-Client:0.9.0", httpd.JavaAgent, v{0, 9, 0}, false, true},
		{"Java/17.0.15", "", httpd.UnknownAgent, v{}, false, false},
		{"Go-http-client/1.1", "nacos-go-sdk:v0.9.0", httpd.GoAgent, v{0, 9, 0}, false, true},
		// nacos-naming 1.1.2 for Node.
		{"Nacos-Java-Client", "Nacos-Java-Client:v0.1.0", httpd.JavaAgent, v{0, 1, 0}, false, true},
		{"Nacos-Java-Client", "Nacos-Go-Client:v1.0.0", httpd.JavaAgent, v{}, false, false},
		{"Nacos-Java-Client:v0.9.0", "", httpd.JavaAgent, v{0, 9, 0}, false, true},
		{"Nacos-Java-Client:v0.0.9", "", httpd.JavaAgent, v{0, 0, 9}, false, false},

		// A version that cannot be parsed is 0.0.0 and not an error (public report
		// alibaba/nacos#4987).
		{"Nacos-Java-Client", "", httpd.JavaAgent, v{}, false, false},
		{"Nacos-Java-Client:", "", httpd.JavaAgent, v{}, false, false},
		{"Nacos-Java-Client:v", "", httpd.JavaAgent, v{}, false, false},
		{"Nacos-Java-Client:vABC", "", httpd.JavaAgent, v{}, false, false},
		{"Nacos-Java-Client:v1", "", httpd.JavaAgent, v{}, false, false},
		{"Nacos-Java-Client:v1.4", "", httpd.JavaAgent, v{1, 4, 0}, true, true},
		{"Nacos-Java-Client:v1.4.1 extra", "", httpd.JavaAgent, v{1, 4, 1}, true, true},
		{"Nacos-Java-Client:v1.4.1-SNAPSHOT", "", httpd.JavaAgent, v{1, 4, 1}, true, true},
		{"Nacos-Java-Client:v99999999999999999999.1.1", "", httpd.JavaAgent, v{}, false, false},
		{"Nacos-Java-Client:v1.4.é", "", httpd.JavaAgent, v{1, 4, 0}, true, true},
		{strings.Repeat("x", 4096), "", httpd.UnknownAgent, v{}, false, false},
	}
	for _, tt := range tests {
		a := httpd.ParseAgent(tt.userAgent, tt.clientVersion)
		if a.Kind != tt.kind || a.Version != tt.version {
			t.Errorf("ParseAgent(%.40q, %q) = %+v, want kind %d version %v", tt.userAgent, tt.clientVersion, a, tt.kind, tt.version)
		}
		if got := a.GroupedNames(); got != tt.grouped {
			t.Errorf("ParseAgent(%.40q, %q).GroupedNames() = %v, want %v", tt.userAgent, tt.clientVersion, got, tt.grouped)
		}
		if got := a.PushEligible(pushVersions); got != tt.push {
			t.Errorf("ParseAgent(%.40q, %q).PushEligible() = %v, want %v", tt.userAgent, tt.clientVersion, got, tt.push)
		}
	}
}

func TestVersionLess(t *testing.T) {
	ascending := []string{"0.0.9", "0.9.0", "0.10.0", "1.0.0", "1.0.12", "1.1.0", "2.0.0"}
	for i, a := range ascending {
		for j, b := range ascending {
			va, _ := httpd.ParseVersion(a)
			vb, _ := httpd.ParseVersion(b)
			if got, want := va.Less(vb), i < j; got != want {
				t.Errorf("%s.Less(%s) = %v, want %v", a, b, got, want)
			}
		}
	}
}

func FuzzParseAgent(f *testing.F) {
	f.Add("Nacos-Java-Client:v1.4.8", "1.4.8")
	f.Add("Java/1.8.0_281", "Nacos-Java-Client:0.9.0")
	f.Add("Nacos-Go-Client:v1..", "\xff")
	f.Fuzz(func(t *testing.T, userAgent, clientVersion string) {
		a := httpd.ParseAgent(userAgent, clientVersion)
		if v := a.Version; v.Major < 0 || v.Minor < 0 || v.Patch < 0 {
			t.Errorf("negative version %v", v)
		}
		if a.Kind == httpd.UnknownAgent && (a.GroupedNames() || a.PushEligible(httpd.PushVersions{})) {
			t.Error("an unknown agent is eligible for something")
		}
	})
}
