package traffic

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Objections returns what the plan would lose. [ProxyObjections] has what only shows after a drain.
func (p *Plan) Objections() (found []confirm.Objection) {
	if p.IsVacant && p.IsEmpty() {
		found = append(found, vacantAddress(p.address))
	}
	if p.address == (Address{}) { // whoever names instances has seen the others
		return found
	}
	for _, step := range p.Steps {
		if step.IsLast {
			found = append(found, lastInstance(step.Service))
		}
	}
	return slices.Compact(found)
}

// guarded returns the services that must keep an available instance, although others change them at the same time.
func (p *Plan) guarded(accepted confirm.Accepted) []registry.ServiceKey {
	if p.address == (Address{}) {
		return nil
	}
	services := p.services()
	open := openSubjects(lastInstances(services), accepted)
	return slices.DeleteFunc(services, func(key registry.ServiceKey) bool { return !open[serviceSubject(key)] })
}

// Awaited returns an awaited instance of each service that the plan would empty, unless that is accepted. It returns none
// if one of these services has no such instance, because waiting would not help then.
func (p *Plan) Awaited(accepted confirm.Accepted) (awaited []Interrupted) {
	open := openSubjects(p.Objections(), accepted)
	for _, step := range p.Steps {
		switch {
		case !step.IsLast || !open[serviceSubject(step.Service)]:
		case step.awaited == nil:
			return nil
		default:
			awaited = append(awaited, Interrupted{Service: step.Service, Instance: step.awaited.Key(), IsAwaited: true})
		}
	}
	return slices.Compact(awaited)
}

func openSubjects(found []confirm.Objection, accepted confirm.Accepted) map[string]bool {
	subjects := map[string]bool{}
	for _, o := range accepted.Open(found) {
		subjects[o.Subject] = true
	}
	return subjects
}

// objections returns what speaks against stopping the process at an address now.
func (s *RestartState) objections(a Address) (found []confirm.Objection) {
	isHeld := s.Drained && !slices.ContainsFunc(s.Instances, func(i SignsOfLife) bool { return !i.Instance.Drained })
	switch {
	case isHeld:
	case s.IsVacant:
		found = append(found, vacantAddress(a))
	case s.HasStopped:
		address := a.markKey().Address()
		found = append(found, confirm.Objection{Kind: confirm.StoppingProcess, Subject: address, Why: phrase.New("process-stopping",
			"%{address}s stopped and registered again during the wait, so it may receive calls", "{address} 在等待期间停止后又重新注册，可能仍会收到调用。", address)})
	}
	for _, key := range s.LastOf {
		subject := serviceSubject(key)
		found = append(found, confirm.Objection{Kind: confirm.LastInstance, Subject: subject, Why: phrase.New("none-stayed-available",
			"no other instance of %{service}s stayed available during the wait", "等待期间，{service} 没有其他实例一直可用。", subject)})
	}
	return found
}

func serviceSubject(key registry.ServiceKey) string {
	return key.Namespace + "/" + key.Group + "/" + key.Name
}

func lastInstance(key registry.ServiceKey) confirm.Objection {
	subject := serviceSubject(key)
	return confirm.Objection{Kind: confirm.LastInstance, Subject: subject, Why: phrase.New("last-instances",
		"%{service}s would lose its last available instance", "{service} 将失去最后一个可用实例。", subject)}
}

func lastInstances(services []registry.ServiceKey) (found []confirm.Objection) {
	for _, key := range services {
		found = append(found, lastInstance(key))
	}
	return found
}

func vacantAddress(a Address) confirm.Objection {
	address := a.markKey().Address()
	return confirm.Objection{Kind: confirm.VacantAddress, Subject: address, Why: phrase.New("address-vacant",
		"no instance is registered at %{address}s, so either the process is down or the address is wrong",
		"{address} 上没有注册任何实例：进程已停止，或者地址有误。", address)}
}
