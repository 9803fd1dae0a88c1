package grpcapi

import (
	"testing"
	"time"
)

func TestConfigClientThatReconnectsHasNotStarted(t *testing.T) {
	const key = "n/g/d"
	for name, tt := range map[string]struct {
		connect    func(*configClient)
		hasResumed bool
	}{
		"it listens with the content": {func(c *configClient) { c.listen(key + "=new") }, true},
		"it fetches another change":   {func(c *configClient) { c.listen(key+"=new", "n/g/e=old"); c.fetch("n/g/e") }, true},
		"its application reads later": {func(c *configClient) { c.listen(key + "=new"); time.Sleep(time.Second); c.get(key) }, true},
		"it reads first":              {func(c *configClient) { c.get(key); c.listen(key + "=new") }, false},
		"it listens with its cache":   {func(c *configClient) { c.listen(key + "=new"); c.get(key) }, false},
		"its cache is outdated":       {func(c *configClient) { c.listen(key + "=old"); c.fetch(key); c.listen(key + "=new") }, false},
		"it listens to an absent key": {func(c *configClient) { c.listen("n/g/absent") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				r.java().publish(key, "new", "")
				tt.connect(r.java())
				time.Sleep(time.Second)
				resumed := r.configs.TakeResumed()
				if got := len(resumed) == 1 && resumed[0].Address == "10.1.1.1"; got != tt.hasResumed {
					t.Errorf("got %+v, want a client that has resumed: %t", resumed, tt.hasResumed)
				}
				for _, state := range r.configs.TakeListens() {
					if state.Resumed != tt.hasResumed {
						t.Errorf("got the listen %+v, want resumed: %t", state, tt.hasResumed)
					}
				}
			})
		})
	}
}
