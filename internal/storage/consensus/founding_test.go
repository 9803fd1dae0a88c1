package consensus

import (
	"testing"
	"time"
)

// TestServersOutsideJoinListDoNotFound starts five servers with a list of three, as a
// StatefulSet does. The other two must join, although each of them meets enough servers without a cluster.
func TestServersOutsideJoinListDoNotFound(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		for _, id := range []string{"c", "d", "a", "b", "e"} {
			if id == "e" {
				time.Sleep(5 * time.Second)
			}
			cfg := c.config(id, at("c"), at("d"), at("e"))
			cfg.Cluster.Expect = 3
			c.start(cfg)
		}
		for id, m := range c.members {
			until(t, id+" is ready", m.isReady)
		}
		c.members["e"].propose(t, "x")
		c.agree("x", 1)
	})
}

func TestJoinListMayHaveOnlyTheOthers(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		for id, join := range map[string][]string{"a": {at("b"), at("c")}, "b": {at("a"), at("c")}, "c": {at("a"), at("b")}} {
			cfg := c.config(id, join...)
			cfg.Cluster.Expect = 3
			c.start(cfg)
		}
		for id, m := range c.members {
			until(t, id+" is ready", m.isReady)
		}
	})
}
