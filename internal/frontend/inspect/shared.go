package inspect

import (
	"context"
	"weak"
)

// A reading lets questions share what one of them has read from the whole registry. One question uses it at a time,
// so that many readers cannot take all processors.
type reading[T any] struct {
	turn    chan struct{} // holds a token while the fields below are in use
	result  weak.Pointer[T]
	changes uint64 // of the registry, before result was read
}

func newReading[T any]() *reading[T] { return &reading[T]{turn: make(chan struct{}, 1)} }

// get returns a result that has all changes from before the call. It calls read unless the latest result has
// them, and the garbage collector has not freed that. Callers must not change the result.
func (r *reading[T]) get(ctx context.Context, changes func() uint64, read func() (*T, error)) (*T, error) {
	needed := changes()
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if result := r.result.Value(); result != nil && r.changes >= needed {
		return result, nil
	}
	r.changes = changes()
	result, err := read()
	r.result = weak.Make(result)
	return result, err
}
