package httpd

import (
	"bytes"
	"strings"

	"github.com/klauspost/compress/gzip"
)

// compressor is a gzip writer and the memory it writes to.
type compressor struct {
	buf bytes.Buffer
	w   *gzip.Writer
}

// wantsGzip reports whether the answer should be compressed.
func (x *Exchange) wantsGzip() bool {
	least := x.conn.server.cfg.GzipMinBytes
	return least > 0 && x.answer.size() >= least && !x.ignoresEncodings() && x.acceptsGzip()
}

// ignoresEncodings reports whether the request is for a path of Nacos. Nacos ignores Accept-Encoding and
// Content-Encoding, so several of its SDKs name gzip there although they neither read nor write it.
func (x *Exchange) ignoresEncodings() bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(x.inner, "/"), "/")
	switch first {
	case "v1", "v2", "v3", "actuator", "prometheus", "serverlist":
		return true
	default:
		return false
	}
}

// compress replaces a large body by its gzip form if the client accepts gzip and the
// result is smaller.
func (x *Exchange) compress() {
	if !x.wantsGzip() {
		return
	}
	x.SetHeader("Vary", "Accept-Encoding")
	small := x.compressed()
	if small == nil || len(small) >= x.answer.size() {
		return
	}
	if memory := x.conn.answerMemory; memory != nil {
		memory.CountAnyway(small)
	}
	x.answer.set(x.answer.status, x.answer.contentType, small)
	x.answer.encoding = "gzip"
}

// compressed returns the gzip form of the body, or nil if the server lacks the memory for it.
func (x *Exchange) compressed() (small []byte) {
	s := x.conn.server
	work := 2*int64(x.answer.size()) + compressorBytes // a growing buffer may have twice the capacity that it needs
	s.budget.IfFree(work, func() {
		z := s.compressors.Get().(*compressor)
		defer s.compressors.Put(z)
		parts := x.answer.parts()
		small = z.compress(parts[:])
	})
	return small
}

// compressorBytes is the memory of a gzip writer.
const compressorBytes = 1 << 20

// keepCompressed is the largest buffer that a compressor keeps for the next answer, in
// bytes.
const keepCompressed = 1 << 20

// compress returns the gzip form of the concatenated parts, in memory that belongs to
// the caller, or nil if compression fails.
func (z *compressor) compress(parts [][]byte) []byte {
	z.buf.Reset()
	z.w.Reset(&z.buf)
	for _, p := range parts {
		if _, err := z.w.Write(p); err != nil {
			return nil
		}
	}
	if z.w.Close() != nil {
		return nil
	}
	if z.buf.Cap() <= keepCompressed {
		return bytes.Clone(z.buf.Bytes())
	}
	all := z.buf.Bytes()
	z.buf = bytes.Buffer{}
	return all
}

// acceptsGzip reports whether Accept-Encoding lists gzip without q=0.
func (x *Exchange) acceptsGzip() bool {
	for part := range bytes.SplitSeq(x.head.get("Accept-Encoding"), []byte{','}) {
		coding, params, _ := bytes.Cut(part, []byte{';'})
		if !bytes.EqualFold(bytes.TrimSpace(coding), []byte("gzip")) {
			continue
		}
		q := bytes.TrimLeft(bytes.TrimPrefix(bytes.TrimSpace(params), []byte("q=")), "0.")
		return len(params) == 0 || len(q) > 0
	}
	return false
}
