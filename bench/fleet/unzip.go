package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/gzip"
)

// An unzipper decompresses the messages of all processes. Real clients do that on machines of their
// own; here it would take more processor time than the server needs, and delay all pushes. So
// compressed blocks that many messages share are decompressed and condensed only once. It is safe for
// concurrent use.
type unzipper struct {
	seed maphash.Seed
	// known has texts at the hash of their blocks. It takes no lock, at which thousands of connections would queue.
	known [1 << 16]atomic.Pointer[sharedText]
	// inflaters has the idle ones. Their number limits the memory of whole lists.
	inflaters chan *inflater
}

// A sharedText is the condensed text of some compressed blocks.
type sharedText struct {
	hash uint64
	read sync.Once
	text []byte
	err  error
}

type inflater struct {
	reader gzip.Reader
	text   bytes.Buffer
}

func newUnzipper() *unzipper {
	u := &unzipper{seed: maphash.MakeSeed(), inflaters: make(chan *inflater, 4*runtime.GOMAXPROCS(0))}
	for range cap(u.inflaters) {
		u.inflaters <- new(inflater)
	}
	return u
}

// unzip writes the text of a gzip stream to plain, with a shared list in its condensed form. Of the streams that
// share their blocks, only the first has its checksum checked.
func (u *unzipper) unzip(plain *bytes.Buffer, stream []byte) error {
	beginning, blocks, ok := splitGzip(stream)
	if !ok {
		return u.inflate(stream, func(text []byte) { plain.Write(text) })
	}
	hash := maphash.Bytes(u.seed, blocks)
	place := &u.known[hash%uint64(len(u.known))]
	shared := place.Load()
	if shared == nil || shared.hash != hash {
		shared = &sharedText{hash: hash}
		place.Store(shared)
	}
	shared.read.Do(func() {
		shared.err = u.inflate(stream, func(text []byte) { shared.text = condense(text[len(beginning):]) })
	})
	plain.Write(beginning)
	plain.Write(shared.text)
	return shared.err
}

// inflate calls use with the text of a gzip stream, which is valid only during the call.
func (u *unzipper) inflate(stream []byte, use func(text []byte)) error {
	z := <-u.inflaters
	defer func() { u.inflaters <- z }()
	z.text.Reset()
	if err := z.reader.Reset(bytes.NewReader(stream)); err != nil {
		return err
	}
	if _, err := z.reader.WriteTo(&z.text); err != nil {
		return err
	}
	use(z.text.Bytes())
	return nil
}

// condense returns a copy of the end of a message. Of a list it keeps only what [subscription.receive] reads, and the
// number of bytes that are left out.
func condense(text []byte) []byte {
	if !bytes.HasPrefix(text, []byte(`"hosts":`)) {
		return bytes.Clone(text)
	}
	var short []byte
	if given := jsonValue(text, "lastRefTime"); len(given) > 0 { // otherwise the time is before the shared text
		short = fmt.Appendf(nil, `"lastRefTime":%s,`, given)
	}
	unhealthy := unhealthyIn(text)
	for _, id := range appendMarked(nil, text) {
		if slices.Contains(unhealthy, id) {
			short = append(short, `"healthy":false,`...)
		}
		short = strconv.AppendInt(append(short, marker), int64(id), 10)
	}
	omitted := len(text) - len(short) - omittedLen
	return fmt.Appendf(short, "-%0*d", omittedLen-1, omitted)
}

// omittedLen is the length of the negative number with which a condensed list ends.
const omittedLen = 10

// fullSize returns the length that the body of a message had before it was condensed.
func fullSize(body []byte) int {
	if len(body) < omittedLen || body[len(body)-1] == '}' {
		return len(body)
	}
	difference, _ := strconv.Atoi(string(body[len(body)-omittedLen:]))
	return len(body) - difference
}

// splitGzip splits a gzip stream that begins with an uncompressed block into the text of that
// block and the further blocks. ok is false for other streams.
func splitGzip(stream []byte) (beginning, blocks []byte, ok bool) {
	const (
		magic                                = "\x1f\x8b\x08\x00" // without optional fields
		headerLen, storedHeadLen, trailerLen = 10, 5, 8
		textAt                               = headerLen + storedHeadLen
	)
	if len(stream) < textAt+trailerLen || !bytes.HasPrefix(stream, []byte(magic)) || stream[headerLen] != 0 {
		return nil, nil, false
	}
	length := binary.LittleEndian.Uint16(stream[headerLen+1:])
	inverse := binary.LittleEndian.Uint16(stream[headerLen+3:])
	blocksAt := textAt + int(length)
	trailerAt := len(stream) - trailerLen
	if length != ^inverse || blocksAt > trailerAt {
		return nil, nil, false
	}
	return stream[textAt:blocksAt], stream[blocksAt:trailerAt], true
}
