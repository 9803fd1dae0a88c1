package compat

import (
	"slices"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// restartProxy returns a round in which providers of changingService start behind a proxy, the proxy is killed and
// started again, and the providers deregister. No other fault overlaps, because this proxy checks no member.
func restartProxy(program string) func(*faultRun) {
	return func(r *faultRun) {
		var drivers []string
		for _, d := range chosen(r.t) {
			if d.grpc {
				drivers = append(drivers, d.name)
			}
		}
		if len(drivers) == 0 {
			r.t.Fatal("the restart of a proxy needs an SDK with gRPC; choose one, or other faults")
		}
		if slices.Contains(drivers, goDriver) {
			drivers = append(drivers, goDriver) // for all further providers
		}
		proxy := newBalancer(r.lab, program, r.plan.IntN(2) == 0)
		defer proxy.kill()
		providers := proxy.newProviders(drivers, labInstance(changingService, "", r.guestPort()))
		r.awaitSteady(providers)

		proxy.restart(providers, r.seconds(0, 1, 2), r.pass)
		r.pass(pollWait) // the end of the wait for the old connections must remove nothing
		for _, p := range providers {
			p.complete(listtest.Deregister, p.visit)
			p.stop()
		}
	}
}
