// Package location reads and writes files in a folder or an S3-compatible bucket. It does not know
// what the files contain. A [Store] is safe for concurrent use, and its errors contain no
// credentials.
package location

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"
)

// Store is a folder, or a prefix in a bucket. Names have no slash. The methods with a context do I/O;
// in a folder, a disk that hangs can block them beyond the end of the context.
type Store interface {
	Reader
	Writer
	// Close releases idle connections.
	Close()
}

// Reader is the part of a [Store] that changes nothing.
type Reader interface {
	// List returns the files whose names begin with prefix, in any order. For a folder that does not exist
	// but that Put would create, the error wraps [ErrNoFolder].
	List(ctx context.Context, prefix string) ([]File, error)
	// Get opens a file. The caller must close it.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// String returns the location for messages, without its options.
	String() string
}

// Writer is the part of a [Store] that adds and deletes files.
type Writer interface {
	// Put stores the output of write. The file appears complete or not at all.
	Put(ctx context.Context, name string, write func(io.Writer) error) error
	// Remove deletes a file. It succeeds if the file does not exist.
	Remove(ctx context.Context, name string) error
	// RemoveUnfinished deletes the data that interrupted calls of Put have left, for the names that match.
	RemoveUnfinished(ctx context.Context, match func(name string) bool) error
}

// ErrNoFolder is wrapped by the error for a missing folder whose parent exists.
var ErrNoFolder = errors.New("does not exist")

// File is an entry of a list.
type File struct {
	Name     string
	Size     int64 // bytes
	Modified time.Time
}

// IsURL reports whether text is meant as the URL of a bucket instead of a path.
func IsURL(text string) bool {
	return strings.Contains(text, "://") || strings.HasPrefix(strings.ToLower(text), "s3:")
}

// Open returns the store for a path or an s3:// URL. It does no I/O. getenv provides the environment
// variables of AWS. The error does not repeat text, which may contain a secret by mistake.
func Open(text string, getenv func(string) string) (Store, error) {
	if text == "" {
		return nil, errors.New("no folder or bucket is given")
	}
	if !IsURL(text) {
		return folder(text), nil
	}
	address, err := parseAddress(text, getenv)
	if err != nil {
		return nil, err
	}
	return newBucket(address, getenv)
}

// Check returns an error if text is meant as a URL and is not valid.
func Check(text string) error {
	if !IsURL(text) {
		return nil
	}
	_, err := parseAddress(text, func(string) string { return "" })
	return err
}

// Unusable returns a store for the path or URL text whose operations all fail with err.
func Unusable(text string, err error) Store {
	name, _, _ := strings.Cut(text, "?")
	return unusable{name, err}
}

type unusable struct {
	name string
	err  error
}

func (u unusable) List(context.Context, string) ([]File, error)              { return nil, u.err }
func (u unusable) Put(context.Context, string, func(io.Writer) error) error  { return u.err }
func (u unusable) Get(context.Context, string) (io.ReadCloser, error)        { return nil, u.err }
func (u unusable) Remove(context.Context, string) error                      { return u.err }
func (u unusable) RemoveUnfinished(context.Context, func(string) bool) error { return u.err }
func (u unusable) Close()                                                    {}
func (u unusable) String() string                                            { return u.name }
