package serve

import (
	"testing"
)

func TestAuthIsOnWhenOthersCanReachTheServer(t *testing.T) {
	for _, tt := range []struct {
		auth, address string
		want          bool
	}{
		{"", "127.0.0.1:8848", false},
		{"", "127.8.8.8:0", false},
		{"", "[::1]:8848", false},
		{"", "[::ffff:127.0.0.1]:8848", false},
		{"", "localhost:8848", false},
		{"", ":8848", true},
		{"", "0.0.0.0:8848", true},
		{"", "[::]:8848", true},
		{"", "10.0.0.7:8848", true},
		{"", "registry.example:8848", true},
		{"", "8848", true},
		{"off", "0.0.0.0:8848", false},
		{"on", "127.0.0.1:8848", true},
	} {
		if got := authEnabled(tt.auth, []string{"127.0.0.1:1", tt.address}); got != tt.want {
			t.Errorf("auth %q on %s: enabled = %v, want %v", tt.auth, tt.address, got, tt.want)
		}
	}
}
