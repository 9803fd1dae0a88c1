package configs_test

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
)

// FuzzListenQuery sends any question about listeners to a member, and gives it any report.
func FuzzListenQuery(f *testing.F) {
	memberstest.Seed(f,
		configs.ListenQuery{Key: key("a"), Limit: -1, Namesakes: true},
		configs.ListenQuery{Address: "10.0.0.1", Looping: true, Refusals: true, Of: &configs.Clients{}},
		configs.Report{ListenStatuses: make([]configs.ListenStatus, 3), Apps: map[string]configs.Count{"": {Total: -1}}, Refusals: []configs.RefusedRead{{}}},
	)
	f.Fuzz(func(t *testing.T, message []byte) {
		var all memberstest.Cluster
		store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{Members: all.Add("a", "a:8848")})
		configstest.Publish(t, store, key("a"), "1")
		all.Add("b", "b:8848").Tell(t, "config-listeners", message)
		if r := store.Report(t.Context(), configs.ListenQuery{Key: key("a"), Limit: 2}); len(r.ListenStatuses) > 2 {
			t.Errorf("the report has %d listens, want at most 2", len(r.ListenStatuses))
		}
	})
}
