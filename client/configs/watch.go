package configs

import (
	"context"
	"fmt"
	"strings"
	"sync"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/internal/configwire"
)

// Watch follows a configuration until it or its client is closed. It always ends up with the
// latest version, also after a lost connection, but may skip versions that follow each other
// quickly.
type Watch[T any] struct {
	client  *Client
	key     configwire.Key
	convert func(Config) (T, error)
	changes chan T // capacity 1: a newer value replaces one that was not received

	mu    sync.Mutex
	value T
	err   error
}

// Watch returns a watch with the current version of a configuration, which need not exist. ctx
// limits only the first reading.
func (c *Client) Watch(ctx context.Context, key Key) (*Watch[Config], error) {
	return watch(ctx, c, key, func(config Config) (Config, error) { return config, nil })
}

// WatchAs is like [Client.Watch], but decodes each version into a new T with unmarshal, such as
// json.Unmarshal or yaml.Unmarshal. If *T has a method Validate() error, that checks the value.
//
// WatchAs fails if the configuration is missing or invalid at the start. If that happens later,
// the watch keeps the last good value, logs a warning, and [Watch.Err] says why.
func WatchAs[T any](ctx context.Context, c *Client, key Key, unmarshal func([]byte, any) error) (*Watch[T], error) {
	return watch(ctx, c, key, func(config Config) (value T, err error) {
		if !config.Exists() {
			return value, rollcall.ErrNotFound
		}
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("decoding version %s: panic: %v", config.MD5, p)
			}
		}()
		err = unmarshal([]byte(strings.TrimPrefix(config.Content, "\ufeff")), &value)
		if v, ok := any(&value).(interface{ Validate() error }); ok && err == nil {
			err = v.Validate()
		}
		if err != nil {
			err = fmt.Errorf("version %s is invalid: %w", config.MD5, err)
		}
		return value, err
	})
}

func watch[T any](ctx context.Context, c *Client, key Key, convert func(Config) (T, error)) (*Watch[T], error) {
	w := &Watch[T]{client: c, convert: convert, changes: make(chan T, 1)}
	err := c.do(ctx, "watch", key, func(ctx context.Context, k configwire.Key) error {
		config, err := c.readOrLoad(ctx, k)
		if err != nil {
			return err
		}
		if w.value, err = convert(config); err != nil {
			return err
		}
		w.key = k
		c.add(k, w, config)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return w, nil
}

// Value returns the latest good value. Callers share it and must not change it.
func (w *Watch[T]) Value() T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.value
}

// Changes returns a channel with each new value after the first. A slow receiver gets only the
// latest. The channel is closed when the watch is.
func (w *Watch[T]) Changes() <-chan T { return w.changes }

// Err returns why the latest version that the watch has received is not its value, or nil.
func (w *Watch[T]) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Close ends the watch. It keeps its value.
func (w *Watch[T]) Close() { w.client.remove(w.key, w) }

func (w *Watch[T]) update(config Config) {
	value, err := w.convert(config)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = err
	if err != nil {
		// The error is left out, because it may quote the content.
		w.client.setup.Logger.Warn("a configuration is missing or invalid, so its last good value stays; see Watch.Err", "data_id", w.key.DataID, "md5", config.MD5)
		return
	}
	w.value = value
	select {
	case <-w.changes:
	default:
	}
	w.changes <- value
}

func (w *Watch[T]) closeChanges() { close(w.changes) }
