package naming

import (
	"bytes"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Concurrent callers of Encode for the same form share one build, even if the form is too
// large for the cache. If the build panics, another caller builds the form.
func TestEncodeBuildsOnce(t *testing.T) {
	t.Parallel()
	for _, size := range []int{100, 1 << 20} {
		for _, fails := range []bool{false, true} {
			t.Run(fmt.Sprint(size, " fails ", fails), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { encodeTogether(t, size, fails) })
			})
		}
	}
}

func encodeTogether(t *testing.T, size int, fails bool) {
	const askers = 40
	e := NewEncoder(1<<20, nil)
	view := &registry.View{Info: new(registry.ServiceInfo)}
	var builds atomic.Int32
	start := make(chan struct{})
	answers := make(chan []byte, askers)
	for range askers {
		go func() {
			defer func() {
				if recover() != nil {
					answers <- nil
				}
			}()
			answers <- e.Encode(view, "form", func(b []byte) []byte {
				n := builds.Add(1)
				<-start
				if fails && n == 1 {
					panic("the first fails")
				}
				return append(b, make([]byte, size)...)
			})
		}()
	}
	synctest.Wait()
	close(start)
	var first []byte
	none := 0
	for range askers {
		switch b := <-answers; {
		case b == nil:
			none++
		case first == nil:
			first = b
		case &b[0] != &first[0] || len(b) != size:
			t.Fatal("two callers got different copies")
		}
	}
	want := int32(1)
	failed := 0
	if fails {
		want = 2
		failed = 1
	}
	if builds.Load() != want || none != failed {
		t.Errorf("built %d times, %d failed; want %d, %d", builds.Load(), none, want, failed)
	}
}

// A form is cached when it is requested a second time. Forms of outdated views are evicted
// when new ones arrive, even if there is room.
func TestFormsOfOldViewsGo(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	e := NewEncoder(1<<20, nil)
	ask := func() int {
		e.Encode(r.store.View(orders), "form", func(b []byte) []byte { return append(b, "hosts"...) })
		return e.Used()
	}
	const form = len("form") + len("hosts") + formOverhead
	for port := range int32(50) {
		r.register(registration(key("10.0.0.1", 8080+port, "DEFAULT")))
		before := e.Used()
		if used := ask(); used != before {
			t.Fatalf("%d bytes are cached after a first request, want %d as before", used, before)
		}
		if used := ask(); used < form || used > 2*form {
			t.Fatalf("%d bytes are cached for one service, whose form has %d", used, form)
		}
	}
}

// The forms of a service with subscribers are built once, even without a budget. Their number is
// limited, and they end with their view.
func TestFormsOfSubscribedServicesStay(t *testing.T) {
	e := NewEncoder(0, nil)
	view := &registry.View{Info: new(registry.ServiceInfo)}
	e.hasSubscribers = func(registry.ServiceKey) bool { return true }
	builds := make([]int, maxPinnedForms+1)
	for range 3 {
		for form := range builds {
			e.Encode(view, fmt.Sprint(form), func(b []byte) []byte {
				builds[form]++
				return append(b, "hosts"...)
			})
		}
	}
	if got := fmt.Sprint(builds); got != "[1 1 1 1 3]" || e.Used() == 0 {
		t.Errorf("the forms were built %s times and use %d bytes, want [1 1 1 1 3] and more than 0", got, e.Used())
	}
	runtime.KeepAlive(view)
	for deadline := time.Now().Add(time.Minute); e.Used() != 0; <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the forms of an unused view were not released")
		}
		runtime.GC()
	}
}

// A form that is too large for the cache is shared while it is in use, and then released.
func TestLargeFormIsSharedWhileInUse(t *testing.T) {
	e := NewEncoder(1<<20, nil)
	view := &registry.View{Info: new(registry.ServiceInfo)}
	build := func(b []byte) []byte { return append(b, bytes.Repeat([]byte("x"), 1<<20)...) }
	held := e.Encode(view, "form", build)
	runtime.GC()
	again := e.Encode(view, "form", func([]byte) []byte { t.Error("the form was built again while in use"); return []byte("y") })
	if &again[0] != &held[0] || len(again) != len(held) {
		t.Error("the second caller got a copy")
	}
	if e.Used() != 0 {
		t.Errorf("%d bytes of a form that is too large were cached", e.Used())
	}
	runtime.KeepAlive(held)
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); <-time.After(time.Millisecond) {
		runtime.GC()
		if e.sharing() == 0 { // cleanups run on a goroutine of the runtime
			return
		}
	}
	t.Error("an unused large form was not released")
}

// sharing returns how many large forms are in use.
func (e *Encoder) sharing() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.large)
}

// The encoder of a server reaches all its views. Pinned forms must not keep a stopped server in memory.
func TestUnusedEncoderIsFreed(t *testing.T) {
	t.Parallel()
	view := &registry.View{Info: new(registry.ServiceInfo)}
	e := NewEncoder(1<<20, func(key registry.ServiceKey) bool { return key == view.Key })
	e.Encode(view, "form", func(b []byte) []byte { return append(b, "list"...) })
	if e.Used() == 0 {
		t.Fatal("the form is not pinned")
	}
	unused := weak.Make(e)
	for range 10 { // the runtime keeps a pool for two collections
		runtime.GC()
	}
	if unused.Value() != nil {
		t.Error("the encoder is still in memory")
	}
}
