package rollcall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

func TestServices(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		var want []string
		for n := range 7 {
			s := wireOrders
			s.Name = fmt.Sprintf("service-%d", n)
			w.say(s, 1)
			want = append(want, s.Name)
		}
		w.up()
		var got []string
		for s, err := range c.Services(t.Context(), ServiceQuery{PageSize: 3}) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, s.Name)
		}
		if !slices.Equal(got, want) || w.ops("services") != 3 {
			t.Errorf("got %v in %d pages", got, w.ops("services"))
		}
	})
}

// Services returns an error if the server never stops announcing further pages.
func TestServicesWithoutEnd(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		w.set(func(f *fakeWire) { f.endless = true })
		w.up()
		seen := 0
		last := error(nil)
		for _, err := range c.Services(t.Context(), ServiceQuery{}) {
			seen = seen + 1
			last = err
		}
		if !errors.Is(last, errEndless) || seen != maxPages+1 {
			t.Errorf("%d services, then %v", seen-1, last)
		}
	})
}

// Services on a closed client returns ErrClosed, even if its context has ended too.
func TestServicesOfAClosedClient(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, _ *fakeWire) {
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		for _, ctx := range []context.Context{context.Background(), ended} {
			for _, err := range c.Services(ctx, ServiceQuery{}) {
				if !errors.Is(err, ErrClosed) || !strings.Contains(err.Error(), "closed") {
					t.Errorf("got %v, want ErrClosed", err)
				}
			}
		}
	})
}

// A page may contain only services of other groups; the client still reads the next pages.
func TestServicesAfterPagesOfOthers(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		w.set(func(f *fakeWire) {
			f.pages = []wire.ServicePage{
				{Entries: 2, Total: 5}, {Services: []wire.Service{wireOrders}, Entries: 2, Total: 5}, {Entries: 1, Total: 5},
			}
		})
		w.up()
		var all []Service
		for s, err := range c.Services(t.Context(), ServiceQuery{PageSize: 2}) {
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, s)
		}
		if names(all) != "orders" || w.ops("services") != 3 {
			t.Errorf("got %v after %d pages", all, w.ops("services"))
		}
	})
}

func names(list []Service) string {
	var all []string
	for _, s := range list {
		all = append(all, s.Name)
	}
	return strings.Join(all, " ")
}

func TestWatchServicesByPolling(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		add := func(name string) {
			s := wireOrders
			s.Name = name
			w.say(s, 1)
		}
		add("pay-a")
		add("ship-a")
		w.up()
		watch, err := c.WatchServices(t.Context(), Pattern{Name: "pay-*"})
		if err != nil {
			t.Fatal(err)
		}
		if got := names(watch.Services()); got != "pay-a" {
			t.Errorf("got %s", got)
		}
		if u := <-watch.Updates(); names(u.Added) != "pay-a" {
			t.Errorf("got %+v", u)
		}
		add("pay-b")
		time.Sleep(servicesPoll)
		synctest.Wait()
		if u := <-watch.Updates(); names(u.Added) != "pay-b" || names(u.Services) != "pay-a pay-b" || len(u.Removed) != 0 {
			t.Errorf("got %+v", u)
		}
		w.say(wire.Service{Namespace: "public", Group: "shop", Name: "pay-c"}, 1)
		all, err := c.WatchServices(t.Context(), Pattern{Group: "*", Name: "pay-*"})
		if err != nil || names(all.Services()) != "pay-a pay-b pay-c" {
			t.Fatalf("all groups: %v, %v", all, err)
		}
		_ = all.Close()
		_ = watch.Close()
		if _, ok := <-watch.Updates(); ok {
			t.Error("the channel is still open after Close")
		}
		n := w.ops("services")
		time.Sleep(time.Hour)
		if w.ops("services") != n {
			t.Error("the client still polls after Close")
		}
	})
}

// TestWatchServicesCounts checks that a change of the number of services is noticed between two
// polls, and that the list is not requested while the number stays the same.
func TestWatchServicesCounts(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		add := func(name string) { w.say(wire.Service{Namespace: "public", Group: DefaultGroup, Name: name}, 1) }
		add("pay-a")
		w.up()
		watch, err := c.WatchServices(t.Context(), Pattern{Name: "*"}, WithServiceCount(500*time.Millisecond))
		if err != nil {
			t.Fatal(err)
		}
		<-watch.Updates()
		time.Sleep(time.Second + 100*time.Millisecond) // the first count is followed by the list
		before := w.ops("services")
		time.Sleep(time.Second)
		if n := w.ops("services") - before; n != 2 {
			t.Errorf("%d requests within a second without changes, want 2 that count", n)
		}
		add("pay-b")
		time.Sleep(500 * time.Millisecond)
		synctest.Wait()
		if got := names(watch.Services()); got != "pay-a pay-b" {
			t.Errorf("after half a second: %s", got)
		}
	})
}

func TestWatchServicesByPushes(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		w.set(func(f *fakeWire) { f.fuzzy = true })
		w.up()
		p := wire.Pattern{Namespace: "public", Group: "*", Name: "pay-*"}
		service := func(name string) wire.Service {
			return wire.Service{Namespace: "public", Group: "g", Name: name}
		}
		time.AfterFunc(time.Second, func() {
			w.events.ServicesChanged(wire.ServicesChange{Pattern: p, Added: []wire.Service{service("pay-b")}})
			w.events.ServicesChanged(wire.ServicesChange{Pattern: p, Added: []wire.Service{service("pay-a"), service("pay-b")}, Complete: true})
		})
		watch, err := c.WatchServices(t.Context(), Pattern{Group: "*", Name: "pay-*"})
		if err != nil {
			t.Fatal(err)
		}
		if u := <-watch.Updates(); names(u.Services) != "pay-a pay-b" {
			t.Errorf("got %+v", u)
		}
		w.events.ServicesChanged(wire.ServicesChange{Pattern: p, Removed: []wire.Service{service("pay-a")}})
		if u := <-watch.Updates(); names(u.Services) != "pay-b" || names(u.Removed) != "pay-a" {
			t.Errorf("got %+v", u)
		}
		w.down(errors.New("x"))
		w.up()
		if w.ops("fuzzy+1") != 1 {
			t.Error("the new session did not receive the known services")
		}
		_ = watch.Close()
		synctest.Wait()
		if w.ops("fuzzy-") != 1 {
			t.Error("the pattern was not unsubscribed")
		}
	})
}

// TestWatchServicesOverTheLimit checks that the client polls if more services match than the
// server pushes.
func TestWatchServicesOverTheLimit(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		w.say(wireOrders, 1)
		w.set(func(f *fakeWire) {
			f.fuzzy = true
			f.fail = func(op string, _ wire.Service, _ []wire.Instance) error {
				if strings.HasPrefix(op, "fuzzy+") {
					return &wire.Error{Kind: wire.Overloaded, ErrorCode: grpcv2.CodeMatchLimit}
				}
				return nil
			}
		})
		w.up()
		watch, err := c.WatchServices(t.Context(), Pattern{})
		if err != nil {
			t.Fatal(err)
		}
		late := wireOrders
		late.Name = "stock"
		w.say(late, 1)
		time.Sleep(servicesPoll)
		synctest.Wait()
		if got := names(watch.Services()); got != "orders stock" || w.ops("fuzzy+0") != 1 || w.ops("fuzzy-") != 1 {
			t.Errorf("%s, want orders and stock after one refused subscription that is ended", got)
		}
	})
}

// A server may fail to push a change: Nacos 3.0 does not push deletions. The client
// therefore also compares its state with the list of services.
func TestWatchServicesComparesPushes(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		w.set(func(f *fakeWire) { f.fuzzy = true })
		w.up()
		service := func(name string) wire.Service {
			return wire.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: name}
		}
		watch, err := c.WatchServices(t.Context(), Pattern{}, WithAsync())
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		push := func(added ...wire.Service) {
			w.events.ServicesChanged(wire.ServicesChange{Pattern: wire.Pattern(watch.Pattern()), Added: added, Complete: true})
		}
		w.say(service("kept"), 1)
		push(service("kept"), service("deleted"))
		w.say(service("created"), 1)
		time.Sleep(defaultResync + time.Second)
		if got := names(watch.Services()); got != "created deleted kept" {
			t.Errorf("after one comparison: %s, want the new service, and also the deleted one, which is removed only when two lists lack it", got)
		}
		push(service("late")) // the list does not contain it yet
		time.Sleep(servicesPoll)
		if got := names(watch.Services()); got != "created kept late" {
			t.Errorf("after two comparisons: %s, want the new services without the deleted one", got)
		}
		w.say(service("late"), 1)
		time.Sleep(3 * servicesPoll)
		if got := names(watch.Services()); got != "created kept late" {
			t.Errorf("after three more comparisons: %s", got)
		}
		w.set(func(f *fakeWire) {
			f.fail = func(string, wire.Service, []wire.Instance) error { return &wire.Error{Kind: wire.Forbidden} }
		})
		time.Sleep(5 * time.Minute)
		if got := names(watch.Services()); got != "created kept late" {
			t.Errorf("after the server denied access to the list: %s", got)
		}
	})
}

// If the client reconnects to a server that cannot list services, the watch reports
// ErrUnsupported. The error is cleared after it reconnects to one that can.
func TestWatchServicesMoves(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		w.set(func(f *fakeWire) { f.fuzzy = true })
		w.up()
		p := Pattern{Namespace: "public", Group: "*", Name: "*"}
		w.say(wireOrders, 1)
		watch, err := c.WatchServices(t.Context(), p, WithAsync())
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		tell := func() {
			w.events.ServicesChanged(wire.ServicesChange{Pattern: wire.Pattern(p), Added: []wire.Service{wireOrders}, Complete: true})
		}
		tell()
		if u := <-watch.Updates(); names(u.Services) != "orders" || u.Err != nil {
			t.Errorf("%+v", u)
		}
		w.set(func(f *fakeWire) {
			f.fuzzy = false
			f.fail = func(string, wire.Service, []wire.Instance) error { return &wire.Error{Kind: wire.Unsupported} }
		})
		w.down(errors.New("x"))
		w.up()
		if u := <-watch.Updates(); names(u.Services) != "orders" || !errors.Is(u.Err, ErrUnsupported) {
			t.Errorf("%+v", u)
		}
		w.set(func(f *fakeWire) { f.fuzzy, f.fail = true, nil })
		w.down(errors.New("x"))
		w.up()
		if u := <-watch.Updates(); names(u.Services) != "orders" || u.Err != nil {
			t.Errorf("%+v", u)
		}
	})
}

// TestServiceWatchReaders checks that a ServiceWatch delivers updates in the same
// ways as a Watch.
func TestServiceWatchReaders(t *testing.T) {
	counts := new(counter)
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		add := func(name string) { w.say(wire.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: name}, 1) }
		add("pay-a")
		watch, err := c.WatchServices(t.Context(), Pattern{Name: "pay-*"}, WithAsync())
		if err != nil {
			t.Fatal(err)
		}
		if p := watch.Pattern(); p != (Pattern{"public", "DEFAULT_GROUP", "pay-*"}) {
			t.Errorf("pattern %v", p)
		}
		if u := <-watch.Updates(); u.Known || len(u.Services) != 0 {
			t.Errorf("before the first list: %+v", u)
		}
		calls := 0
		received := ""
		watch.OnUpdate(func(ServicesUpdate) { calls++; panic("of the user") })
		stop := watch.OnUpdate(func(u ServicesUpdate) { received = names(u.Services) })
		synctest.Wait()
		w.up()
		synctest.Wait()
		if u := <-watch.Updates(); !u.Known || names(u.Added) != "pay-a" || received != "pay-a" || calls != 2 || counts.all()["panic"] != 2 {
			t.Errorf("%+v, received %q in %d calls", u, received, calls)
		}
		stop()
		stop()
		for _, name := range []string{"pay-b", "pay-c"} {
			add(name)
			time.Sleep(73 * time.Second)
		}
		if u := <-watch.Updates(); names(u.Added) != "pay-b pay-c" || received != "pay-a" { // a slow reader gets all changes in one update
			t.Errorf("%+v, received %q", u, received)
		}
		for u, err := range watch.All(t.Context()) {
			if err != nil || names(u.Added) != "pay-a pay-b pay-c" {
				t.Errorf("%+v, %v", u, err)
			}
			break
		}
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(context.Canceled)
		if err := ends(ctx, watch); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		second, err := c.WatchServices(t.Context(), Pattern{Name: "pay-*"})
		if err != nil || names(second.Services()) != "pay-a pay-b pay-c" {
			t.Fatalf("%v, %v", second, err)
		}
		_ = watch.Close()
		if err := ends(t.Context(), watch); !errors.Is(err, ErrClosed) || names(watch.Services()) != "pay-a pay-b pay-c" {
			t.Errorf("after Close: %v, %v", watch.Services(), err)
		}
		add("pay-d")
		time.Sleep(73 * time.Second)
		if got := names(second.Services()); got != "pay-a pay-b pay-c pay-d" {
			t.Errorf("closing one watch affected the other: %s", got)
		}
	}, WithMetrics(counts))
}

// ends returns the last error of a loop over a watch.
func ends(ctx context.Context, w *ServiceWatch) (last error) {
	for _, last = range w.All(ctx) {
	}
	return last
}

// Without WithAsync, WatchServices fails when its context ends, and the error includes the
// reason for the wait.
func TestWatchServicesWaits(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.WatchServices(ctx, Pattern{}); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, ErrNotConnected) {
			t.Errorf("got %v", err)
		}
		synctest.Wait()
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.patterns) != 0 {
			t.Errorf("%d patterns are still watched", len(c.patterns))
		}
	})
}
