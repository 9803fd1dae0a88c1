package main

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"sync"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
)

// An unzipper decompresses the messages of all processes. Real clients do that on machines of their
// own; here it would take more processor time than the server needs, and delay all pushes. So
// compressed blocks that many messages share are decompressed only once. It is safe for
// concurrent use.
type unzipper struct {
	mu sync.Mutex
	// recent and older map compressed blocks to their text. When recent is full, it replaces older.
	recent, older map[string][]byte
	recentBytes   int

	gzipReaders, flateReaders, buffers sync.Pool
}

// maxRecentBytes limits the texts in unzipper.recent.
const maxRecentBytes = 48 << 20

// unzip writes the text of a gzip stream to plain, which must be empty. It checks the length and
// the checksum of every stream.
func (u *unzipper) unzip(plain *bytes.Buffer, stream []byte) error {
	if beginning, blocks, trailer, ok := splitGzip(stream); ok {
		plain.Write(beginning)
		plain.Write(u.text(blocks))
		if binary.LittleEndian.Uint32(trailer) == crc32.ChecksumIEEE(plain.Bytes()) &&
			binary.LittleEndian.Uint32(trailer[4:]) == uint32(plain.Len()) {
			return nil
		}
		plain.Reset()
	}
	z, ok := u.gzipReaders.Get().(*gzip.Reader)
	if !ok {
		z = new(gzip.Reader)
	}
	defer u.gzipReaders.Put(z)
	if err := z.Reset(bytes.NewReader(stream)); err != nil {
		return err
	}
	_, err := z.WriteTo(plain)
	return err
}

// splitGzip splits a gzip stream that begins with an uncompressed block into the text of that
// block, the further blocks, and the trailer. ok is false for other streams.
func splitGzip(stream []byte) (beginning, blocks, trailer []byte, ok bool) {
	const (
		magic                                = "\x1f\x8b\x08\x00" // without optional fields
		headerLen, storedHeadLen, trailerLen = 10, 5, 8
		textAt                               = headerLen + storedHeadLen
	)
	if len(stream) < textAt+trailerLen || !bytes.HasPrefix(stream, []byte(magic)) || stream[headerLen] != 0 {
		return nil, nil, nil, false
	}
	length := binary.LittleEndian.Uint16(stream[headerLen+1:])
	inverse := binary.LittleEndian.Uint16(stream[headerLen+3:])
	blocksAt := textAt + int(length)
	trailerAt := len(stream) - trailerLen
	if length != ^inverse || blocksAt > trailerAt {
		return nil, nil, nil, false
	}
	return stream[textAt:blocksAt], stream[blocksAt:trailerAt], stream[trailerAt:], true
}

// text returns the text of deflate blocks, or nil if they cannot be decompressed on their own.
func (u *unzipper) text(blocks []byte) []byte {
	u.mu.Lock()
	text := u.recent[string(blocks)]
	if text == nil {
		text = u.older[string(blocks)]
	}
	u.mu.Unlock()
	if text != nil {
		return text
	}

	text = u.inflate(blocks)
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.recent == nil || u.recentBytes > maxRecentBytes {
		u.older = u.recent
		u.recent = map[string][]byte{}
		u.recentBytes = 0
	}
	u.recent[string(blocks)] = text
	u.recentBytes += len(blocks) + len(text)
	return text
}

// inflate is like text, without the cache.
func (u *unzipper) inflate(blocks []byte) []byte {
	reader, ok := u.flateReaders.Get().(io.Reader)
	if !ok {
		reader = flate.NewReader(nil)
	}
	defer u.flateReaders.Put(reader)
	text, ok := u.buffers.Get().(*bytes.Buffer)
	if !ok {
		text = new(bytes.Buffer)
	}
	defer func() {
		text.Reset()
		u.buffers.Put(text)
	}()
	source := bytes.NewReader(blocks)
	if err := reader.(flate.Resetter).Reset(source, nil); err != nil {
		return nil
	}
	if _, err := io.Copy(text, reader); err != nil || source.Len() > 0 {
		return nil
	}
	return bytes.Clone(text.Bytes())
}
