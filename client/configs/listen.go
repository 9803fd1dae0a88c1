package configs

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/configwire"
)

// watcher is a [Watch] of any type.
type watcher interface {
	// update gives the watch a new state of its configuration.
	update(Config)
	// closeChanges closes the channel of the watch. No update may follow.
	closeChanges()
}

// entry has the watches of one key.
type entry struct {
	mu      sync.Mutex         // held while a watch is updated
	watches map[watcher]Config // with the version that each has received
}

// knownMD5 returns the checksum that all watches have. If they disagree, or a watch has a version from
// the disk cache, it returns a checksum that matches no content, so that the key is read again.
func (e *entry) knownMD5() (md5 string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	first := true
	for _, config := range e.watches {
		if config.FromDisk || !first && config.MD5 != md5 {
			return "0"
		}
		md5 = config.MD5
		first = false
	}
	return md5
}

// update passes a version to the watches that have another, and reports whether there were any.
func (e *entry) update(config Config) (changed bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for w, before := range e.watches {
		if before.MD5 != config.MD5 || before.FromDisk {
			e.watches[w] = Config{MD5: config.MD5}
			changed = true
			w.update(config)
		}
	}
	return changed
}

func (e *entry) closeWatches() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for w := range e.watches {
		w.closeChanges()
	}
}

// add adds a watch that has received config. The caller is a running request.
func (c *Client) add(k configwire.Key, w watcher, config Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// A new entry keeps a reading that began earlier, and may be older than config, from this watch.
	e := &entry{watches: map[watcher]Config{}}
	if old := c.entries[k]; old != nil {
		old.mu.Lock()
		e.watches = old.watches
		old.watches = nil
		old.mu.Unlock()
	}
	e.watches[w] = Config{MD5: config.MD5, FromDisk: config.FromDisk}
	c.entries[k] = e
	if c.interrupt == nil {
		c.interrupt = func() {}
		c.running.Go(c.listen)
	}
	c.interrupt()
}

func (c *Client) remove(k configwire.Key, w watcher) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[k]
	if e == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, ok := e.watches[w]; !ok {
		return
	}
	delete(e.watches, w)
	w.closeChanges()
	if len(e.watches) == 0 {
		delete(c.entries, k)
		c.interrupt()
	}
}

// listen keeps all watches current until the client is closed.
func (c *Client) listen() {
	for failures := 0; c.closed.Err() == nil; {
		err := c.listenOnce()
		if err == nil || c.closed.Err() != nil {
			failures = 0
			continue
		}
		failures++
		if failures > 1 {
			c.setup.Logger.Warn("watches of configurations may be out of date", "err", c.setup.PublicError(err))
		}
		pause := time.NewTimer(c.setup.Backoff.Delay(failures))
		select {
		case <-pause.C:
		case <-c.closed.Done():
			pause.Stop()
		}
	}
}

var errNoChange = errors.New("the server reported a change, but returned the same content")

// listenOnce waits for changes and passes them on. Each round sends the checksums of all watches,
// so a change is found whenever it happened.
func (c *Client) listenOnce() error {
	ctx, cancel := context.WithCancel(c.closed)
	defer cancel()
	c.mu.Lock()
	c.interrupt = cancel
	entries := maps.Clone(c.entries)
	c.mu.Unlock()
	md5s := make(map[configwire.Key]string, len(entries))
	for k, e := range entries {
		md5s[k] = e.knownMD5()
	}
	changed, err := c.transport.Listen(ctx, md5s)
	if err != nil {
		if ctx.Err() != nil {
			return nil // the watches have changed
		}
		return err
	}
	if len(changed) == 0 {
		for k := range md5s {
			c.cache.touch(k)
		}
		return nil
	}
	err = errNoChange
	for _, k := range slices.DeleteFunc(changed, func(k configwire.Key) bool { return entries[k] == nil }) {
		config, failure := c.read(c.closed, k)
		switch {
		case failure != nil && unreachable(failure):
			return failure
		case failure != nil && err != nil:
			err = failure
		case failure == nil && entries[k].update(config):
			err = nil
		}
	}
	return err
}
