package history

import (
	"bytes"
	"compress/gzip"
	"io"
	"math"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// texts returns the lines of each segment, as a usual gzip reader gets them.
func texts(t testing.TB, dir string) (all [][]byte) {
	t.Helper()
	segments, err := listSegments(dir)
	must(t, err)
	for _, s := range segments {
		text, err := os.ReadFile(s.path)
		must(t, err)
		if s.isCompressed {
			r, err := gzip.NewReader(bytes.NewReader(text))
			must(t, err)
			text, err = io.ReadAll(r)
			must(t, err)
		}
		all = append(all, text)
	}
	return all
}

func (h *testLog) awaitCompression(t testing.TB) {
	t.Helper()
	h.waitFor(t, "compression", func(s Stats) bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return s.Unwritten == 0 && slices.IndexFunc(h.segments, func(s *segment) bool { return !s.isCompressed }) == len(h.segments)-1
	})
}

// compressed is like written, with a compressed segment.
func compressed(t testing.TB, n int) (cfg Config, lines, frames []byte) {
	t.Helper()
	cfg, lines = written(t, n)
	_, err := compressFile(segmentPath(cfg.Dir, 1), compressedPath(cfg.Dir, 1), int64(len(lines)), func(time.Duration) {})
	must(t, err)
	frames, err = os.ReadFile(compressedPath(cfg.Dir, 1))
	must(t, err)
	return cfg, lines, frames
}

// paged returns the sequence numbers of all pages of a query.
func (h *testLog) paged(t testing.TB, f Filter) (seqs []uint64) {
	t.Helper()
	for {
		page, err := h.Query(t.Context(), f)
		must(t, err)
		for _, r := range page.Records {
			seqs = append(seqs, r.Seq)
		}
		switch {
		case !page.Truncated:
			return seqs
		case f.OldestFirst:
			f.After = page.Cursor
		default:
			f.Before = page.Cursor
		}
	}
}

// A large file takes longer than the flush interval, and a kill would lose the records that wait.
func TestRecordsAreWrittenDuringACompression(t *testing.T) {
	cfg, _ := written(t, 1000)
	put(t, cfg.Dir, 1001, header(time.Now()))
	h := newTestLog(t, cfg, 0)
	h.emit(10)
	w := &writer{Log: h.Log, active: h.openSegment()}
	w.compressNext()
	if unwritten := h.Stats().Unwritten; unwritten != 0 || !h.segments[0].isCompressed {
		t.Errorf("%d records wait, and compressed is %t; want 0 and true", unwritten, h.segments[0].isCompressed)
	}
	must(t, w.finish())
}

func TestSegmentExpiresDuringItsCompression(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot delete an open file")
	}
	cfg, _ := written(t, 1000)
	longAgo := time.Now().Add(-2 * cfg.MaxAge)
	put(t, cfg.Dir, 1001, appendRecord(header(longAgo), 1001, registration(0), 0))
	must(t, os.Chtimes(segmentPath(cfg.Dir, 1), longAgo, longAgo))
	h := newTestLog(t, cfg, 1000)
	h.emit(1) // begins a segment, which deletes the expired one
	w := &writer{Log: h.Log, active: h.openSegment()}
	w.compressNext()
	must(t, w.finish())
	files, err := os.ReadDir(cfg.Dir)
	must(t, err)
	if len(files) != len(h.segments) || h.segments[0].first != 1001 {
		t.Errorf("got the files %v for %d segments, want nothing of the first segment", files, len(h.segments))
	}
}

func TestCompressionWaitsAfterARestart(t *testing.T) {
	for name, tc := range map[string]struct {
		total int64
		waits bool
	}{
		"with room":    {total: 64 << 20, waits: true},
		"without room": {total: 3 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg, _ := written(t, 1)
				cfg.TotalBytes = tc.total
				h := newTestLog(t, cfg, 0).run(t)
				isPlain := func() bool {
					time.Sleep(time.Second)
					_, err := os.Stat(segmentPath(cfg.Dir, 1))
					return err == nil
				}
				for i := 0; i < 100 && h.Stats().Segments < 2; i++ {
					h.emit(200)
					time.Sleep(100 * time.Millisecond)
				}
				if got := isPlain(); got != tc.waits {
					t.Errorf("the full segment waits: %t, want %t", got, tc.waits)
				}
				time.Sleep(returnTime)
				if isPlain() {
					t.Errorf("the full segment is not compressed after %v", returnTime)
				}
			})
		})
	}
}

func TestInterruptedCompressionIsRepeated(t *testing.T) {
	cfg, lines, _ := compressed(t, 1000)
	put(t, cfg.Dir, 1, lines)
	put(t, cfg.Dir, 1001, header(time.Now()))
	yesterday := time.Now().Add(-24 * time.Hour).Truncate(time.Second)
	must(t, os.Chtimes(segmentPath(cfg.Dir, 1), yesterday, yesterday))
	archive := segmentPath(cfg.Dir, 1) + ".gz"
	must(t, os.WriteFile(archive, []byte("of an operator"), 0o600))

	h := newTestLog(t, cfg, 0)
	before, _ := h.capture()
	h.run(t).awaitCompression(t)
	if r := h.replayed(t, 0); r.Records != 1001 || r.Missing != 0 || r.Damaged != 0 {
		t.Errorf("replay: %+v", r.Replayed)
	}
	if !bytes.Equal(texts(t, cfg.Dir)[0], lines) {
		t.Error("gzip does not return the original lines")
	}
	info, err := os.Stat(compressedPath(cfg.Dir, 1))
	must(t, err)
	if !info.ModTime().Equal(yesterday) || info.Size() > int64(len(lines)/4) {
		t.Errorf("the file is from %v and has %d of %d bytes, want %v and a quarter", info.ModTime(), info.Size(), len(lines), yesterday)
	}
	must(t, os.Remove(archive))

	var end scanned
	must(t, h.scanPart(t.Context(), wholeScan(&Filter{}), &before[0], &end))
	if end.last != 1000 {
		t.Errorf("a scan that began before the compression ends at %d, want 1000", end.last)
	}
}

func wholeScan(f *Filter) *scan {
	return &scan{before: math.MaxUint64, until: math.MaxInt64, budget: math.MaxInt64, wants: f.indexTest(), visit: func([]byte, head) bool { return true }}
}

func TestNewestSegmentIsCompressed(t *testing.T) {
	cfg, _, _ := compressed(t, 100)
	must(t, newTestLog(t, cfg, 0).run(t).stop())
	if r := newTestLog(t, cfg, 0).replayed(t, 0); r.Records != 103 || r.Missing != 0 || r.Damaged != 0 {
		t.Errorf("replay: %+v", r.Replayed)
	}
}

func TestDamageEndsWithItsFrame(t *testing.T) {
	const records = 500
	cfg, lines, frames := compressed(t, records)
	perFrame := uint64(records*minFrameBytes/len(lines) + 2)
	for at := 0; at < len(frames)-20; at += 997 {
		damaged := bytes.Clone(frames)
		damaged[at] ^= 0x55
		must(t, os.WriteFile(compressedPath(cfg.Dir, 1), damaged, 0o600))
		if r := newTestLog(t, cfg, 0).replayed(t, 0); r.Records < records-perFrame || r.Records <= records && r.Damaged == 0 {
			t.Errorf("byte %d: %+v, want at most %d records lost, and counted", at, r.Replayed, perFrame)
		}
	}
}

func TestFileCutShortIsDamaged(t *testing.T) {
	const records = 200
	cfg, _, whole := compressed(t, records)
	put(t, cfg.Dir, records+1, header(time.Now()))
	frames, _, err := new(frameReader).list(bytes.NewReader(whole), nil)
	must(t, err)
	lengths := []int64{int64(len(whole))}
	for _, f := range frames {
		lengths = append(lengths, f.offset, f.offset+100, f.offset+int64(frameHeadBytes)+10, f.offset+f.size-1)
	}
	last := registration(records - 1)
	for _, length := range lengths {
		must(t, os.WriteFile(compressedPath(cfg.Dir, 1), whole[:length], 0o600))
		h := newTestLog(t, cfg, 0)
		for _, f := range []Filter{{IP: last.Instance.IP}, {Since: time.UnixMilli(last.At.Wall)}} {
			page, err := h.Query(t.Context(), f)
			must(t, err)
			if isCut := length < int64(len(whole)); (page.Damaged > 0) != isCut {
				t.Errorf("%d of %d bytes, %+v: damaged is %d", length, len(whole), f, page.Damaged)
			}
		}
	}
}

func TestIndexSkipsOnlyFramesWithoutMatches(t *testing.T) {
	cfg := quick(t.TempDir())
	cfg.BacklogBytes = 16 << 20
	cfg.SegmentBytes = 64 << 10
	h := newTestLog(t, cfg, 0).run(t)
	odd := registration(9000)
	odd.Service.Name = `订单"\`
	odd.Instance.IP = "2001:DB8:0::1"
	odd.Service.Namespace = "quiet"
	odd.Cause.Actor = "alice"
	h.emit(300)
	h.Emit(odd)
	h.emit(300)
	h.Note(Note{Kind: ConfigFetched, Cause: command.Cause{From: netip.MustParseAddr("10.9.9.9")}, Config: ConfigVersion{Namespace: "dev", DataID: "a.yaml"}}, nil)
	h.Note(Note{Kind: AccessRefused}, nil)
	h.emit(200)
	h.awaitCompression(t)
	all := h.all(t)
	for _, f := range []Filter{
		{IP: "2001:db8::1"},
		{Service: odd.Service.Name},
		{Services: []string{"a", odd.Service.Name}},
		{Actor: "alice"},
		{Namespace: "quiet"},
		{Configs: true, Namespace: "dev", DataID: "a.yaml"},
		{Kinds: []registry.EventKind{Started}},
		{Configs: true, DataID: "a.yaml"},
		{Configs: true, Kinds: []Kind{ConfigFetched}, DataIDs: []string{"b.yaml", "a.yaml"}, Services: []string{"a"}},
		{Configs: true, Service: "any", IP: "::ffff:10.9.9.9"},
		{IP: registration(250).Instance.IP},
	} {
		var want []uint64
		for i := range all {
			if f.matches(&all[i]) {
				want = append(want, all[i].Seq)
			}
		}
		f.Limit = 1
		for _, f.OldestFirst = range []bool{true, false} {
			if got := h.paged(t, f); len(got) == 0 || !slices.Equal(got, want) {
				t.Errorf("%+v: got %v, want %v", f, got, want)
			}
			slices.Reverse(want)
		}
		end, err := h.scan(t.Context(), *wholeScan(&f))
		if most := cfg.SegmentBytes + 2*minFrameBytes; err != nil || end.bytes > most {
			t.Errorf("%+v: read %d bytes, %v; want at most %d", f, end.bytes, err, most)
		}
	}
}

// A service has many more subscriptions than registrations, and they are spread over the whole history.
func TestSubscriptionsAreReadOnlyIfAskedFor(t *testing.T) {
	e := registration(1)
	for _, c := range []struct {
		recorded Kind
		asked    []Kind
		isWanted bool
	}{
		{registry.Subscribed, nil, true},
		{registry.Subscribed, []Kind{registry.Subscribed}, true},
		{registry.Unsubscribed, []Kind{registry.InstanceRegistered, registry.Unsubscribed}, true},
		{registry.InstanceRegistered, []Kind{registry.InstanceRegistered, registry.Unsubscribed}, true},
		{registry.Subscribed, []Kind{registry.InstanceRegistered}, false},
		{registry.Unsubscribed, []Kind{registry.InstanceRegistered}, false},
		{registry.PushAcknowledged, []Kind{registry.PushAcknowledged}, true},
	} {
		other := registration(2)
		other.Service.Name = "other"
		lines := appendRecord(nil, 1, other, 0)
		lines = appendRecord(lines, 2, &registry.Event{Kind: c.recorded, Service: e.Service}, 0)
		_, terms, _ := summarize(lines)
		for _, f := range []Filter{{Kinds: c.asked, Service: e.Service.Name}, {Kinds: c.asked, Services: []string{e.Service.Name}}} {
			if got := f.indexTest()(&terms); got != c.isWanted {
				t.Errorf("frame with %q, filter %+v: wanted = %t, want %t", c.recorded, f, got, c.isWanted)
			}
		}
	}
}

func FuzzFrames(f *testing.F) {
	_, lines, frames := compressed(f, 3)
	f.Add(lines)
	f.Add(frames)
	encoder, err := newFrameEncoder()
	must(f, err)
	f.Fuzz(func(t *testing.T, data []byte) {
		encoded, err := encoder.encode(data, false)
		must(t, err)
		file := bytes.NewReader(slices.Concat(encoded, data))
		var r frameReader
		found, _, err := r.list(file, nil)
		if err != nil || len(found) == 0 {
			t.Fatalf("%d frames, %v", len(found), err)
		}
		for i := range found {
			got, isWhole, err := r.lines(file, &found[i])
			if err != nil || i == 0 && (!isWhole || !bytes.Equal(got, data)) {
				t.Fatalf("frame %d: %q, whole: %t, %v", i, got, isWhole, err)
			}
		}
	})
}
