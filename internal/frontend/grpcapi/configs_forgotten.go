package grpcapi

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// The Go SDK forgets listens if it reconnects while it handles a change. After the answer to any listen, it
// takes all its keys for listened, although the new connection has seen only the changed ones. It repeats
// the others after five minutes. Source: executeConfigListen in nacos-sdk-go 2.3.5.
//
// The member that knew the keys may be gone, so the new one asks the client:
//
//  1. The answer to the first listen also names the other configurations of the namespace. The SDK reads
//     those that it listens to, and ignores the others.
//  2. The application may read as well, and its queries look the same. So each key that is read gets a
//     notice, which the SDK acknowledges only if it listens to the key.
//  3. The server adds an acknowledged key to the listener.

const (
	// maxOffered is the size of the largest namespace whose configurations an answer names.
	maxOffered = 1000
	// offerTime limits the time in which queries may be reactions to that answer.
	offerTime = 10 * time.Second
)

// offerForgotten returns the keys that the answer to a listen names besides the changed ones. While the member
// is behind, the SDK could not read them. The error then makes the SDK listen again within 5 s.
func (x *call) offerForgotten(l *configs.Listener, entries []grpcv2.ConfigListenEntry) ([]grpcv2.ConfigKey, error) {
	c := x.client
	store := c.api.configs
	c.configs.offeredUntil.Store(0) // the SDK has handled the last answer
	if c.configs.offered.Load() || len(entries) == 0 {
		return nil, nil
	}
	var offer []grpcv2.ConfigKey
	if slices.ContainsFunc(entries, func(e grpcv2.ConfigListenEntry) bool { return store.IsRecent(configKey(&e.ConfigKey)) }) {
		if store.IsBehind() {
			return nil, store.ErrOutdated()
		}
		for _, key := range x.otherKeys(l, configKey(&entries[0].ConfigKey).Namespace) {
			offer = append(offer, wireKey(key))
		}
	}
	c.configs.offered.Store(true)
	if len(offer) > 0 {
		c.configs.offeredUntil.Store(int64(c.api.core.Now().Lease + offerTime))
	}
	return offer, nil
}

// otherKeys returns the keys of a namespace that the caller may read, and that l does not have.
func (x *call) otherKeys(l *configs.Listener, namespace string) (others []catalog.Key) {
	rights := x.caller.Rights()
	for _, key := range x.client.api.configs.KeysOfSmallNamespace(namespace, maxOffered) {
		if !l.Has(key) && rights.Allow(auth.Read, configResource(key)) {
			others = append(others, key)
		}
	}
	return others
}

// recoverListen adds a key to l if the client has read version v because of an offer.
func (c *client) recoverListen(l *configs.Listener, key catalog.Key, v *catalog.Version) {
	until := time.Duration(c.configs.offeredUntil.Load())
	if until == 0 || c.api.core.Now().Lease > until || l.Has(key) {
		return
	}
	key = cloneKey(key)
	c.askToListen(key, func(how outcome) {
		if how == accepted {
			l.Adopt(key, v)
		}
	})
}
