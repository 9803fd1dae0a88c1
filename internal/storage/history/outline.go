package history

import (
	"io"
	"iter"
	"slices"
	"sync"
)

// outlineBytes is the size of the blocks of an outline, whose summaries need a sixtieth of that.
const outlineBytes = 64 << 10

// An outline summarizes the blocks of a segment that is not compressed yet, so that queries can skip them like frames.
// It is only in memory. Queries build it, because the writer would also pay for what nobody asks about.
type outline struct {
	mu     sync.Mutex
	blocks []outlined // from the start of the file, without gaps; elements never change
}

type outlined struct {
	frame
	terms *index
}

// extend summarizes the new blocks in the first size bytes of a file, and returns all blocks that it has. It leaves out the last
// block, which may still grow.
func (o *outline) extend(file io.ReaderAt, size int64) ([]outlined, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var offset int64
	if n := len(o.blocks); n > 0 {
		offset = o.blocks[n-1].offset + o.blocks[n-1].size
	}
	if size-offset <= outlineBytes {
		return o.blocks, nil
	}
	for lines, err := range blocks(io.NewSectionReader(file, offset, size-offset), size-offset, outlineBytes, false) {
		if err != nil || offset+int64(len(lines)) == size {
			return o.blocks, err
		}
		f, terms, damaged := summarize(lines)
		f.offset, f.size = offset, int64(len(lines))
		if damaged > 0 {
			f.times = span{} // so that each scan reads the block, and counts its damage
		}
		o.blocks = append(o.blocks, outlined{f, &terms})
		offset += f.size
	}
	return o.blocks, nil
}

// wantedBlocks is [scan.wantedFrames] for a segment that is not compressed.
func (s *scan) wantedBlocks(file io.ReaderAt, p *part, seen *lineStats, end *scanned) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		known, err := p.outline.extend(file, p.size)
		if err != nil {
			yield(nil, err)
			return
		}
		frames := make([]frame, 0, len(known)+1)
		var offset int64
		for _, b := range known {
			if b.offset+b.size > p.size { // a later query has added it
				break
			}
			b.isWanted = s.wants(b.terms)
			frames = append(frames, b.frame)
			offset += b.size
		}
		frames = append(frames, frame{offset: offset, size: p.size - offset})
		var lines []byte
		for f := range s.unskipped(frames, p, seen, end) {
			lines = slices.Grow(lines[:0], int(f.size))[:f.size]
			_, err := file.ReadAt(lines, f.offset)
			if !yield(lines, err) {
				return
			}
		}
	}
}
