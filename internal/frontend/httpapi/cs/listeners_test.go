package cs

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestListeners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, true)
		var polls sync.WaitGroup
		defer polls.Wait()
		for address, names := range map[string][]string{"10.0.0.1": {"public/g/a", "dev/g/a", "prod/g/a"}, "10.0.0.2": {"dev/g/a"}, "10.0.0.3": {"dev/g/b"}} {
			var known []configs.Known
			for _, name := range names {
				known = append(known, configs.Known{Key: keyOf(name), MD5: r.publish(name, "x").MD5})
			}
			polls.Go(func() { _, _ = r.store.Poll(t.Context(), catalog.Client{Address: address}, known, time.Minute) })
		}
		synctest.Wait()
		all := r.as("all", "r *")
		for _, tt := range []struct {
			user   rig
			target string
			want   []string
		}{
			{all, "/v1/cs/configs/listener?tenant=dev&group=g&dataId=a", []string{"10.0.0.1", "10.0.0.2"}},
			{all, "/v1/cs/configs/listener?tenant=dev&group=g&dataId=b&aggregation=false", []string{"10.0.0.3"}},
			{all, "/v1/cs/listener?ip=10.0.0.1", []string{"a+g"}},
			{all, "/v1/cs/listener?ip=10.0.0.1&tenant=dev", []string{"a+g", "a+g+dev"}},
			{all, "/v3/admin/cs/listener?ip=10.0.0.1&all=true", []string{"a+g+dev", "a+g+prod", "a+g+public"}},
			{r.as("dev", "r dev:*:*"), "/v1/cs/listener?ip=10.0.0.1&all=true", []string{"a+g+dev"}},
		} {
			var answer struct {
				Old  map[string]string `json:"lisentersGroupkeyStatus"`
				Data struct{ ListenersStatus map[string]string }
			}
			if err := json.Unmarshal([]byte(tt.user.ask(200, "GET "+tt.target, "")), &answer); err != nil {
				t.Fatal(err)
			}
			sums := answer.Old
			if sums == nil {
				sums = answer.Data.ListenersStatus
			}
			if got := slices.Sorted(maps.Keys(sums)); !slices.Equal(got, tt.want) || sums[got[0]] != catalog.Sum("x").String() {
				t.Errorf("%s: got %v, want %q", tt.target, sums, tt.want)
			}
		}
	})
}
