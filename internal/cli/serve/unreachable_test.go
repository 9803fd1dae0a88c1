package serve

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
)

func TestWarnIfUnreachable(t *testing.T) {
	for _, tt := range []struct {
		listen, advertise string
		want              bool
	}{
		{"", "", false},
		{"nacos1:7848", "", false},
		{":7848", "nacos1:7848", false},
		{":7848", "", true},
		{"0.0.0.0:7848", "", true},
		{"10.0.0.1:7848", "[::]:7848", true},
	} {
		var log strings.Builder
		warnIfUnreachable(server.ClusterConfig{Listen: tt.listen, Advertise: tt.advertise}, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Contains(log.String(), "cluster-advertise") != tt.want {
			t.Errorf("%+v: logged %q", tt, log.String())
		}
	}
}
