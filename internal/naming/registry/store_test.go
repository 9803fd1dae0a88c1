package registry

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestValidateConfig(t *testing.T) {
	least := Config{EmptyServiceMemory: time.Second, Brake: Brake{MinInstances: 1, MinShare: 1}}
	for _, c := range []Config{least, DefaultConfig()} {
		if err := c.Validate(); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
	for _, tt := range []struct {
		setting string
		change  func(*Config)
	}{
		{"expiry.override-memory", func(c *Config) { c.OverrideMemory-- }},
		{"expiry.empty-service-memory", func(c *Config) { c.EmptyServiceMemory-- }},
		{"expiry.brake-min-instances", func(c *Config) { c.Brake.MinInstances-- }},
		{"expiry.brake-min-share", func(c *Config) { c.Brake.MinShare = 0 }},
		{"expiry.brake-min-share", func(c *Config) { c.Brake.MinShare = 1.01 }},
		{"expiry.brake-min-share", func(c *Config) { c.Brake.MinShare = math.NaN() }},
	} {
		c := least
		tt.change(&c)
		if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), tt.setting) {
			t.Errorf("%+v: got %v, want an error about %s", c, err, tt.setting)
		}
	}
}

func TestCountsAndUsedServices(t *testing.T) {
	w := newWorld(t)
	w.register(httpOwner, port(1))
	w.register(httpOwner, port(2), unhealthy)
	w.registerIn(named("stock"), durableOwner, port(1))
	w.registerIn(named("emptied"), httpOwner, port(1))
	w.must(&Deregister{Meta: w.meta(), Service: named("emptied"), Instance: port(1)})
	if got, want := w.Counts(), (Counts{Services: 3, Ephemeral: 2, Persistent: 1, Healthy: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, tt := range []struct {
		offset, limit int
		want          []ServiceKey
	}{{0, -1, []ServiceKey{orders(), named("stock")}}, {0, 1, []ServiceKey{orders()}}, {1, math.MaxInt, []ServiceKey{named("stock")}}, {0, 0, nil}} {
		if got, total := w.UsedServices(DefaultNamespace, tt.offset, tt.limit); !slices.Equal(got, tt.want) || total != 2 {
			t.Errorf("%d from %d: got %v of %d", tt.limit, tt.offset, got, total)
		}
	}
	if got, total := w.UsedServices("other", 0, -1); len(got) != 0 || total != 0 {
		t.Errorf("another namespace has %v", got)
	}
}

func TestIsAvailable(t *testing.T) {
	w := newWorld(t)
	for n, change := range []func(*Instance){weight(0.01), weight(0), unhealthy, disabled} {
		w.register(httpOwner, port(int32(n)), change)
		if i := w.find(port(int32(n))); i.IsAvailable() != (n == 0) {
			t.Errorf("%+v: got %v", i, i.IsAvailable())
		}
	}
}

func TestCopyOfAnotherSite(t *testing.T) {
	w := newWorld(t)
	w.register(httpOwner, port(1), metadata(SiteKey, "north"))
	w.register(httpOwner, port(2), metadata("note", SiteKey))
	for k, site := range map[InstanceKey]string{port(1): "north", port(2): ""} {
		if i := w.find(k); i.Site() != site || i.IsCopy() != (site != "") {
			t.Errorf("%+v: the site is %q, and it is a copy: %v", i, i.Site(), i.IsCopy())
		}
	}
}
