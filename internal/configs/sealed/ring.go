package sealed

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const secretSize = 32

// Key seals and opens values.
type Key struct {
	// Created is in milliseconds since the Unix epoch. The newest key of a ring seals.
	Created int64  `json:"created"`
	Secret  []byte `json:"secret"`
}

// NewKey returns a random key.
func NewKey(created int64) Key {
	k := Key{Created: created, Secret: make([]byte, secretSize)}
	_, _ = rand.Read(k.Secret) // it never fails
	return k
}

// PreviewKey returns the key of stand-ins, which take the place of sealed values in dry runs. It is no secret, so no server stores it.
func PreviewKey() Key { return Key{Secret: make([]byte, secretSize)} }

type keyID [idSize]byte

func (k Key) id() keyID {
	sum := sha256.Sum256(k.Secret)
	return keyID(sum[:idSize])
}

// ID returns the name by which values refer to the key. It is no secret.
func (k Key) ID() string {
	id := k.id()
	return hex.EncodeToString(id[:])
}

// Ring is an immutable set of keys. The nil Ring has none.
type Ring struct {
	keys    []Key // oldest first
	ciphers map[keyID]cipher.AEAD
}

// With returns a ring that also has keys, or r itself if it has them all. The order in which keys are added makes no difference.
func (r *Ring) With(keys ...Key) (*Ring, error) {
	next := &Ring{ciphers: map[keyID]cipher.AEAD{}}
	for _, k := range slices.Concat(r.Keys(), keys) {
		if len(k.Secret) != secretSize {
			return nil, fmt.Errorf("a sealing key has %d bytes instead of %d", len(k.Secret), secretSize)
		}
		if next.ciphers[k.id()] != nil {
			continue
		}
		block, err := aes.NewCipher(k.Secret)
		if err != nil {
			return nil, err
		}
		if next.ciphers[k.id()], err = cipher.NewGCMWithRandomNonce(block); err != nil {
			return nil, err
		}
		next.keys = append(next.keys, k)
	}
	if len(next.keys) == len(r.Keys()) {
		return r, nil
	}
	slices.SortFunc(next.keys, func(a, b Key) int {
		return cmp.Or(cmp.Compare(a.Created, b.Created), bytes.Compare(a.Secret, b.Secret))
	})
	return next, nil
}

// Keys returns the keys, oldest first. The caller must not modify them.
func (r *Ring) Keys() []Key {
	if r == nil {
		return nil
	}
	return r.keys
}

// Seal returns a sealed value with a text. Each call gives another result. r must not be nil.
func (r *Ring) Seal(name Name, text string) string {
	id := r.keys[len(r.keys)-1].id()
	head := append(binary.AppendUvarint(slices.Clone(id[:]), uint64(len(name.String()))), name.String()...)
	padded := text + padStart + strings.Repeat("\x00", padUnit-1-len(text)%padUnit)
	data := r.ciphers[id].Seal(slices.Clone(head), nil, []byte(padded), head)
	return Prefix + base64.RawURLEncoding.EncodeToString(data) + ")"
}

// The reasons why a value cannot be opened.
var (
	ErrDamaged    = errors.New("it is damaged")
	ErrUnknownKey = errors.New("its key is unknown")
)

// Error is the error for a value that cannot be opened. It wraps [ErrDamaged] or [ErrUnknownKey].
type Error struct {
	Line int
	Err  error
}

// Error names the line.
func (e *Error) Error() string {
	return fmt.Sprintf("the sealed value in line %d cannot be opened: %v", e.Line, e.Err)
}

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// Text returns the bytes that a value holds. Its error is [ErrDamaged] or [ErrUnknownKey].
func (r *Ring) Text(v Value) (string, error) {
	if r == nil || r.ciphers[keyID(v.head)] == nil {
		return "", ErrUnknownKey
	}
	padded, err := r.ciphers[keyID(v.head)].Open(nil, nil, v.box, v.head)
	text, isPadded := bytes.CutSuffix(bytes.TrimRight(padded, "\x00"), []byte(padStart))
	if err != nil || !isPadded {
		return "", ErrDamaged
	}
	return string(text), nil
}

// Open returns a content with the text of each of its [Values], and the names for which they were sealed, each once.
// The error is an [*Error].
func (r *Ring) Open(content string) (opened string, names []Name, err error) {
	var spans []Span
	var texts []string
	seen := map[Name]bool{}
	for v := range Values(content) {
		text, err := r.Text(v)
		if err != nil {
			return "", nil, &Error{Line(content, v.Start), err}
		}
		spans = append(spans, v.Span)
		texts = append(texts, text)
		if !seen[v.For] {
			seen[v.For] = true
			names = append(names, v.For)
		}
	}
	if len(spans) == 0 {
		return content, nil, nil
	}
	return Replace(content, spans, func(i int) string { return texts[i] }), names, nil
}

// Check returns an [*Error] unless each [Prefix] of a content begins a value that r can open.
func (r *Ring) Check(content string) error {
	for v, ok := range scan(content) {
		err := ErrDamaged
		if ok {
			_, err = r.Text(v)
		}
		if err != nil {
			return &Error{Line(content, v.Start), err}
		}
	}
	return nil
}
