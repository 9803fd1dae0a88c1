package detect

import (
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

func serviceKey(app application.Key, name string) registry.ServiceKey {
	return registry.ServiceKey{Namespace: app.Namespace, Group: app.Group, Name: name}
}

func serviceSubject(key registry.ServiceKey) string {
	return key.Namespace + "/" + key.Group + "/" + key.Name
}

func kindOf(state judge.State) string {
	if !state.IsDown() {
		return opsv1.KindServiceDegraded
	}
	return opsv1.KindServiceDown
}

// serviceProblem returns a problem of a service without texts, and the service's name for them.
func serviceProblem(kind string, severity problem.Severity, key registry.ServiceKey) (problem.Problem, problem.Text) {
	service := problem.Service(key)
	return problem.Problem{
		Kind: kind, Severity: severity, Subject: serviceSubject(key), Service: &service,
		Command: cmdline.Format("why", problem.ScopeFlags(key.Namespace, key.Group), key.Name),
	}, problem.ServiceName(service)
}

func asService(name problem.Text) problem.Text { return problem.Textf("Service %s", "服务 %s", name) }

func asApplication(app application.Key) problem.Text {
	return problem.Textf("Application %s", "应用 %s", problem.ServiceName(problem.Service(app)))
}

// markIncident sets the fields that all entries of an incident share, except for [problem.Problem.Incident].
func markIncident(p *problem.Problem, in *judge.Incident) {
	p.Application = in.App.Name
	p.Since = time.UnixMilli(in.Since)
	p.Bad = time.Duration(in.BadTime) * time.Millisecond
	p.Failures = in.Failures
	p.Hosts = slices.Clip(in.Hosts)
	p.Down = in.State.IsDown()
	p.DownTime = time.Duration(in.DownTime) * time.Millisecond
	p.Processes = in.Up
	if in.Cluster != registry.DefaultCluster {
		p.Cluster = in.Cluster
	}
}

// appendIncident appends the problems for some entries of an incident, and for the versions that it suspects.
func (m *Monitor) appendIncident(list []problem.Problem, in *judge.Incident, entries []*judge.Entry) []problem.Problem {
	for _, s := range in.Suspects {
		p := m.suspectProblem(s)
		p.Incident = in.App.String()
		markIncident(&p, in)
		p.Severity = in.Severity
		p.Recovering = in.Recovering
		if p.IsCalm() {
			p.Advice = problem.Text{}
			p.Command = ""
		}
		list = append(list, p)
	}
	link := m.linkVersions(in)
	for _, e := range entries {
		w := m.wordingOf(in, e)
		p := w.problem
		markIncident(&p, in)
		p.Recovering = e.Recovering
		p.Cause = problem.Join(p.Cause, m.describeKeptOut(in.App, e), describeRepeats(in, e))
		p.Extent = problem.Extent{Harm: harmOf(e, in.Lost), Outages: countedOutages(in, e)}
		if e.State == judge.InterfaceDropped {
			p.AppSummary = summaryOfDropped(in)
		}
		p.Advice = m.refusalOf(serviceKey(in.App, e.Service), e.Last).adviceOr(p.Advice, m.cfg.Now())
		if e.Recovering {
			p.Summary = summaryOfRecovering(w.subject, e, &p)
			p.Advice = adviceOfRecovering(e, &p)
		}
		if e.Recovering && p.AppSummary.EN != "" {
			p.AppSummary = summaryOfRecovering(asApplication(in.App), e, &p)
		}
		list = append(list, p)
		link.addTo(&list[len(list)-1])
	}
	return list
}

// summaryOfRecovering says in the past tense what was wrong with a service or its application.
func summaryOfRecovering(subject problem.Text, e *judge.Entry, p *problem.Problem) problem.Text {
	downTime := max(p.DownTime.Round(time.Second), time.Second)
	past := problem.Textf("%s was down%s for %v", "%s %s曾中断 %v", subject, clusterOf(e), downTime)
	present := problem.Textf("runs again", "现已恢复运行")
	switch {
	case e.IsLoop:
		past = problem.Textf("%s had connections that kept ending", "%s 的连接曾反复断开", subject)
		present = problem.Textf("is connected again", "现已重新连接")
	case e.State == judge.Degraded:
		past = problem.Textf("%s was degraded", "%s 曾部分不可用", subject)
		present = problem.Textf("is recovering", "正在恢复")
	case e.State == judge.InterfaceDropped:
		past = problem.Textf("%s had an interface without a provider", "%s 曾有接口缺少提供者", subject)
		present = problem.Textf("provides that interface again", "现已恢复")
	case p.HasRelapsed():
		past = problem.Textf("%s has gone down%s %d times", "%s %s已中断 %d 次", subject, clusterOf(e), p.Failures)
		present = problem.Textf("runs at the moment", "目前暂时在运行")
	}
	if !e.IsServed {
		return problem.Textf("%s.", "%s。", past)
	}
	return problem.Textf("%s, and %s.", "%s，%s。", past, present)
}

// adviceOfRecovering returns the advice for a service that is well at the moment. A calm problem needs none.
func adviceOfRecovering(e *judge.Entry, p *problem.Problem) problem.Text {
	switch {
	case p.IsCalm():
		return problem.Text{}
	case e.IsLoop:
		return adviceOf(e)
	}
	return problem.Textf("Read the application's log to see why it keeps going down.", "请查看应用日志，了解它反复中断的原因。")
}

// clusterOf names the empty cluster of an entry, if other clusters have instances.
func clusterOf(e *judge.Entry) problem.Text {
	if !e.IsPartial {
		return problem.Text{}
	}
	return problem.Textf(" in the cluster %s", "的集群 %s ", e.Clusters)
}

// summaryOfDropped names the first of the interfaces that an application has dropped, and counts the others.
func summaryOfDropped(in *judge.Incident) problem.Text {
	var names []string
	for _, e := range in.Entries {
		if e.State == judge.InterfaceDropped {
			names = append(names, e.Service)
		}
	}
	dropped := problem.Enumerate([]string{slices.Min(names)}, len(names))
	return problem.Textf("%s no longer provides %s.", "%s 不再提供 %s。", asApplication(in.App), dropped)
}

// summaryOfApplication says what is wrong with an application. It is empty if the application runs, and only the
// service is down.
func summaryOfApplication(app application.Key, e *judge.Entry, lost, size int) problem.Text {
	if e.HasProcess && !e.IsPartial {
		return problem.Text{}
	}
	return summaryOf(asApplication(app), e, lost, size)
}

// summaryOf says what is wrong with a service or its application. lost and size count processes.
func summaryOf(subject problem.Text, e *judge.Entry, lost, size int) problem.Text {
	where := clusterOf(e)
	switch {
	case e.IsLoop && e.State == judge.Degraded:
		return problem.Textf("%s may be degraded: %d of %d processes have failed or have connections that keep ending.",
			"%[1]s 可能部分不可用：%[3]d 个进程中有 %[2]d 个故障或连接反复断开。", subject, lost, size)
	case e.IsLoop:
		return problem.Textf("%s may be down%s: its connections keep ending.", "%s %s可能不可用：其连接反复断开。", subject, where)
	case e.State == judge.Degraded && e.Severity == problem.Note:
		return problem.Textf("%s has lost %d of %d processes.", "%[1]s 的 %[3]d 个进程减少了 %[2]d 个。", subject, lost, size)
	case e.State == judge.Degraded:
		return problem.Textf("%s is degraded: %d of %d processes have failed.", "%[1]s 部分不可用：%[3]d 个进程中有 %[2]d 个故障。", subject, lost, size)
	case e.State == judge.AllLost && !e.Last.IsLoss():
		return problem.Textf("%s is down: %d processes are lost, and the rest were stopped.", "%s 不可用：%d 个进程已丢失，其余已停止。", subject, lost)
	case e.State == judge.AllLost:
		return problem.Textf("%s is down: all %d processes are lost.", "%s 不可用：全部 %d 个进程都已丢失。", subject, lost)
	case e.State == judge.InterfaceDropped:
		return problem.Textf("%s is no longer provided.", "%s 已不再被提供。", subject)
	case e.State == judge.ServedElsewhere:
		return problem.Textf("%s is down at this site%s. Its callers get instances from the site %s.", "%s %s在本站点不可用，目前由站点 %s 提供。", subject, where, e.Site)
	case e.IsMarked:
		return problem.Textf("%s is down: it is marked as must-run, and has no available process.", "%s 不可用：它被标记为必须运行，但没有可用进程。", subject)
	case !e.HasCallers:
		return problem.Textf("%s is down%s: it has no available instance, and no callers at present.", "%s %s不可用：没有可用实例，目前也没有调用方。", subject, where)
	case e.State == judge.EmptyAfterStop && e.IsIdle:
		return problem.Textf("%s is down%s: it has no available instance, but had a caller in the last 2 minutes.", "%s %s不可用：没有可用实例，但最近 2 分钟内有过调用方。", subject, where)
	case e.State == judge.EmptyAfterStop, e.HasInstances: // the protect threshold may list unhealthy instances
		return problem.Textf("%s is down%s: it has no available instance, but still has callers.", "%s %s不可用：没有可用实例，但仍有调用方。", subject, where)
	case e.IsPartial:
		return problem.Textf("%s is down%s: callers that ask for this cluster get no instance.", "%s %s不可用：指定该集群的调用方获取不到任何实例。", subject, where)
	}
	return problem.Textf("%s is down: its callers get no instance.", "%s 不可用：调用方获取不到任何实例。", subject)
}

// harmOf ranks the texts of [summaryOf]. A degraded service is ranked by its lost processes, and one that is down by what its callers suffer.
// If all callers suffer, the outage of the whole application ranks above that of one service.
// The history stores the ranks, so they must keep their numbers.
func harmOf(e *judge.Entry, lost int) int64 {
	const (
		mayBeServed = iota
		withoutCallers
		allLost
		someCallers
		allCallers
		wholeApplication
	)
	switch {
	case !e.State.IsDown():
		return int64(lost)
	case e.IsLoop, e.State == judge.ServedElsewhere:
		return mayBeServed
	case e.State == judge.AllLost:
		return allLost
	case !e.HasCallers:
		return withoutCallers
	case e.IsPartial, e.State == judge.EmptyAfterStop && e.IsIdle:
		return someCallers
	case e.HasProcess:
		return allCallers
	}
	return wholeApplication
}

func (m *Monitor) causeOf(app application.Key, e *judge.Entry) problem.Text {
	service := serviceKey(app, e.Service)
	return causeOf(app, e, m.refusalOf(service, e.Last), m.describeMaintenance(service, e.Last))
}

// causeOf says why an entry is bad. refused may be nil, and maintenance empty.
func causeOf(app application.Key, e *judge.Entry, refused *refusal, maintenance problem.Text) problem.Text {
	d := e.Last
	var cause problem.Text
	switch {
	case e.State == judge.InterfaceDropped:
		return problem.Textf("The newer processes of %s do not register the interface, but consumers have subscribed to it. "+
			"This may be harmless, because Dubbo consumers also subscribe to interfaces that they never call.",
			"应用 %s 的新进程没有注册该接口，但有消费者订阅过它。Dubbo 消费者即使从不调用也会订阅。", app.Name)
	case d.How == judge.Absent:
		return problem.Textf("No process has registered, or all processes are unavailable.", "没有进程注册，或所有进程都不可用。")
	case isDrainedByRestore(d):
		cause = problem.Textf("The last instance, %s, was taken out of traffic by the restore of a backup.", "最后一个实例 %s 因恢复备份而被摘除流量。", addressOf(d))
	case isOutAfterRestore(e):
		cause = problem.Textf("No instance has been available since the backup was restored.", "数据恢复之后没有任何可用的实例。")
	case d.How == judge.Restored:
		return problem.Textf("No instance has registered since the backup was restored.", "数据恢复之后没有任何实例重新注册。")
	case d.How == judge.Vanished:
		return problem.Textf("The instances disappeared while Rollcall was not watching, for example during its restart.", "其实例在服务端无法观察的期间（例如重启时）消失。")
	case d.How == judge.Unready:
		cause = problem.Textf("Every instance is unhealthy, disabled or set to weight 0.", "没有任何实例处于健康、上线且权重大于 0 的状态。")
	case e.State == judge.Degraded:
		cause = problem.Textf("The last failed process, %s, %s.", "最后一个故障进程 %s %s。", addressOf(d), describeDeparture(d, refused != nil))
	default:
		cause = problem.Textf("The last instance, %s, %s.", "最后一个实例 %s %s。", addressOf(d), describeDeparture(d, refused != nil))
	}
	return problem.Join(cause, refused.describe(d), maintenance)
}

// isOutAfterRestore reports whether a service has been down since a restore although instances are registered.
func isOutAfterRestore(e *judge.Entry) bool {
	return isDrainedByRestore(e.Last) || e.Last.How == judge.Restored && (e.HasInstances || e.KeptOutAt != "")
}

// isDrainedByRestore reports whether the restore of a running server has left an instance registered, but unavailable.
func isDrainedByRestore(d *judge.Departure) bool {
	return d.How == judge.Restored && d.IP != "" && !d.Removed
}

// describeKeptOut names the network in maintenance in which a process has registered, unless the cause names it already.
func (m *Monitor) describeKeptOut(app application.Key, e *judge.Entry) problem.Text {
	if e.KeptOutAt == "" || e.Recovering {
		return problem.Text{}
	}
	network := m.describeMaintenance(serviceKey(app, e.Service), &judge.Departure{IP: e.KeptOutAt})
	if strings.Contains(m.causeOf(app, e).EN, network.EN) {
		return problem.Text{}
	}
	return problem.Join(problem.Textf("A process has registered at %s, but gets no calls.", "有进程在 %s 注册，但不会收到调用。", e.KeptOutAt), network)
}

// describeMaintenance says who keeps the address of a departure out of traffic, if anybody does.
func (m *Monitor) describeMaintenance(service registry.ServiceKey, d *judge.Departure) problem.Text {
	mark := m.cfg.Registry.MarkOf(service, &registry.Instance{IP: d.IP, Port: d.Port})
	if mark == nil {
		return problem.Text{}
	}
	text := problem.Textf("%s is in maintenance", "%s 正在维护", mark.Address())
	if mark.IsNetwork() {
		text = problem.Textf("The network %s", "网段 %s", text)
	}
	if mark.Author != "" {
		text = problem.Textf("%s, started by %s", "%s（由 %s 发起）", text, mark.Author)
	}
	if mark.Reason != "" {
		text = problem.Textf("%s: “%s”", "%s：“%s”", text, mark.Reason)
	}
	return problem.Textf("%s.", "%s。", text)
}

// countedOutages returns the number that [describeRepeats] states, or 0 if it says nothing.
func countedOutages(in *judge.Incident, e *judge.Entry) int {
	if in.Failures < 2 || e.IsLoop {
		return 0
	}
	return in.Failures
}

func describeRepeats(in *judge.Incident, e *judge.Entry) problem.Text {
	if countedOutages(in, e) == 0 {
		return problem.Text{}
	}
	took := (time.Duration(in.Last.At-in.Since) * time.Millisecond).Round(time.Second)
	return problem.Textf("The application has gone down %d times in %s.", "该应用在 %[2]s 内已经中断 %[1]d 次。", in.Failures, took)
}

func adviceOf(e *judge.Entry) problem.Text {
	switch d := e.Last; {
	case e.IsLoop:
		return problem.Textf("Read the application's log to see whether it crashes. "+
			"If it does not, check its proxy or NAT gateway for restarts and connection timeouts.",
			"请查看应用日志，确认它是否在崩溃。如果没有，请检查其代理或 NAT 网关是否在重启，或设置了连接超时。")
	case e.State == judge.Degraded:
		return problem.Textf("Check the logs, machines and network of the failed processes. Make sure that the remaining processes can handle the load. "+
			"If you have scaled down on purpose, resolve the problem.",
			"请检查故障进程的日志、机器和网络，并确认其余进程能否承受负载。如果缩容是有意的，请将该问题标记为符合预期。")
	case e.State == judge.InterfaceDropped:
		return problem.Textf("Deploy a version that provides the interface. If the consumers no longer call the interface, resolve the problem.",
			"请部署提供该接口的版本。如果订阅者已不再调用它，请将该问题标记为符合预期。")
	case !d.Removed && (d.How == judge.Stopped || d.How == judge.Deregistered), isOutAfterRestore(e):
		return problem.Textf("Undrain or enable an instance, or raise its weight above 0. If the outage is intended, resolve the problem.",
			"请恢复一个实例的流量、将其上线，或为其设置权重。如果这是有意的，请将该问题标记为符合预期。")
	case e.IsMarked:
		return problem.Textf("Start the application, or read its log to see why it stopped. If the application is no longer needed, run `rollcall must-run --off APP`.",
			"请启动应用，或查看日志了解其停止的原因。如果不再需要它，请用 `rollcall must-run --off APP` 取消标记。")
	}
	return problem.Textf("Start the application, or read its log to see why it stopped. If the service is no longer needed, resolve the problem or delete the service.",
		"请启动应用，或查看日志了解其停止的原因。如果不再需要该服务，请将该问题标记为符合预期或删除该服务。")
}

// unlistedProblem counts the services of a namespace that the list does not name. Users see it if they
// may read the first of them. Without a namespace, it is a problem of the server.
func unlistedProblem(namespace string, services *unlistedServices) problem.Problem {
	p, name := serviceProblem(opsv1.KindServicesUnlisted, services.severity, services.first)
	p.Subject = namespace + "/*"
	p.Extent.Harm = int64(services.count)
	if namespace == "" {
		p.Service = nil
	}
	p.Summary = problem.Textf("At least %d more services are down or degraded, such as %s.", "另有至少 %d 个服务不可用或部分不可用，例如 %s。", services.count, name)
	p.Cause = problem.Textf("These services are not listed one by one, because the problem list is full.", "问题列表已满，因此没有逐个列出。")
	p.Advice = problem.Textf("Look for a common cause, such as a network or data centre outage. `rollcall history` shows which instances were removed.",
		"请查找共同的原因，例如网络或机房故障。`rollcall history` 会显示哪些实例被移除了。")
	return p
}

// pendingNote returns the note for an entry that becomes a warning if it lasts.
func (m *Monitor) pendingNote(note *judge.Incident, e *judge.Entry) problem.Problem {
	p, name := serviceProblem(opsv1.KindServiceShrunk, problem.Note, serviceKey(note.App, e.Service))
	p.Application = note.App.Name
	p.Incident = note.App.String()
	p.Since = time.UnixMilli(note.Since)
	p.Summary = summaryOf(asService(name), e, note.Lost, note.Size)
	if e.State != judge.InterfaceDropped {
		p.AppSummary = summaryOfApplication(note.App, e, note.Lost, note.Size)
	}
	p.Cause = problem.Join(m.refusalOf(serviceKey(note.App, e.Service), e.Last).describe(e.Last),
		problem.Textf("The severity rises from note to warning unless a new process starts within a minute.", "如果一分钟内没有新进程加入，将升级为警告。"))
	if e.State != judge.Degraded {
		p.Cause = problem.Join(m.causeOf(note.App, e), m.describeKeptOut(note.App, e),
			problem.Textf("The severity rises from note to warning if the problem lasts for a minute.", "持续一分钟将升级为警告。"))
	}
	return p
}

func unknownNote(key registry.ServiceKey) problem.Problem {
	p, name := serviceProblem(opsv1.KindServiceUnknown, problem.Note, key)
	p.Summary = problem.Textf("Service %s has subscribers, but no instance has registered.", "服务 %s 有订阅者，但一直没有实例。", name)
	p.Advice = problem.Textf("This is normal for Dubbo consumers. For other subscribers, check that they use the same service name, group and namespace as the provider.",
		"对 Dubbo 消费者来说这是正常现象。否则请核对提供方的服务名、分组和命名空间。")
	return p
}

func expiryDelayedProblem(key registry.ServiceKey) problem.Problem {
	p, name := serviceProblem(opsv1.KindExpiryDelayed, problem.Warning, key)
	p.Summary = problem.Textf("Many instances of %s stopped sending heartbeats at the same time, so their removal is delayed.", "服务 %s 的大量实例同时失去心跳，已暂缓摘除。", name)
	p.Advice = problem.Textf("Check the network between these instances and Rollcall.", "请检查这些实例与 Rollcall 之间的网络。")
	return p
}
