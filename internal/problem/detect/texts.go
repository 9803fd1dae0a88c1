package detect

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/cmdline"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

// scopeFlags returns the flags with which a command finds a name.
func scopeFlags(namespace, group string) []string {
	flags := []string{"--namespace", namespace}
	if group != registry.DefaultGroup {
		flags = append(flags, "--group", group)
	}
	return flags
}

func serviceKey(app application.Key, name string) registry.ServiceKey {
	return registry.ServiceKey{Namespace: app.Namespace, Group: app.Group, Name: name}
}

func serviceSubject(key registry.ServiceKey) string {
	return key.Namespace + "/" + key.Group + "/" + key.Name
}

func kindOf(state judge.State) string {
	if state == judge.Degraded {
		return opsv1.KindServiceDegraded
	}
	return opsv1.KindServiceDown
}

// serviceProblem returns a problem of a service without texts, and the service's name for them.
func serviceProblem(kind string, severity problem.Severity, key registry.ServiceKey) (problem.Problem, problem.Text) {
	service := problem.Service(key)
	return problem.Problem{
		Kind: kind, Severity: severity, Subject: serviceSubject(key), Service: &service,
		Command: cmdline.Format("why", scopeFlags(key.Namespace, key.Group), key.Name),
	}, problem.ServiceName(service)
}

func asService(name problem.Text) problem.Text { return problem.Textf("Service %s", "服务 %s", name) }

func asApplication(app application.Key) problem.Text {
	return problem.Textf("Application %s", "应用 %s", problem.ServiceName(problem.Service(app)))
}

// markIncident sets the fields that all entries of an incident share.
func markIncident(p *problem.Problem, in *judge.Incident, hosts []string) {
	p.Application = in.App.Name
	p.Incident = in.App.String()
	p.Since = time.UnixMilli(in.Since)
	p.Bad = time.Duration(in.BadTime) * time.Millisecond
	p.Failures = in.Failures
	p.Hosts = hosts
}

// appendIncident appends the problems for some entries of an incident, and for the versions that it suspects.
func (m *Monitor) appendIncident(list []problem.Problem, in *judge.Incident, entries []*judge.Entry, now int64) []problem.Problem {
	hosts := slices.Clone(in.Hosts)
	for _, s := range in.Suspects {
		p := m.suspectProblem(s)
		markIncident(&p, in, hosts)
		p.Severity = in.State.Severity()
		p.Recovering = in.Recovering
		list = append(list, p)
	}
	link := m.linkVersions(in, now)
	for _, e := range entries {
		p, name := serviceProblem(kindOf(e.State), e.State.Severity(), serviceKey(in.App, e.Service))
		markIncident(&p, in, hosts)
		p.Recovering = e.Recovering
		p.Summary = summaryOf(asService(name), in, e)
		p.AppSummary = summaryOf(asApplication(in.App), in, e)
		p.Cause = problem.Join(causeOf(e), describeRepeats(in))
		p.Advice = adviceOf(e)
		link.addTo(&p)
		list = append(list, p)
	}
	return list
}

func summaryOf(subject problem.Text, in *judge.Incident, e *judge.Entry) problem.Text {
	var where problem.Text
	if e.IsPartial {
		where = problem.Textf(" in the cluster %s", "的集群 %s ", e.Clusters)
	}
	switch e.State {
	case judge.Degraded:
		return problem.Textf("%s is degraded: %d of %d instances have failed.", "%[1]s 部分不可用：%[3]d 个实例中有 %[2]d 个故障。", subject, in.Lost, in.Size)
	case judge.Halted:
		return problem.Textf("%s is down%s: it has no available instance, but still has callers.", "%s %s不可用：没有可用实例，但仍有调用方。", subject, where)
	case judge.Elsewhere:
		return problem.Textf("%s is down here%s, and is served by the site %s.", "%s %s在本站点不可用，目前由站点 %s 提供。", subject, where, e.Site)
	case judge.Gone:
		return problem.Textf("%s is down: all %d instances are lost.", "%s 不可用：全部 %d 个实例都已丢失。", subject, in.Lost)
	default:
		if e.IsPartial {
			return problem.Textf("%s is down%s: callers that ask for it get no instance.", "%s %s不可用：指定该集群的调用方获取不到任何实例。", subject, where)
		}
		return problem.Textf("%s is down: its callers get no instance.", "%s 不可用：调用方获取不到任何实例。", subject)
	}
}

func causeOf(e *judge.Entry) problem.Text {
	d := e.Last
	switch {
	case d.How == judge.Unready:
		return problem.Textf("None of its instances has been healthy, enabled and of a weight above 0.", "没有任何实例处于健康、上线且权重大于 0 的状态。")
	case d.How == judge.Restored:
		return problem.Textf("No instance has come back since the data was restored.", "数据恢复之后没有任何实例重新注册。")
	case d.How == judge.Vanished:
		return problem.Textf("Its instances left while the server could not see how, as during a restart.", "其实例在服务端无法观察的期间（例如重启时）消失。")
	case e.State == judge.Degraded:
		return problem.Join(problem.Textf("No new instances have replaced them.", "没有新实例接替。"),
			problem.Textf("The last one, %s, %s.", "最后一个故障实例 %s %s。", d.Address(), describeDeparture(d)))
	case e.State == judge.Halted && e.Stops > 0:
		return problem.Join(problem.Textf("It was stopped %d times in 10 minutes.", "它在 10 分钟内被停止了 %d 次。", e.Stops),
			problem.Textf("The last instance, %s, %s.", "最后一个实例 %s %s。", d.Address(), describeDeparture(d)))
	case d.AfterLoss:
		return problem.Textf("The last instance, %s, %s. Another instance had failed just before.", "最后一个实例 %s %s。在此之前刚有其他实例发生故障。", d.Address(), describeDeparture(d))
	}
	return problem.Textf("The last instance, %s, %s.", "最后一个实例 %s %s。", d.Address(), describeDeparture(d))
}

// describeDeparture returns the predicate of a sentence about an instance.
func describeDeparture(d *judge.Departure) problem.Text {
	switch {
	case d.How == judge.Disconnected:
		return problem.Textf("closed its connection: it crashed or was stopped", "断开了连接：它已崩溃或被停止")
	case d.How == judge.TimedOut:
		return problem.Textf("stopped answering (%s)", "已无响应（%s）", d.Cause)
	case d.InCrashLoop:
		return problem.Textf("deregistered soon after its start, as applications do that fail to start", "启动后不久即注销，这通常表示应用启动失败")
	case d.By() == "":
		return problem.Textf("was removed (%s)", "已被移除（%s）", d.Cause)
	case d.Removed:
		return problem.Textf("was deregistered by %s", "已被 %s 注销", d.By())
	}
	return problem.Textf("was disabled or given the weight 0 by %s", "已被 %s 下线或将权重设为 0", d.By())
}

func describeRepeats(in *judge.Incident) problem.Text {
	if in.Failures < 2 {
		return problem.Text{}
	}
	took := (time.Duration(in.Last.At-in.Since) * time.Millisecond).Round(time.Second)
	return problem.Textf("It has gone down %d times in %s.", "它在 %[2]s 内已经中断 %[1]d 次。", in.Failures, took)
}

func adviceOf(e *judge.Entry) problem.Text {
	switch d := e.Last; {
	case e.State == judge.Degraded:
		return problem.Textf("Check their processes, machines and network, and whether the other instances can take the load. If the smaller size is intended, resolve the problem.",
			"请检查它们的进程、机器和网络，并确认其余实例能否承受负载。如果缩容是有意的，请将该问题标记为符合预期。")
	case !d.Removed && (d.How == judge.Stopped || d.How == judge.Deregistered):
		return problem.Textf("Enable an instance, or give it a weight. If this is intended, resolve the problem.", "请上线一个实例，或为其设置权重。如果这是有意的，请将该问题标记为符合预期。")
	}
	return problem.Textf("Start the application, or read its log. If the service is no longer needed, resolve the problem or delete the service.",
		"请启动应用或查看其日志。如果不再需要该服务，请将该问题标记为符合预期或删除该服务。")
}

// unlistedProblem counts the services of a namespace that the list does not name. Users see it if they
// may read the first of them. Without a namespace, it is a problem of the server.
func unlistedProblem(namespace string, services *unlistedServices) problem.Problem {
	p, name := serviceProblem(opsv1.KindServicesUnlisted, services.severity, services.first)
	p.Subject = namespace + "/*"
	if namespace == "" {
		p.Service = nil
	}
	p.Summary = problem.Textf("At least %d more services are down or degraded, such as %s.", "另有至少 %d 个服务不可用或部分不可用，例如 %s。", services.count, name)
	p.Cause = problem.Textf("The list of problems is full, so it does not name them all.", "问题列表已满，因此没有逐个列出。")
	p.Advice = problem.Textf("Look for a common cause, such as a lost network or data centre. `rollcall history` shows which instances were removed.",
		"请查找共同的原因，例如网络或机房故障。`rollcall history` 会显示哪些实例被移除了。")
	return p
}

func shrunkNote(short *judge.Shortage, service string) problem.Problem {
	p, name := serviceProblem(opsv1.KindServiceShrunk, problem.Note, serviceKey(short.App, service))
	p.Application = short.App.Name
	p.Incident = short.App.String()
	p.Since = time.UnixMilli(short.Since)
	summary := func(subject problem.Text) problem.Text {
		return problem.Textf("%s has lost %d of %d instances.", "%[1]s 的 %[3]d 个实例减少了 %[2]d 个。", subject, short.Lost, short.Size)
	}
	p.Summary = summary(asService(name))
	p.AppSummary = summary(asApplication(short.App))
	p.Cause = problem.Textf("They closed their connections, as they also did in earlier deployments. A crash and a planned stop then look the same.",
		"这些实例断开了连接，以往发布时也是如此。这种情况下无法区分崩溃和计划内的停止。")
	if !short.IsUsual {
		p.Cause = problem.Textf("This becomes a warning if no new instances come for a minute.", "如果一分钟内没有新实例加入，将升级为警告。")
	}
	return p
}

func pauseNote(pause *judge.Pause) problem.Problem {
	p, name := serviceProblem(opsv1.KindServiceShrunk, problem.Note, serviceKey(pause.App, pause.Service))
	p.Application = pause.App.Name
	p.Incident = pause.App.String()
	p.Since = time.UnixMilli(pause.Last.At)
	summary := func(subject problem.Text) problem.Text { return summaryOf(subject, nil, &pause.Entry) }
	guess := problem.Textf("This may be a restart. It becomes a warning after a minute.", "这可能是一次重启，一分钟后将升级为警告。")
	if pause.IsTeardown {
		summary = func(subject problem.Text) problem.Text {
			return problem.Textf("%s has lost its only instance, and its callers have gone too.", "%s 失去了唯一的实例，其调用方也已退出。", subject)
		}
		guess = problem.Textf("None of them had run for 10 minutes, so this may be the end of a test.", "它们都没有运行满 10 分钟，这可能是一次测试的结束。")
	}
	p.Summary = summary(asService(name))
	p.AppSummary = summary(asApplication(pause.App))
	p.Cause = problem.Join(causeOf(&pause.Entry), guess)
	return p
}

func unknownNote(key registry.ServiceKey) problem.Problem {
	p, name := serviceProblem(opsv1.KindServiceUnknown, problem.Note, key)
	p.Summary = problem.Textf("Service %s has subscribers, but has had no instance.", "服务 %s 有订阅者，但一直没有实例。", name)
	p.Advice = problem.Textf("This is normal for Dubbo consumers. Otherwise compare the name, group and namespace with those of the provider.",
		"对 Dubbo 消费者来说这是正常现象。否则请核对提供方的服务名、分组和命名空间。")
	return p
}

func expiryDelayedProblem(key registry.ServiceKey) problem.Problem {
	p, name := serviceProblem(opsv1.KindExpiryDelayed, problem.Warning, key)
	p.Summary = problem.Textf("Many instances of %s fell silent at once, so their removal is delayed.", "服务 %s 的大量实例同时失去心跳，已暂缓摘除。", name)
	p.Advice = problem.Textf("Check the network between these instances and Rollcall.", "请检查这些实例与 Rollcall 之间的网络。")
	return p
}
