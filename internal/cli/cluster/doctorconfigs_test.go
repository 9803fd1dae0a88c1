package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestConfigFindings(t *testing.T) {
	now := time.UnixMilli(1e9)
	key := opsv1.ConfigKey{Namespace: "dev", Group: "G", DataID: "a"}
	for _, test := range []struct {
		health opsv1.ConfigHealth
		want   string
	}{
		{opsv1.ConfigHealth{MaxBytes: 100, MaxConfigs: 10}, ""},
		{opsv1.ConfigHealth{LostRollbacks: &opsv1.LostRollbacks{Count: 2, Last: key, Time: 1}}, ""},
		{
			opsv1.ConfigHealth{LostRollbacks: &opsv1.LostRollbacks{Count: 2, Last: key, Time: 1e9}},
			"action: configs.history-size is too small: dev/G/a can no longer be rolled back (configurations that have lost their previous version: 2)",
		},
		{opsv1.ConfigHealth{Unencrypted: []opsv1.ConfigKey{key}, UnencryptedTotal: 1}, "action: dev/G/a is named cipher-* but has no encryptedDataKey, so it is probably stored in the clear"},
		{opsv1.ConfigHealth{Configs: 7, Bytes: 79, MaxBytes: 100, MaxConfigs: 10, Refused: []opsv1.RefusedRead{{Time: 1}}}, "ok: 7 configurations use 79% of configs.max-total"},
		{opsv1.ConfigHealth{Configs: 1, Bytes: 5, MaxBytes: 100, MaxConfigs: 10}, "ok: 1 configuration uses 5% of configs.max-total"},
		{
			opsv1.ConfigHealth{Looping: []opsv1.ConfigListener{{ConfigKey: key, Address: "10.0.0.1", App: "\x1b[2J"}}},
			`note: the client "10.0.0.1" of the application "\x1b[2J" fetches dev/G/a again and again`,
		},
		{
			opsv1.ConfigHealth{Refused: []opsv1.RefusedRead{{ConfigKey: key, User: "shop", Address: "10.0.0.1", Time: 1e9, Count: 3}}},
			`action: the user "shop" at "10.0.0.1" may not read dev/G/a (attempts: 3)`,
		},
	} {
		var lines []string
		for _, f := range configFindings(&test.health, now) {
			lines = append(lines, f.Result+": "+f.Text)
		}
		if got := strings.Join(lines, "\n"); got != test.want {
			t.Errorf("got %s\nwant %s", got, test.want)
		}
	}
}
