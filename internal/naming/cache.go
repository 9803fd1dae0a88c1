package naming

import (
	"bytes"
	"runtime"
	"sync"
	"sync/atomic"
	"unsafe"
	"weak"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Encoder caches encoded forms of views, so that queries and pushes of all protocols
// encode each form once. It is safe for concurrent use.
//
// The first few forms of a service with subscribers are pinned: they stay as long as the view.
// Their memory is therefore proportional to that of the services, whatever their number.
//
// Any other form is kept from its second request on, or at once if it is large: services that
// are read once after each change then use no memory. These forms are limited in bytes, and those
// that were not requested lately are evicted. Forms that are too large for the limit are shared
// as long as a caller holds them.
type Encoder struct {
	hasSubscribers func(registry.ServiceKey) bool // may be nil

	budget  int
	pinned  *atomic.Int64 // bytes of pinned forms that the garbage collector has not freed
	scratch sync.Pool     // of *[]byte: where forms are built
	// building has a token for each large form that is being built. Clients can ask for many forms of
	// one service at once. A push has no request that could wait for the server's budget instead.
	building chan struct{}

	mu      sync.Mutex
	kept    []*wireForm // in the order of the clock hand
	used    int         // bytes of kept
	pending map[formID]*pendingForm
	large   map[formID]largeForm // encodings in use that are not kept
}

// formID identifies one form of one view.
type formID struct {
	view *registry.View
	key  string
}

// pendingForm is a form that one caller is building. Others wait for done; bytes is nil
// then if building failed.
type pendingForm struct {
	done       sync.WaitGroup
	repeated   bool // it was requested before
	subscribed bool // its service has subscribers
	bytes      []byte
}

// largeForm refers to the bytes of a form without keeping them in memory.
type largeForm struct {
	first weak.Pointer[byte]
	size  int
}

// bytes returns nil when no caller holds the form any more.
func (f largeForm) bytes() []byte {
	first := f.first.Value()
	if first == nil {
		return nil
	}
	return unsafe.Slice(first, f.size) // share made first from a slice of this size
}

// wireForm is one encoding of one view.
type wireForm struct {
	view      *registry.View
	key       string
	bytes     []byte
	requested atomic.Bool // since the hand last passed
}

// DefaultEncoderBudget is enough for the lists of about 1,200 services with ten instances
// each.
const DefaultEncoderBudget = 4 << 20

// formsPerView is the largest number of forms that are kept of one view, so that unusual
// filters cannot make look-ups slow.
const formsPerView = 16

// A form is pinned only if its view has fewer than maxPinnedForms forms, and if it has at most
// maxPinnedBytes, which is more than most SDKs accept.
const (
	maxPinnedForms = 4
	maxPinnedBytes = 16 << 20
)

// formOverhead is the memory that a cached form uses in addition to its bytes.
const formOverhead = 160

// largeBytes is the size, in bytes, from which a form is kept at its first request, and
// shared when it is too large for the cache. Smaller forms are quickly built again.
const largeBytes = 64 << 10

// At most maxLargeBuilds forms of views with a [registry.View.ListSize] above largeList are built at a time.
const (
	maxLargeBuilds = 4
	largeList      = 1 << 20
)

// NewEncoder returns an encoder that keeps at most budget bytes, besides pinned forms. It pins the
// forms of the services for which hasSubscribers is true, and none if that is nil.
func NewEncoder(budget int, hasSubscribers func(registry.ServiceKey) bool) *Encoder {
	return &Encoder{
		budget: budget, hasSubscribers: hasSubscribers, pinned: new(atomic.Int64),
		pending: map[formID]*pendingForm{}, large: map[formID]largeForm{}, building: make(chan struct{}, maxLargeBuilds),
	}
}

// Encode returns a form of view and builds it when it is not cached. key names the form
// and every part of the query that it depends on. build appends the form to its argument,
// at least one byte. It runs once for all concurrent callers, who wait for it. The bytes
// are shared and must not be changed.
func (e *Encoder) Encode(view *registry.View, key string, build func([]byte) []byte) []byte {
	if bytes := keptForm(view, key); bytes != nil {
		return bytes
	}
	id := formID{view, key}
	for {
		bytes, p, mustBuild := e.claim(id)
		switch {
		case bytes != nil:
			return bytes
		case mustBuild:
			return e.build(id, p, build)
		}
		p.done.Wait()
		if p.bytes != nil {
			return p.bytes
		}
	}
}

func keptForm(view *registry.View, key string) []byte {
	f, ok := view.Encodings.Get(key).(*wireForm)
	if !ok {
		return nil
	}
	if !f.requested.Load() {
		f.requested.Store(true)
	}
	return f.bytes
}

// claim returns the bytes of a form, or the pending form. mustBuild is true if no other
// caller is building it.
func (e *Encoder) claim(id formID) (bytes []byte, p *pendingForm, mustBuild bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	p = e.pending[id]
	if p != nil {
		return nil, p, false
	}
	bytes = keptForm(id.view, id.key)
	if bytes != nil {
		return bytes, nil, false
	}
	if f, ok := e.large[id]; ok {
		bytes = f.bytes()
		if bytes != nil {
			return bytes, nil, false
		}
	}
	p = &pendingForm{repeated: id.view.Encodings.Again(id.key)}
	p.done.Add(1)
	e.pending[id] = p
	return nil, p, true
}

func (e *Encoder) build(id formID, p *pendingForm, build func([]byte) []byte) []byte {
	defer e.finish(id, p)
	p.subscribed = e.hasSubscribers != nil && e.hasSubscribers(id.view.Key)
	if id.view.ListSize() > largeList {
		e.building <- struct{}{}
		defer func() { <-e.building }()
	}
	buf, _ := e.scratch.Get().(*[]byte)
	if buf == nil {
		buf = new([]byte)
	}
	form := build((*buf)[:0])
	switch {
	case len(form) < largeBytes:
		*buf = form
		form = bytes.Clone(form) // without spare capacity
		e.scratch.Put(buf)
	case cap(form)-len(form) > len(form)/8: // its memory is too large for the pool
		form = bytes.Clone(form)
	}
	p.bytes = form
	return form
}

// finish publishes a built form. It also runs after a panic, so that waiting callers go
// on.
func (e *Encoder) finish(id formID, p *pendingForm) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.pending, id)
	switch {
	case p.bytes == nil:
	case p.subscribed && id.view.Encodings.Len() < maxPinnedForms && len(p.bytes) <= maxPinnedBytes:
		e.pin(&wireForm{view: id.view, key: id.key, bytes: p.bytes})
	case p.repeated || len(p.bytes) >= largeBytes:
		e.keep(&wireForm{view: id.view, key: id.key, bytes: p.bytes})
	}
	p.done.Done()
}

func (f *wireForm) size() int { return len(f.bytes) + len(f.key) + formOverhead }

// pin adds a form to its view for good.
func (e *Encoder) pin(f *wireForm) {
	f.view.Encodings.Add(f.key, f)
	size := int64(f.size())
	pinned := e.pinned // a cleanup that refers to e would keep f, and the whole registry, in memory for ever
	pinned.Add(size)
	runtime.AddCleanup(f, func(size int64) { pinned.Add(-size) }, size)
}

// keep adds a form to the cache. Each addition also moves the clock hand by one, so that
// forms of outdated views are evicted although there is room. The caller holds e.mu.
func (e *Encoder) keep(f *wireForm) {
	if f.size() > e.budget/2 || f.view.Encodings.Len() >= formsPerView {
		if len(f.bytes) >= largeBytes {
			e.share(formID{f.view, f.key}, f.bytes)
		}
		return
	}
	f.view.Encodings.Add(f.key, f)
	e.kept = append(e.kept, f)
	e.used += f.size()
	e.advanceHand(false)
	for e.used > e.budget {
		e.advanceHand(true)
	}
}

// share makes a form available to others until the garbage collector frees it. The caller
// holds e.mu.
func (e *Encoder) share(id formID, bytes []byte) {
	first := &bytes[0]
	e.large[id] = largeForm{weak.Make(first), len(bytes)}
	runtime.AddCleanup(first, e.forget, id)
}

// forget removes a large form that nobody holds, unless it was built again.
func (e *Encoder) forget(id formID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if f, ok := e.large[id]; ok && f.first.Value() == nil {
		delete(e.large, id)
	}
}

// advanceHand moves the clock hand by one form. It evicts the form if its view is
// outdated, or if the cache is full and the form was not requested since the hand last
// passed it.
func (e *Encoder) advanceHand(full bool) {
	f := e.kept[0]
	e.kept[0] = nil
	e.kept = e.kept[1:]
	if !f.view.Stale() && (!full || f.requested.Swap(false)) {
		e.kept = append(e.kept, f)
		return
	}
	f.view.Encodings.Remove(f.key)
	e.used -= f.size()
}

// Used returns the size of the cache in bytes, including pinned forms.
func (e *Encoder) Used() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.used + int(e.pinned.Load())
}
