package reconnect

import (
	"net/netip"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const reconnectTime = 45 * time.Second

func TestDeadlines(t *testing.T) {
	for name, tt := range map[string]struct {
		end       End
		unhealthy [3]float64 // in seconds, by kind of SDK
	}{
		"closed after a fault": {End{Cause: registry.WaitAfterFault}, [3]float64{5, 25, 45}},
		"stopped server":       {End{Cause: registry.WaitServerLost}, [3]float64{15, 35, 45}},
		"redirect":             {End{Cause: registry.WaitRedirect}, [3]float64{15, 35, 45}},
		"proxy":                {End{Cause: registry.WaitProxy}, [3]float64{15, 35, 45}},
		"proxy after a fault":  {End{Cause: registry.WaitAfterFault, Limit: reconnectTime}, [3]float64{15, 35, 45}},
		"hung server":          {End{Cause: registry.WaitServerLost, Hangs: true}, [3]float64{30, 45, 45}},
		"stall":                {End{Cause: registry.WaitStall}, [3]float64{30, 45, 45}},
		"mirror":               {End{Cause: registry.WaitMirror}, [3]float64{45, 45, 45}},
	} {
		for sdk, row := range map[registry.SDKKind]int{registry.SDKUnrecorded: 0, registry.SDKQuick: 0, registry.SDKMedium: 1, registry.SDKSlow: 2} {
			tt.end.SDK = sdk
			wantRemoval := reconnectTime.Seconds()
			if tt.end.Cause == registry.WaitAfterFault && tt.end.Limit == 0 {
				wantRemoval = tt.unhealthy[row]
			}
			if unhealthy, removal := tt.end.Deadlines(reconnectTime); unhealthy.Seconds() != tt.unhealthy[row] || removal.Seconds() != wantRemoval {
				t.Errorf("%s, kind %d: got %v and %v, want %v s and %v s", name, sdk, unhealthy, removal, tt.unhealthy[row], wantRemoval)
			}
			if unhealthy, removal := tt.end.Deadlines(time.Second); unhealthy != time.Second || removal != time.Second {
				t.Errorf("%s, kind %d: got %v and %v with a reconnect time of 1s", name, sdk, unhealthy, removal)
			}
		}
	}
}

// scene is a server at one second of a test.
type scene struct {
	*Waits
	second int
	delay  time.Duration
}

func (s *scene) now() time.Time { return time.Unix(1e9+int64(s.second), 0) }

// comeBack lets the instance with a port be awaited and return.
func (s *scene) comeBack(port int, e End) {
	e.Client = registry.ClientID(s.now().String())
	e.At = s.now()
	s.Begin(e)
	s.NoteReturn(s.now(), registry.InstanceRef{Instance: registry.InstanceKey{Port: int32(port)}}, End{Client: e.Client})
}

// play calls step in each second up to until, and observe in each second until it returns true.
func (s *scene) play(until int, step func(*scene), observe func() bool) {
	s.Advance(s.now(), 0)
	for s.second < 5000 {
		s.second++
		s.delay = 0
		s.NoteCluster(Cluster{})
		if s.second <= until {
			step(s)
		}
		s.Advance(s.now(), s.delay)
		if observe() {
			return
		}
	}
}

func stall(s *scene) { s.delay = StallDelay }

func inCluster(c Cluster) func(*scene) { return func(s *scene) { s.NoteCluster(c) } }

func returning(e End) func(*scene) { return func(s *scene) { s.comeBack(s.second, e) } }

func looping(e End) func(*scene) { return func(s *scene) { s.comeBack(1, e) } }

func TestVerdicts(t *testing.T) {
	java := End{SDK: registry.SDKQuick, Cause: registry.WaitServerLost}
	python := End{SDK: registry.SDKSlow, Cause: registry.WaitServerLost}
	moving := End{SDK: registry.SDKQuick, Cause: registry.WaitAfterFault}
	behind := func(proxy string) End {
		return End{SDK: registry.SDKQuick, Cause: registry.WaitProxy, Via: netip.MustParseAddr(proxy)}
	}
	elsewhere := func(cause registry.WaitCause) func(*scene) {
		return func(s *scene) {
			s.NoteReturn(s.now(), registry.InstanceRef{Instance: registry.InstanceKey{Port: int32(s.second)}}, End{Cause: cause, At: s.now()})
		}
	}
	for name, tt := range map[string]struct {
		dead               End
		step               func(*scene)
		until              int // all times are seconds
		unhealthy, removed int
	}{
		"alone":                              {java, nil, 0, 15, 45},
		"a quick group":                      {java, returning(java), 5, 15, 45},
		"a slow group":                       {java, returning(java), 20, 30, 45},
		"a very slow group":                  {java, returning(java), 100, 110, 110},
		"an endless group":                   {java, returning(java), 1000, 315, 324},
		"another cause of a server":          {moving, returning(java), 20, 30, 30},
		"a redirect at another member":       {java, elsewhere(registry.WaitRedirect), 20, 30, 45},
		"a proxy at another member":          {java, elsewhere(registry.WaitProxy), 20, 15, 45},
		"returns of a slower SDK":            {java, returning(python), 100, 15, 45},
		"returns of a quicker SDK":           {python, returning(java), 100, 110, 110},
		"no recorded SDK":                    {End{Cause: registry.WaitServerLost}, returning(java), 20, 30, 45},
		"a crash loop":                       {java, looping(moving), 1000, 15, 45},
		"a client that servers keep cutting": {java, looping(java), 1000, 15, 45},
		"the group of a proxy":               {behind("10.0.0.1"), returning(behind("10.0.0.1")), 20, 30, 45},
		"a crash loop behind the proxy":      {behind("10.0.0.1"), looping(behind("10.0.0.1")), 1000, 15, 45},
		"another proxy":                      {behind("10.0.0.1"), returning(behind("10.0.0.2")), 100, 15, 45},
		"a proxy beside a server":            {java, returning(behind("10.0.0.1")), 100, 15, 45},
		"a busy server":                      {java, func(s *scene) { s.delay = time.Second }, 100, 15, 45},
		"a stall":                            {java, stall, 20, 35, 65},
		"an endless stall":                   {java, stall, 1000, 315, 345},
		"a backlog":                          {java, inCluster(Cluster{HasBacklog: true}), 20, 35, 65},
		"no quorum":                          {java, inCluster(Cluster{LacksQuorum: true}), 600, 615, 645},
		"a pause":                            {java, func(s *scene) { s.second = 3602 }, 1, 3615, 3645},
		"a later fault": {java, func(s *scene) {
			if s.second > 40 {
				returning(java)(s)
			}
		}, 100, 15, 45},
		"a group that begins to return late": {java, func(s *scene) {
			if s.second > 40 {
				s.NoteReturn(s.now(), registry.InstanceRef{Instance: registry.InstanceKey{Port: int32(s.second)}}, End{At: new(scene).now()})
			}
		}, 60, 15, 70},
		"a stall after a return": {java, func(s *scene) {
			if s.second <= 50 {
				returning(java)(s)
			} else {
				stall(s)
			}
		}, 70, 80, 80},
		"a member that finds the leader late": {java, func(s *scene) {
			s.NoteCluster(Cluster{LacksQuorum: s.second < 30, HasBacklog: s.second < 30})
			if s.second == 30 {
				s.ConfirmQuorum(s.now().Add(-10 * time.Second))
			}
		}, 30, 35, 65},
	} {
		s := &scene{Waits: NewWaits(reconnectTime)}
		tt.dead.Client = "dead"
		tt.dead.At = s.now()
		s.Begin(tt.dead)
		var unhealthy, removed int
		s.play(tt.until, tt.step, func() bool {
			verdicts := s.Due(s.now(), registry.MemberRun{})
			s.Done(s.now(), verdicts)
			for _, v := range verdicts {
				if v.Client == "dead" && v.Unhealthy {
					unhealthy = s.second
				}
				if v.Client == "dead" && v.Remove {
					removed = s.second
				}
			}
			return len(s.awaited)+len(s.groups) == 0
		})
		if unhealthy != tt.unhealthy || removed != tt.removed {
			t.Errorf("%s: unhealthy after %d s and removed after %d s, want %d and %d", name, unhealthy, removed, tt.unhealthy, tt.removed)
		}
		if len(s.awaited)+len(s.groups) > 0 {
			t.Errorf("%s: %d waits and %d groups are left", name, len(s.awaited), len(s.groups))
		}
	}
}

func TestOnlyStallsDelayHeartbeatsAndProbes(t *testing.T) {
	for name, tt := range map[string]struct {
		step                 func(*scene)
		until, expiry, probe int // in seconds
	}{
		"a group that returns":      {returning(End{Cause: registry.WaitServerLost}), 100, 1, 5},
		"a backlog":                 {inCluster(Cluster{HasBacklog: true}), 100, 1, 5},
		"a stall":                   {stall, 30, 35, 35},
		"an endless stall":          {stall, 1000, 301, 305},
		"a stall of another member": {inCluster(Cluster{HasBacklog: true, IsStalled: true}), 30, 35, 5},
	} {
		s := &scene{Waits: NewWaits(reconnectTime)}
		began := s.now()
		var expiry, probe int
		s.play(tt.until, tt.step, func() bool {
			if expiry == 0 && !s.AreHeartbeatsLate(s.now()) {
				expiry = s.second
			}
			if probe == 0 && s.AnswerTime(began, s.now()) >= 5*time.Second {
				probe = s.second
			}
			return expiry > 0 && probe > 0
		})
		if expiry != tt.expiry || probe != tt.probe {
			t.Errorf("%s: instances expire from %d s, and a probe times out after %d s; want %d and %d", name, expiry, probe, tt.expiry, tt.probe)
		}
	}
}

func TestInstancesReturnAgainAfterASecondFault(t *testing.T) {
	s := &scene{Waits: NewWaits(reconnectTime)}
	lost := End{Client: "dead", SDK: registry.SDKQuick, Cause: registry.WaitServerLost, Run: registry.MemberRun{Member: "m"}}
	s.play(60, func(s *scene) {
		s.comeBack((s.second-1)%30, End{Cause: registry.WaitServerLost})
		if s.second == 31 {
			lost.At = s.now()
			s.SetLost([]End{lost})
		}
	}, func() bool { return len(s.Due(s.now(), lost.Run)) > 0 })
	if s.second != 70 {
		t.Errorf("the deadline falls due after %d s, want 10 s after the last return at 60 s", s.second)
	}
}

func TestLargeGroup(t *testing.T) {
	s := &scene{Waits: NewWaits(reconnectTime)}
	for port := range largeGroup {
		if s.IsLargeGroupReturning(s.now()) {
			t.Fatalf("%d returns make a large group", port)
		}
		s.comeBack(port, End{Cause: registry.WaitServerLost})
	}
	if !s.IsLargeGroupReturning(s.now()) || s.IsLargeGroupReturning(s.now().Add(QuietTime)) {
		t.Error("the group is not large from its last return until it is quiet")
	}
	if got := s.TimeLeft(s.now(), s.now().Add(-time.Minute), &registry.Wait{Cause: registry.WaitServerLost}); got != QuietTime {
		t.Errorf("an overdue instance leaves in %v, want %v", got, QuietTime)
	}
}

func TestMemberThatWasLostKeepsItsOwnWaits(t *testing.T) {
	s := &scene{Waits: NewWaits(reconnectTime)}
	s.Begin(End{Client: "c", Cause: registry.WaitRedirect, At: s.now()})
	s.SetLost([]End{{Client: "c", Cause: registry.WaitServerLost, At: s.now(), Run: registry.MemberRun{Member: "self"}}})
	s.SetLost(nil)
	if got := s.Due(s.now().Add(reconnectTime), registry.MemberRun{}); len(got) != 1 || !got[0].Remove {
		t.Errorf("got %+v, want the removal", got)
	}
}

func TestReconnectedClientGetsTimeToRegister(t *testing.T) {
	for _, tt := range []struct {
		sdk                  registry.SDKKind
		backUntil, unhealthy int // in seconds
	}{
		{registry.SDKQuick, 1000, 20}, {registry.SDKSlow, 1000, 90}, {registry.SDKSlow, 50, 51}, {registry.SDKUnrecorded, 0, 15}, {registry.SDKUnrecorded, 16, 45},
	} {
		s := &scene{Waits: NewWaits(reconnectTime)}
		s.Begin(End{Client: "c", SDK: tt.sdk, Cause: registry.WaitServerLost, At: s.now()})
		away := func(clients []registry.ClientID) []registry.ClientID {
			if s.second <= tt.backUntil {
				return nil
			}
			return clients
		}
		s.play(0, nil, func() bool { return len(s.SpareReconnected(s.Due(s.now(), registry.MemberRun{}), away)) > 0 })
		if s.second != tt.unhealthy {
			t.Errorf("%+v: unhealthy after %d s", tt, s.second)
		}
	}
}

// The cause after-fault also covers a client that was once redirected, so its texts must not claim a fault.
func TestAfterFaultSaysOnlyWhatIsKnown(t *testing.T) {
	end := End{Cause: registry.WaitAfterFault}
	for got, want := range map[string]string{
		end.Cause.Phrase().Text:          "its client may have been changing servers",
		end.reason(5 * time.Second).Text: "the client may have been changing servers, and did not reconnect within 5s",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
