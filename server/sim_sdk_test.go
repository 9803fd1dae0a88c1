package server

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// simJavaRedo is the period of the task with which the Java SDK repeats its requests on a new connection. The
// Go SDK repeats them at once.
const simJavaRedo = 3 * time.Second

// simSDK keeps a gRPC connection to some member. One goroutine uses it.
type simSDK struct {
	simOrigin
	random *rand.Rand
	// redo repeats the requests of the program on a new connection.
	redo   func()
	onPush func(service string, list []byte)
	notef  func(format string, args ...any)

	conn    *simConn
	former  []*simConn // connections that it has given up, and not closed yet
	next    int        // the machine to which it connects next
	checkAt time.Time  // of the next health check
	redoAt  time.Time  // zero if nothing is left to repeat
	// isUnhealthy is true from a timeout of [simOldGo] until its next health check.
	isUnhealthy bool
}

// keep does what is due, or serves the connection for at most d.
func (s *simSDK) keep(d time.Duration) {
	switch {
	case s.conn == nil:
		time.Sleep(100 * time.Millisecond) // the SDKs wait as long after the setup of a connection
		s.connect()
	case s.isUnhealthy:
		s.recoverFromTimeout()
	case s.redoAt.IsZero():
		s.serve(d)
	case time.Now().Before(s.redoAt):
		s.serve(min(d, time.Until(s.redoAt)))
	default:
		s.redoAt = time.Time{}
		s.redo()
		// A client that closes a connection unasked gives up its instances, so it registers first.
		if s.conn != nil {
			s.leaveFormer(true)
		}
	}
}

// connect tries the next member.
func (s *simSDK) connect() {
	machine := s.world.machines[s.next]
	s.next = (s.next + 1) % len(s.world.machines)
	run := machine.dial(s.machine)
	if run == nil {
		return
	}
	s.conn = newSimConn(s.simOrigin, run)
	s.conn.onPush = s.onPush
	s.isUnhealthy = false
	s.checkAt = time.Now().Add(simBeat)
	s.redoAt = time.Now()
	if s.sdk == simJava {
		s.redoAt = s.redoAt.Add(between(s.random, 0, simJavaRedo))
	}
	s.notef("opens %v", s.conn)
}

func (s *simSDK) serve(d time.Duration) {
	moveTo, asked := s.conn.serve(d)
	switch {
	case asked:
		s.notef("is redirected, and closes %v", s.conn)
		if n := slices.IndexFunc(s.world.machines, func(m *simMachine) bool { return m.clientAddress() == moveTo }); n >= 0 {
			s.next = n
		}
		s.abandon(s.conn, true, 0)
		s.conn = nil
	case s.conn.isReset():
		s.giveUp()
	case !time.Now().Before(s.checkAt):
		s.checkHealth()
	}
}

func (s *simSDK) checkHealth() {
	s.checkAt = time.Now().Add(simBeat)
	s.ask(grpcv2.HealthCheck, grpcv2.AppendBare(nil))
}

// ask makes a call, and gives the connection up if it fails. Only [simOldGo] keeps its connection after a timeout.
func (s *simSDK) ask(kind string, body []byte) (answer grpcv2.Answer, ok bool) {
	if s.sdk == simOldGo && !s.awaitServer(kind, body) {
		return answer, false
	}
	answer, ok = s.conn.ask(kind, body)
	if !ok {
		s.giveUp()
	}
	return answer, ok
}

func (s *simSDK) giveUp() {
	s.notef("gives up %v", s.conn)
	s.conn.isGivenUp.Store(true)
	s.former = append(s.former, s.conn)
	s.conn = nil
}

// changeMember connects to a random member although the connection works. The former member hears nothing
// more, and may learn of the close only after seconds.
func (s *simSDK) changeMember() {
	if s.conn != nil {
		delay := pick(s.random, 0, between(s.random, 0, 6*time.Second))
		s.notef("leaves %v, whose close takes %v", s.conn, delay)
		s.abandon(s.conn, true, delay)
		s.conn = nil
	}
	s.next = s.random.IntN(len(s.world.machines))
	time.Sleep(100 * time.Millisecond)
	s.connect()
}

// end ends the process. The servers learn of that only if it closes its connections.
func (s *simSDK) end(closes bool) {
	if s.conn != nil {
		s.former = append(s.former, s.conn)
		s.conn = nil
	}
	s.leaveFormer(closes)
}

func (s *simSDK) leaveFormer(closes bool) {
	for _, conn := range s.former {
		s.abandon(conn, closes, 0)
	}
	s.former = nil
}

func (s *simSDK) abandon(conn *simConn, closes bool, after time.Duration) {
	conn.isGivenUp.Store(true)
	s.world.clients.Go(func() {
		time.Sleep(after)
		conn.linger(closes, func() {})
	})
}
