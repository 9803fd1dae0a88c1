package configs_test

import (
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

func TestImportPolicies(t *testing.T) {
	for _, tt := range []struct {
		name            string
		policy          configs.ImportPolicy
		stored, skipped []string
		stoppedAt       string
	}{
		{"stop", configs.StopAtExisting, []string{"a"}, []string{"c"}, "b"},
		{"skip", configs.SkipExisting, []string{"a", "c"}, []string{"b"}, ""},
		{"overwrite", configs.OverwriteExisting, []string{"a", "b", "c"}, nil, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{})
			configstest.Publish(t, store, key("b"), "old")
			names := []string{"a", "b", "c"}
			var request configs.Request
			for _, name := range names {
				request.Changes = append(request.Changes, catalog.Change{Key: key(name), Content: "new"})
			}
			result, err := store.Import(t.Context(), request, tt.policy)
			if err != nil {
				t.Fatal(err)
			}
			stored := slices.DeleteFunc(names, func(name string) bool {
				v := store.Peek(key(name)).Live("")
				return v == nil || v.Content != "new"
			})
			if !slices.Equal(stored, tt.stored) || result.Stored != len(tt.stored) {
				t.Errorf("stored %q and counted %d, want %q", stored, result.Stored, tt.stored)
			}
			if !slices.EqualFunc(result.Skipped, tt.skipped, func(k catalog.Key, name string) bool { return k.DataID == name }) {
				t.Errorf("skipped %v, want %q", result.Skipped, tt.skipped)
			}
			stoppedAt := ""
			if result.StoppedAt != nil {
				stoppedAt = result.StoppedAt.DataID
			}
			if stoppedAt != tt.stoppedAt {
				t.Errorf("stopped at %q, want %q", stoppedAt, tt.stoppedAt)
			}
		})
	}
}
