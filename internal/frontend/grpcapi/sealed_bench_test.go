package grpcapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

// BenchmarkSealed compares reads and listens of a configuration with 100 versions and 10,000 listeners, with and without a sealed value.
func BenchmarkSealed(b *testing.B) {
	key := parseKey("n/g/d")
	rest := strings.Repeat("a=1\n", 256)
	for _, kind := range []string{"plain", "sealed"} {
		c := newCounted(b)
		store, everybody := c.api.configs, auth.Unrestricted("")
		password := "hunter2"
		if kind == "sealed" {
			var err error
			if password, err = store.SealValue(b.Context(), key, password, everybody); err != nil {
				b.Fatal(err)
			}
		}
		for n := range 100 {
			configstest.Publish(b, store, key, fmt.Sprintf("%sn=%d\np=%s", rest, n, password))
		}
		known := configs.Known{Key: key, MD5: catalog.Sum(rest + "n=99\np=hunter2")}
		for range 10_000 {
			l := store.NewListener(catalog.Client{Opener: everybody}, 0, func() {})
			if changed, err := l.Listen(b.Context(), []configs.Known{known}); err != nil || len(changed) > 0 {
				b.Fatal(changed, err)
			}
		}
		query := encoded(grpcv2.ConfigQuery, "{"+keyMembers("n/g/d")+"}")
		listen := encoded(grpcv2.ConfigListen, fmt.Sprintf(`{"listen":true,"configListenContexts":[{%s,"md5":%q}]}`, keyMembers("n/g/d"), known.MD5))
		for _, operation := range []struct {
			name string
			run  func()
		}{
			{"read", func() { c.call(query) }},
			{"listen", func() { c.call(listen) }},
			{"status", func() { store.ListenStatuses(configs.ListenQuery{Key: key, Limit: 100}) }},
		} {
			b.Run(operation.name+"/"+kind, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					operation.run()
				}
			})
		}
	}
}
