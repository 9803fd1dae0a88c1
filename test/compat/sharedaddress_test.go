//go:build unix

package compat

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// sharedAddress changes the entries of one address, and expects a call of the listener each time, also if the last
// entry stays as it is. Each word is a cluster and metadata, a letter each.
func sharedAddress(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("shared-address")
	stable := withoutHeartbeats(9001)
	s.register(p, stable)
	sub := b.subscribe(t, s, p, stable.addr())
	provider := b.client(t, s, p.namespace)
	for _, words := range []string{"A1", "A1 A2", "A2", "A2 B2", "B2", "A1 B2", "A3 B2", "B2"} {
		var batch []Instance
		for word := range strings.FieldsSeq(words) {
			entry := b.driver.fullInstance(p, 8080)
			entry.Cluster = word[:1]
			entry.Metadata = map[string]string{"v": word[1:]}
			batch = append(batch, entry)
		}
		start := time.Now()
		provider.batch(p, batch...)
		sub.awaitChange(p.service, start, requestWait, "the entries "+words, func(hosts []Instance) bool {
			var got []string
			for _, h := range hosts {
				if h.addr() != stable.addr() {
					got = append(got, h.Cluster+h.Metadata["v"])
				}
			}
			slices.Sort(got)
			return strings.Join(got, " ") == words
		})
	}
}
