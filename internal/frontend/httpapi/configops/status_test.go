package configops

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

func TestListenersAndHealth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigInMemory(t)
		var polls sync.WaitGroup
		defer polls.Wait()
		keys := map[string]catalog.Key{
			"10.0.0.1": {Namespace: "dev", Group: "g", DataID: "a"},
			"10.0.0.2": {Namespace: "dev", Group: "g", DataID: "cipher-b"},
			"10.0.0.3": {Namespace: "prod", Group: "g", DataID: "a"},
		}
		for address, key := range keys {
			known := []configs.Known{{Key: key, MD5: configstest.Publish(t, r.store, key, "x").MD5}}
			polls.Go(func() {
				_, _ = r.store.Poll(t.Context(), catalog.Client{Address: address, App: "shop", Program: "sdk"}, known, time.Minute)
			})
		}
		synctest.Wait()
		status := call[opsv1.ConfigStatus](r, 200, "GET /config/status?namespace=dev&group=g&dataId=a", "")
		equal(t, "listeners", status.Listeners, []opsv1.ConfigListener{{
			ConfigKey: opsv1.ConfigKey(keys["10.0.0.1"]), Address: "10.0.0.1", App: "shop", Agent: "sdk", Protocol: "http",
			MD5: catalog.Sum("x").String(), Version: 1, Wanted: 1, Current: true, Since: time.Now().UnixMilli(),
		}})
		equal(t, "the configuration", status.Config.Version, 1)
		for query, want := range map[string]int{"dev": 2, "*": 3, "dev&address=10.0.0.2": 1, "dev&looping=true": 0, "dev&limit=1": 1} {
			equal(t, "listeners in "+query, len(call[opsv1.ConfigStatus](r, 200, "GET /configs/listeners?namespace="+query, "").Listeners), want)
		}

		r.store.NoteRefusal(keys["10.0.0.3"], &catalog.Client{User: "bob", Address: "10.0.0.4"})
		health := call[opsv1.ConfigHealth](r, 200, "GET /configs/health", "")
		equal(t, "counts", []int{health.Configs, health.MaxConfigs, health.LoopingTotal}, []int{3, r.store.Config().MaxCount, 0})
		equal(t, "unencrypted", health.Unencrypted, []opsv1.ConfigKey{opsv1.ConfigKey(keys["10.0.0.2"])})
		equal(t, "refused", health.Refused, []opsv1.RefusedRead{
			{ConfigKey: opsv1.ConfigKey(keys["10.0.0.3"]), User: "bob", Address: "10.0.0.4", Time: time.Now().UnixMilli(), Count: 1},
		})
	})
}
