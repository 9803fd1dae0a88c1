package compat

import (
	"fmt"
	"slices"
	"syscall"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// labFault is something that goes wrong in a [lab].
type labFault struct {
	name  string
	begin func(l *lab, victim *labHost) (end func())
	// round replaces begin for a fault that has a round of its own.
	round func(*faultRun)
}

func labFaults() []labFault {
	return []labFault{
		{name: "isolated member", begin: isolateMember},
		{name: "isolated machine", begin: isolateMachine},
		{name: "separated members", begin: func(l *lab, _ *labHost) func() { return l.drop("forward", "meta l4proto tcp") }},
		{name: "broken link", begin: breakLink},
		{name: "closed port", begin: closePort},
		{name: "loss of 10 %", begin: losePackets(10)},
		{name: "loss of 30 %", begin: losePackets(30)},
		{name: "kill", begin: stopWith(syscall.SIGKILL)},
		{name: "restart", begin: stopWith(syscall.SIGTERM)},
		{name: "pause", begin: pauseMember},
		{name: "proxy HAProxy", round: restartProxy("haproxy")},
		{name: "proxy nginx", round: restartProxy("nginx")},
	}
}

// isolateMember cuts a member off from the others, but not from the clients.
func isolateMember(l *lab, h *labHost) (end func()) {
	return l.drop("forward", "ip saddr "+h.ip, "ip daddr "+h.ip)
}

// isolateMachine cuts a member off from the others and from the clients.
func isolateMachine(l *lab, h *labHost) (end func()) {
	return l.drop("prerouting", "ip saddr "+h.ip)
}

// breakLink cuts the link between a member and the next one.
func breakLink(l *lab, h *labHost) (end func()) {
	next := l.hosts[(slices.Index(l.hosts, h)+1)%len(l.hosts)]
	const match = "ip saddr %s ip daddr %s"
	return l.drop("forward", fmt.Sprintf(match, h.ip, next.ip), fmt.Sprintf(match, next.ip, h.ip))
}

// closePort lets no other member connect to a member. It can still connect to them.
func closePort(l *lab, h *labHost) (end func()) {
	return l.drop("forward", "ip daddr "+h.ip+" tcp dport "+clusterPort)
}

// losePackets drops a share of the packets between all members.
func losePackets(percent int) func(*lab, *labHost) func() {
	return func(l *lab, _ *labHost) func() {
		return l.drop("forward", fmt.Sprint("numgen random mod 100 < ", percent))
	}
}

func stopWith(signal syscall.Signal) func(*lab, *labHost) func() {
	return func(l *lab, h *labHost) func() {
		h.process.Stop(signal)
		l.record.Add(listtest.Exit{Machine: h.name})
		return func() { l.start(h) }
	}
}

func pauseMember(_ *lab, h *labHost) (end func()) {
	h.process.Signal(syscall.SIGSTOP)
	return func() { h.process.Signal(syscall.SIGCONT) }
}
