package httpd

import (
	"bytes"

	"github.com/klauspost/compress/gzip"

	"github.com/rollcall-registry/rollcall/internal/gzippart"
)

// compressor is a gzip writer and the memory it writes to.
type compressor struct {
	buf bytes.Buffer
	w   *gzip.Writer
}

// wantsGzip reports whether the answer should be compressed.
func (x *Exchange) wantsGzip() bool {
	least := x.conn.server.cfg.GzipMinBytes
	return least > 0 && x.answer.size() >= least && x.answer.encoding == "" && x.acceptsGzip()
}

// JSONAround answers 200 with the JSON in x.Scratch, into which shared is inserted at an offset. If
// the answer is to be compressed, JSONAround calls compressed for the compressed form of shared,
// which the caller can cache. It must be the handler's last call.
func (x *Exchange) JSONAround(offset int, shared []byte, compressed func() gzippart.Part) {
	before, after := x.Scratch[:offset], x.Scratch[offset:]
	x.JSONParts(200, before, shared, after)
	if !x.wantsGzip() || len(shared) <= len(x.Scratch) { // the rest would stay uncompressed
		return
	}
	part := compressed()
	start := len(x.Scratch)
	x.Scratch = gzippart.AppendBefore(x.Scratch, before)
	end := len(x.Scratch)
	x.Scratch = part.AppendAfter(x.Scratch, before, after)
	x.JSONParts(200, x.Scratch[start:end], part.Blocks(), x.Scratch[end:])
	x.answer.encoding = "gzip"
	x.SetHeader("Vary", "Accept-Encoding")
}

// ShareCompressed lets equal answers share their compressed form. If the answer is to be compressed,
// it calls cache, which returns the result of an earlier call of compress or else calls it. An empty
// result must not be kept. ShareCompressed must be the handler's last call.
func (x *Exchange) ShareCompressed(cache func(compress func() []byte) []byte) {
	if !x.wantsGzip() {
		return
	}
	if small := cache(x.compressed); len(small) > 0 {
		x.SetHeader("Vary", "Accept-Encoding")
		x.answer.setCompressed(small)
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
	x.answer.setCompressed(small)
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

func (a *answer) setCompressed(body []byte) {
	a.set(a.status, a.contentType, body)
	a.encoding = "gzip"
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
