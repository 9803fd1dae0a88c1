package grpcapi

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	csharpSDK = "Nacos-CSharp-Client:v1.3.10"
	goSDK     = "Nacos-Go-Client:v2.3.5"
	javaSDK   = "Nacos-Java-Client:v2.5.1"
	ownSDK    = "Rollcall-Go-Client:"
	pythonSDK = "Nacos-Python-Client:v3.2.0"
)

// program connects a client with an address of its own through the rig's one TCP peer.
func (r *rig) program(sdk, ip string) (*connection, *stream) {
	c := r.connect()
	s := c.open()
	s.sayAs(ip, grpcv2.ConnectionSetup, fmt.Sprintf(`{"clientVersion":%q,"labels":{"module":"naming"}}`, sdk))
	return c, s
}

// provider is [rig.program] for a client that registers its address with a port.
func (r *rig) provider(sdk, ip string, port int) *connection {
	c, _ := r.program(sdk, ip)
	c.change(grpcv2.Register, ip, port)
	return c
}

func (c *connection) change(kind, ip string, port int) {
	c.r.t.Helper()
	const format = `{"namespace":"public","groupName":"g","serviceName":"orders","type":%q,"instance":{"ip":%q,` +
		`"port":%d,"healthy":true,"enabled":true,"weight":1}}`
	if a := c.call(grpcv2.InstanceType, fmt.Sprintf(format, kind, ip, port)); a.code() != 0 {
		c.r.t.Fatal(a)
	}
}

// expectAfter checks the listed ports after some more time.
func (r *rig) expectAfter(d time.Duration, want string) {
	r.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if got := r.listed(); got != want {
		r.t.Errorf("after another %v: listed %q, want %q", d, got, want)
	}
}

func (r *rig) expectHealthy(want ...int32) {
	r.t.Helper()
	var got []int32
	for _, i := range r.store.View(orders).Instances {
		if i.Healthy {
			got = append(got, i.Port)
		}
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the healthy ports are %v, want %v", got, want)
	}
}

func closeAll(connections ...*connection) {
	for _, c := range connections {
		c.session.Closed(false)
	}
}

func TestProvidersOutlastTheirProxy(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		back := r.provider(javaSDK, "10.1.0.1", 1)
		stopped := r.provider(javaSDK, "10.1.0.2", 2)
		slow := r.provider(pythonSDK, "10.1.0.3", 3)
		noticedLate := r.provider(javaSDK, "10.1.0.4", 4)
		time.Sleep(time.Second)
		closeAll(back, stopped, slow)
		time.Sleep(10 * time.Millisecond)
		for range 5 { // the proxy is back at once
			r.program(javaSDK, "10.1.0.9")
		}
		r.expectAfter(time.Second, "1 2 3 4")
		closeAll(noticedLate)
		r.expectAfter(5*time.Second, "1 2 3 4")
		back = r.provider(javaSDK, "10.1.0.1", 1)
		r.expectAfter(9*time.Second, "1 2 3 4")
		r.expectHealthy(1, 2, 3, 4)
		r.expectAfter(3*time.Second, "1 2 3 4")
		r.expectHealthy(1, 3)
		if _, last := r.history.count(registry.InstanceUnhealthy); !strings.Contains(last.Cause.Detail, "proxy") {
			t.Errorf("the cause is %q, want one that names the proxy", last.Cause)
		}
		closeAll(back)
		r.expectAfter(300*time.Millisecond, "2 3 4")
		r.expectAfter(30*time.Second, "")
	})
}

func TestCrashBehindAProxy(t *testing.T) {
	for name, tt := range map[string]struct {
		crash func(r *rig)
		want  string
	}{
		"one of several": {func(r *rig) {
			r.provider(javaSDK, "10.1.0.2", 2)
			closeAll(r.provider(javaSDK, "10.1.0.1", 1))
		}, "2"},
		"half of the clients": {func(r *rig) {
			r.program(javaSDK, "10.1.0.8")
			r.program(javaSDK, "10.1.0.9")
			closeAll(r.provider(javaSDK, "10.1.0.1", 1), r.provider(javaSDK, "10.1.0.2", 2))
		}, ""},
		"one process with two connections": {func(r *rig) {
			closeAll(r.provider(javaSDK, "10.1.0.1", 1), r.provider(javaSDK, "10.1.0.1", 2))
		}, ""},
		"beside providers that have deregistered": {func(r *rig) {
			orderly := r.provider(javaSDK, "10.1.0.2", 2)
			crashed := r.provider(javaSDK, "10.1.0.1", 1)
			orderly.change(grpcv2.Deregister, "10.1.0.2", 2)
			closeAll(crashed, orderly)
		}, ""},
		"the proxy of one provider and a listener": {func(r *rig) {
			listener, _ := r.program(javaSDK, "10.1.0.9")
			closeAll(r.provider(javaSDK, "10.1.0.1", 1), listener)
		}, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(_ *testing.T, r *rig) {
				tt.crash(r)
				r.expectAfter(300*time.Millisecond, tt.want)
			})
		})
	}
}

func TestDirectProvidersLeaveAtOnce(t *testing.T) {
	bubble(t, func(_ *testing.T, r *rig) {
		closeAll(r.provider(javaSDK, "10.0.0.7", 1), r.provider(javaSDK, "10.0.0.7", 2))
		r.expectAfter(0, "")
	})
}

func TestProxyProtocolNamesTheProxy(t *testing.T) {
	bubble(t, func(_ *testing.T, r *rig) {
		var all []*connection
		for port := range 2 {
			ip := fmt.Sprint("10.1.0.", port+1)
			c := &connection{r: r, peer: netip.MustParseAddrPort(ip + ":50000"), via: netip.MustParseAddr("10.0.0.7")}
			c.session = r.Accept(c)
			c.open().sayAs(ip, grpcv2.ConnectionSetup, `{"labels":{"module":"naming"}}`)
			c.change(grpcv2.Register, ip, port+1)
			all = append(all, c)
		}
		closeAll(all...)
		r.expectAfter(5*time.Second, "1 2")
	})
}

func TestRedirectedProviderBecomesUnhealthy(t *testing.T) {
	for sdk, wantHealthy := range map[string]bool{javaSDK: false, pythonSDK: true} {
		bubble(t, func(t *testing.T, r *rig) {
			c, s := r.program(sdk, "10.0.0.7")
			c.change(grpcv2.Register, "10.0.0.7", 1)
			go r.Reset(t.Context(), c.id(), "10.0.0.2:8848")
			s.ack(s.one(grpcv2.ConnectReset))
			closeAll(c)
			for _, want := range []bool{true, wantHealthy} {
				r.expectAfter(14*time.Second, "1")
				if got := r.store.View(orders).Instances[0].Healthy; got != want {
					t.Errorf("%s: healthy is %v, want %v", sdk, got, want)
				}
			}
			r.expectAfter(18*time.Second, "")
		})
	}
}

func TestEndAfterTheLossOfAMember(t *testing.T) {
	bubble(t, func(_ *testing.T, r *rig) {
		old := r.provider(javaSDK, "10.0.0.7", 1)
		oldPython := r.provider(pythonSDK, "10.0.0.7", 3)
		for range 60 {
			time.Sleep(time.Second)
			old.call(grpcv2.HealthCheck, "{}")
			oldPython.call(grpcv2.HealthCheck, "{}")
		}
		r.waits.NoteLoss(time.Now())
		time.Sleep(time.Millisecond)
		r.restore(javaSDK, "10.0.0.7", 2)
		r.restore("", "10.0.0.7", 4)
		closeAll(r.provider(javaSDK, "10.0.0.7", 6), r.provider(pythonSDK, "10.0.0.7", 7)) // they have just started
		closeAll(old, r.provider(javaSDK, "10.0.0.7", 2), oldPython, r.provider("", "10.0.0.7", 4))
		r.expectAfter(4*time.Second, "2 3 4")
		r.expectAfter(36*time.Second, "3 4")
		r.expectAfter(time.Minute, "")
		closeAll(r.provider(pythonSDK, "10.0.0.7", 5))
		r.expectAfter(0, "")
	})
}

func TestCSharpHasTheDeadlineOfJava(t *testing.T) {
	bubble(t, func(_ *testing.T, r *rig) {
		r.waits.NoteLoss(time.Now())
		r.restore(csharpSDK, "10.0.0.7", 1)
		closeAll(r.provider(csharpSDK, "10.0.0.7", 1))
		r.expectAfter(4*time.Second, "1")
		r.expectAfter(11*time.Second, "") // an unknown SDK would have 45 s
	})
}

func TestEndAfterAShortIsolation(t *testing.T) {
	bubble(t, func(_ *testing.T, r *rig) {
		moved := r.provider(goSDK, "10.0.0.7", 1)
		patient := r.provider(javaSDK, "10.0.0.7", 2)
		late := r.provider(goSDK, "10.0.0.7", 3)
		time.Sleep(time.Second)
		r.waits.NoteIsolation(time.Now())
		time.Sleep(time.Second)
		closeAll(moved, patient, r.provider(goSDK, "10.0.0.7", 4))
		r.expectAfter(4*time.Second, "1 3")
		closeAll(late)
		r.expectAfter(3*time.Second, "")
	})
}

func TestSecondMoveAfterARedirect(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		first := r.provider(goSDK, "10.0.0.7", 1)
		r.Reset(t.Context(), first.id(), "")
		closeAll(first)
		for range 3 { // a crash loop does not prolong the time
			time.Sleep(time.Second)
			closeAll(r.provider(goSDK, "10.0.0.7", 1))
			r.expectAfter(3*time.Second, "1")
		}
		closeAll(r.provider(goSDK, "10.0.0.7", 1))
		r.expectAfter(time.Second, "")
	})
}

// A call may wait for LDAP or for memory, which says nothing about the server's processors.
func TestSlowCallKeepsNoOtherInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		isSlow := false
		r := newRig(t, func(d *Deps) {
			d.Ready = func() error {
				if isSlow {
					time.Sleep(5 * time.Second)
				}
				return nil
			}
		})
		crashed := r.provider(javaSDK, "10.0.0.7", 1)
		slow, _ := r.join()
		isSlow = true
		slow.call(grpcv2.HealthCheck, "{}")
		time.Sleep(2 * tick)
		closeAll(crashed)
		r.expectAfter(0, "")
	})
}
