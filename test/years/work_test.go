package years

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
)

// work does the ordinary work of some minutes, with new names and addresses. Afterwards there are as many processes,
// configurations and users as before.
func (l *life) work() {
	l.partition()
	l.restartMember()
	l.renewVeterans()
	l.ageRevisions()
	revision := l.deployDubbo()
	l.changeConfigs()
	l.changeUsers()
	token := l.createToken(time.Minute)
	l.expectToken(token, true)
	l.usePersistentInstance()
	l.drainAndExpire()
	l.outage()
	l.expectToken(token, false)
	l.expectToken(l.lastingToken, true)
	if l.members[leader].configs.Peek(revision).Live("") == nil {
		l.fatalf("the Dubbo revision in use is gone")
	}
}

func operator() command.Cause { return command.Cause{Kind: command.CauseRequest, Actor: "operator"} }

// partition cuts a member off for so long that the leader gives up its connections. The log must order the changes that
// the member has made alone by their time.
func (l *life) partition() {
	l.cut(l.members[cutOff])
	moved := l.startHTTP(serviceNamed("search"), cutOff)
	stopped := l.startHTTP(serviceNamed("search"), cutOff)
	stayed := l.startHTTP(serviceNamed("search"), leader)
	connected := l.startGRPC(serviceNamed("search"), cutOff)
	l.pass(20 * time.Second)
	moved.place = leader
	l.register(moved)
	stopped.place = leader
	l.stop(stopped)
	stayed.place = cutOff
	l.register(stayed)
	l.pass(reconnectTime - 20*time.Second + 2*tick)
	l.heal(l.members[cutOff], l.steps%2 == 0)
	l.pass(tick)
	l.expectListed()
	for _, p := range []*process{moved, stayed, connected} {
		l.stop(p)
	}
}

// restartMember restarts a member, whose gRPC clients connect again.
func (l *life) restartMember() {
	l.restart()
	for _, p := range l.running {
		if p.place == restarting && p.connection != "" {
			p.connection = l.connect(p.place)
			l.register(p)
		}
	}
}

// renewVeterans lets the processes that run for all ten years register again when they are due.
func (l *life) renewVeterans() {
	for _, v := range l.veterans {
		if time.Since(v.registeredAt) >= v.period {
			l.register(v.process)
		}
	}
	l.pass(tick)
	l.expectListed()
}

// ageRevisions stands for the leader's hourly rounds since the last step.
func (l *life) ageRevisions() {
	m := l.members[leader]
	named, _ := m.revisionsInUse()
	for range 2 {
		l.must(m.configs.AgeRevisions(l.t.Context(), named, 30*day))
	}
}

// deployDubbo replaces a provider by one with a new revision, and returns the key of that revision.
func (l *life) deployDubbo() catalog.Key {
	key := configNamed("billing")
	key.Group = fmt.Sprintf("%032x", l.next())
	l.write(catalog.Change{Key: key, Content: `{"app":"billing","revision":"` + key.Group + `","services":{}}`})
	former := l.provider
	l.provider = l.start(&process{service: serviceNamed("billing"), place: leader, connection: l.connect(leader), revision: key.Group})
	if former != nil {
		l.stop(former)
	}
	return key
}

func configNamed(name string) catalog.Key {
	return catalog.Key{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, DataID: name}
}

// changeConfigs publishes new versions of a lasting configuration, and creates and deletes another one.
func (l *life) changeConfigs() {
	lasting := configNamed("billing.properties")
	passing := catalog.Key{Namespace: l.newName("trial"), Group: l.newName("group"), DataID: l.newName("flags")}
	l.write(catalog.Change{Key: passing, Content: "on"})
	for _, m := range l.members {
		listener := m.configs.NewListener(catalog.Client{Address: l.provider.ip, App: "billing", GRPC: true}, 0, func() {})
		_, err := listener.Listen(l.t.Context(), []configs.Known{{Key: lasting}, {Key: passing}})
		l.must(err)
		l.write(catalog.Change{Key: lasting, Content: l.newName("pool=size")})
		listener.Fetched(lasting, m.configs.Peek(lasting).Live(""))
		l.atEnd = append(l.atEnd, listener.Close)
	}
	l.write(catalog.Change{Key: passing, Action: catalog.Delete})
}

// write changes a configuration, and checks that all members serve the result.
func (l *life) write(change catalog.Change) {
	l.t.Helper()
	_, err := l.members[l.steps%len(l.members)].configs.WriteOne(l.t.Context(), change, catalog.Author{User: l.newName("author")})
	l.must(err)
	for _, m := range l.members {
		answer, err := m.configs.Read(l.t.Context(), change.Key, &catalog.Client{Address: l.newAddress()})
		l.must(err)
		got := ""
		if answer.Version != nil {
			got = answer.Version.Content
		}
		if got != change.Content {
			l.fatalf("%s serves %q as %s, want %q", m.run.Member, got, change.Key, change.Content)
		}
	}
}

// changeUsers adds a user with a role and an access key, deletes them, and rotates the signing key.
func (l *life) changeUsers() {
	ctx := l.t.Context()
	accounts := l.members[leader].accounts
	user := l.newName("user")
	role := l.newName("role")
	l.must(accounts.ImportUser(ctx, operator(), user, l.passwordHash))
	l.must(accounts.AddRole(ctx, operator(), role, user))
	l.must(accounts.AddPermission(ctx, operator(), auth.Permission{Role: role, Resource: "public:*:*", Action: "r"}))
	_, err := accounts.CreateAccessKey(ctx, l.administrator(), user, "")
	l.must(err)
	l.expectUser(user, true)
	l.must(accounts.DropRole(ctx, operator(), role, ""))
	l.must(accounts.DeleteUser(ctx, operator(), user))
	l.expectUser(user, false)
	l.must(accounts.RotateKey(ctx, operator()))
}

// administrator is like [operator], but first makes that user an administrator, who may create credentials.
func (l *life) administrator() command.Cause {
	cause := operator()
	accounts := l.members[leader].accounts
	if !accounts.HasUser(cause.Actor) {
		l.must(accounts.ImportUser(l.t.Context(), cause, cause.Actor, l.passwordHash))
		l.must(accounts.AddRole(l.t.Context(), cause, auth.AdminRole, cause.Actor))
	}
	return cause
}

func (l *life) expectUser(name string, want bool) {
	l.t.Helper()
	for _, m := range l.members {
		if got := m.accounts.HasUser(name); got != want {
			l.fatalf("%s has the user: %v, want %v", m.run.Member, got, want)
		}
	}
}

func (l *life) createToken(ttl time.Duration) string {
	grants := []auth.Grant{{Resource: "public:*:*", Action: "r"}}
	token, _, err := l.members[leader].accounts.CreateToken(l.t.Context(), l.administrator(), l.newName("pipeline"), grants, ttl)
	l.must(err)
	return token
}

func (l *life) expectToken(token string, isValid bool) {
	l.t.Helper()
	for _, m := range l.members {
		_, err := m.guard.Identify(auth.Credentials{Token: token, Address: netip.MustParseAddr(l.newAddress())})
		if (err == nil) != isValid {
			l.fatalf("%s answers a token with %v, want it to be valid: %v", m.run.Member, err, isValid)
		}
	}
}

// usePersistentInstance registers and deregisters the only instance of a new service.
func (l *life) usePersistentInstance() {
	p := &process{service: serviceNamed(l.newName("database")), ip: l.newAddress()}
	instance := p.instance()
	instance.Ephemeral = false
	core := l.members[cutOff].core
	l.must(core.Register(l.t.Context(), operator(), naming.Registration{Service: p.service, Instance: instance}))
	l.expectAvailable(p, true)
	l.must(core.Deregister(l.t.Context(), operator(), p.service, p.key(), false))
}

// drainAndExpire takes instances out of traffic for a while. One that is disabled for good then expires.
func (l *life) drainAndExpire() {
	ctx := l.t.Context()
	controller := l.members[cutOff].traffic
	drained := l.veterans[0].process
	maintained := l.startGRPC(drained.service, leader)
	disabled := l.startHTTP(drained.service, cutOff)
	carry := func(plan *traffic.Plan, err error) {
		l.must(err)
		l.must(controller.Carry(ctx, operator(), plan, nil))
	}
	const limit = 20 * time.Second
	everywhere := func(registry.ServiceKey) bool { return true }
	carry(controller.PlanInstances(ctx, traffic.Order{Action: traffic.Drain, For: limit}, drained.service, []registry.InstanceKey{drained.key()}))
	maintenance := traffic.Order{Action: traffic.Maintain, For: limit, Reason: "new kernel"}
	carry(controller.PlanAddress(ctx, maintenance, traffic.Address{IP: maintained.ip}, everywhere))
	carry(controller.PlanInstances(ctx, traffic.Order{Action: traffic.Disable}, disabled.service, []registry.InstanceKey{disabled.key()}))
	l.kill(disabled)
	l.pass(limit - tick)
	for _, p := range []*process{drained, maintained, disabled} {
		l.expectAvailable(p, false)
	}
	l.pass(limit + tick)
	l.expectAvailable(drained, true)
	l.expectAvailable(maintained, true)
	l.stop(maintained)
	l.pass(tick)
	l.expectListed()
}

func (l *life) expectAvailable(p *process, want bool) {
	l.t.Helper()
	for _, m := range l.members {
		_, instance, err := m.core.Find(p.service, p.key())
		l.must(err)
		if got := instance.IsAvailable(); got != want {
			l.fatalf("at %s, %s of %s is available: %v, want %v", m.run.Member, p.ip, p.service.Name, got, want)
		}
	}
}

// outage kills a lasting application that has callers, and a new one that must run. The first one comes back. The
// second one is silenced, and then resolved.
func (l *life) outage() {
	ctx := l.t.Context()
	desk := l.members[leader].desk
	user := triage.User{Rights: auth.Unrestricted("").Rights(), Cause: operator()}
	job := registry.ServiceKey{Namespace: l.newName("batch"), Group: l.newName("group"), Name: l.newName("job")}
	app := opsv1.ApplicationName{Namespace: job.Namespace, Group: job.Group, Application: job.Name}
	worker := l.startGRPC(job, cutOff)
	l.must(desk.SetMustRun(ctx, user, app, true))
	_, err := desk.Silence(ctx, user, triage.Request{SilenceScope: opsv1.SilenceScope{Namespace: job.Namespace}, For: time.Hour, Reason: "a trial"})
	l.must(err)
	for place := range l.members {
		l.subscribe(l.checkout.service, place)
	}
	l.pass(2 * tick)
	l.takeNotifications()

	l.kill(l.checkout)
	l.kill(worker)
	l.pass(30 * time.Second)
	l.expectDown("checkout", job.Name)
	if sent := l.takeNotifications(); !strings.Contains(sent, "checkout") || strings.Contains(sent, job.Name) {
		l.fatalf("want a notification of checkout, and none of the silenced job, but got %q", sent)
	}

	_, err = desk.Resolve(ctx, user, triage.Target{Name: job.Name, Namespace: job.Namespace}, "the trial is over")
	l.must(err)
	l.must(desk.SetMustRun(ctx, user, app, false))
	l.checkout = l.startGRPC(l.checkout.service, leader)
	l.pass(2*time.Minute + 3*tick)
	l.expectDown()
	if sent := l.takeNotifications(); !strings.Contains(sent, "checkout") {
		l.fatalf("want a notification of the recovery of checkout, but got %q", sent)
	}
}

// subscribe adds a caller of a service, which stays until the work ends.
func (l *life) subscribe(service registry.ServiceKey, place int) {
	sub := &registry.Subscriber{Service: service, Protocol: registry.ProtocolGRPC, App: l.newName("caller")}
	sub.Client = l.connect(place)
	sub.Addr = netip.AddrPortFrom(netip.MustParseAddr(l.newAddress()), 8080)
	l.must(l.members[place].core.Subscribe(l.t.Context(), command.Cause{Kind: command.CauseRequest}, sub))
	l.atEnd = append(l.atEnd, func() { l.hangUp(place, sub.Client) })
}

// expectDown checks that these applications are down, and that no member has other problems than notes.
func (l *life) expectDown(apps ...string) {
	l.t.Helper()
	var want []string
	for _, app := range apps {
		want = append(want, opsv1.KindServiceDown+" of "+app)
	}
	for _, m := range l.members {
		var got []string
		for _, p := range m.monitor.List().Problems {
			if p.Severity != problem.Note {
				got = append(got, p.Kind+" of "+p.App())
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			l.fatalf("%s has the problems %q, want %q", m.run.Member, got, want)
		}
	}
}
