package detect

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cmdline"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// maxNamedClients limits the addresses in the text of a problem.
const maxNamedClients = 3

// scopeFlags returns the flags with which a command finds a name.
func scopeFlags(namespace, group string) []string {
	flags := []string{"--namespace", namespace}
	if group != registry.DefaultGroup {
		flags = append(flags, "--group", group)
	}
	return flags
}

// serviceProblem returns a problem of a service without texts, and the service's name for them.
func serviceProblem(kind string, severity problem.Severity, key registry.ServiceKey) (problem.Problem, problem.Text) {
	service := problem.Service{Namespace: key.Namespace, Group: key.Group, Name: key.Name}
	return problem.Problem{
		Kind: kind, Severity: severity, Subject: key.Namespace + "/" + key.Group + "/" + key.Name, Service: &service,
		Command: cmdline.Format("why", scopeFlags(key.Namespace, key.Group), key.Name),
	}, problem.ServiceName(service)
}

func downProblem(key registry.ServiceKey, svc *service) problem.Problem {
	p, name := serviceProblem(opsv1.KindServiceDown, problem.Critical, key)
	p.Since = time.UnixMilli(svc.downSince)
	p.Summary = problem.Textf("Service %s is down: its callers get no instance.", "服务 %s 不可用：调用方获取不到任何实例。", name)
	if svc.site != "" {
		p.Severity = problem.Warning
		p.Summary = problem.Textf("Service %s is down here, and is served by the site %s.", "服务 %s 在本站点不可用，目前由站点 %s 提供。", name, svc.site)
	}
	if svc.healthy > 0 {
		p.Cause = problem.Textf("All its healthy instances are disabled or have the weight 0.", "所有健康实例都已下线或权重为 0。")
		p.Advice = problem.Textf("Enable an instance, or give it a weight.", "请上线一个实例，或为其设置权重。")
		return p
	}
	p.Cause = describeLoss(&svc.last)
	p.Advice = problem.Textf("Start the application, or read its log. If the service is no longer needed, stop its callers or delete it.",
		"请启动应用或查看其日志。如果不再需要该服务，请停止其调用方或删除该服务。")
	return p
}

func describeLoss(l *loss) problem.Text {
	switch l.Kind {
	case deregistered:
		who := cmp.Or(l.Cause.Actor, l.Cause.From.String())
		if l.Cause.Actor == "" && !l.Cause.From.IsValid() {
			return problem.Textf("The last instance, %s, was removed (%s).", "最后一个实例 %s 已被移除（%s）。", l.address(), l.Cause)
		}
		return problem.Textf("The last instance, %s, was deregistered by %s.", "最后一个实例 %s 已被 %s 注销。", l.address(), who)
	case disconnected:
		return problem.Textf("The last instance, %s, closed its connection: it crashed or was stopped.",
			"最后一个实例 %s 断开了连接：它已崩溃或被停止。", l.address())
	case timedOut:
		return problem.Textf("The last instance, %s, stopped answering (%s).", "最后一个实例 %s 已无响应（%s）。", l.address(), l.Cause)
	}
	return problem.Textf("None of its instances is healthy.", "没有任何健康实例。")
}

func degradedProblem(key registry.ServiceKey, short shortage) problem.Problem {
	p, name := serviceProblem(opsv1.KindServiceDegraded, problem.Warning, key)
	p.Since = time.UnixMilli(short.since)
	p.Summary = problem.Textf("Service %s is degraded: %d of %d instances have failed.", "服务 %[1]s 部分不可用：%[3]d 个实例中有 %[2]d 个故障。",
		name, short.failed, short.failed+short.healthy)
	p.Cause = problem.Textf("They are unhealthy or have timed out, and no new instances have replaced them.", "这些实例不健康或已超时，且没有新实例接替。")
	p.Advice = problem.Textf("Check their processes, machines and network, and whether the other instances can take the load.",
		"请检查它们的进程、机器和网络，并确认其余实例能否承受负载。")
	return p
}

// unlistedProblem counts the services of a namespace that the list does not name. Users see it if they
// may read the first of them. Without a namespace, it is a problem of the server.
func unlistedProblem(namespace string, services *unlistedServices) problem.Problem {
	p, name := serviceProblem(opsv1.KindServicesUnlisted, problem.Critical, services.first)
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

func shrunkNote(key registry.ServiceKey, short shortage) problem.Problem {
	p, name := serviceProblem(opsv1.KindServiceShrunk, problem.Note, key)
	p.Since = time.UnixMilli(short.since)
	p.Summary = problem.Textf("Service %s has lost %d of %d instances.", "服务 %[1]s 的 %[3]d 个实例减少了 %[2]d 个。", name, short.missing, short.missing+short.healthy)
	p.Cause = problem.Textf("They closed their connections. A crash and a planned stop look the same to the server.", "这些实例断开了连接。服务端无法区分崩溃和计划内的停止。")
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

// suspectVersion is a version whose clients are failing.
type suspectVersion struct {
	config  *catalog.Config
	version *catalog.Version
	sum     total
	// rollbackTo is the version to go back to, or 0.
	rollbackTo int64
	doubtful   bool // see [trial.isDoubtful]
}

func (s *suspectVersion) reference() *problem.Config {
	key := s.config.Key
	v := s.version
	return &problem.Config{
		Namespace: key.Namespace, Group: key.Group, DataID: key.DataID,
		Version: v.Number, Gray: v.GrayName(), RollbackTo: s.rollbackTo,
	}
}

func (s *suspectVersion) problem() problem.Problem {
	ref := s.reference()
	v := s.version
	p := problem.Problem{
		Kind: opsv1.KindHarmfulVersion, Severity: problem.Critical, Config: ref,
		Subject: ref.Namespace + "/" + ref.Group + "/" + ref.DataID + "/" + strconv.FormatInt(v.Number, 10),
		Summary: problem.Textf("%d of %d clients went away after fetching version %d of %s.", "%[2]d 个客户端中有 %[1]d 个在获取 %[4]s 的版本 %[3]d 后失联。",
			s.sum.Failed, s.sum.Fetched, v.Number, problem.ConfigName(*ref)),
	}
	if s.sum.Fetched == 1 {
		p.Summary = problem.Textf("The only client that fetched version %d of %s went away after fetching it.", "唯一获取了 %[2]s 版本 %[1]d 的客户端随后失联。",
			v.Number, problem.ConfigName(*ref))
	}
	if len(s.sum.Failures) > 0 {
		p.Since = time.UnixMilli(s.sum.Failures[0].At)
	}
	p.Cause = problem.Join(describePublication(v), s.describeClients(), s.describeMissing())
	if s.doubtful {
		p.Severity = problem.Warning
		p.Cause = problem.Join(p.Cause, problem.Textf("No instance was lost with it, and it may have been stopped on purpose.", "没有实例随之消失，它也可能是被有意停止的。"))
	}
	p.Advice, p.Command = wayBack(ref)
	return p
}

// describeClients says where the clients were that were seen to fail.
func (s *suspectVersion) describeClients() problem.Text {
	var named []string
	for _, f := range s.sum.Failures {
		if !slices.Contains(named, f.Address) {
			named = append(named, f.Address)
		}
	}
	if len(named) > maxNamedClients {
		named = append(named[:maxNamedClients], "…")
	}
	switch {
	case len(named) == 0:
		return problem.Text{}
	case s.sum.Failed == 1:
		return problem.Textf("The client was at %s.", "该客户端位于 %s。", named[0])
	case len(s.sum.Failures) == 1:
		return problem.Textf("One client was at %s.", "其中一个客户端位于 %s。", named[0])
	}
	return problem.Textf("The clients were at %s.", "这些客户端位于 %s。", strings.Join(named, ", "))
}

func (s *suspectVersion) describeMissing() problem.Text {
	switch s.sum.missing {
	case 0:
		return problem.Text{}
	case 1:
		return problem.Textf("The count includes a client of a lost member that has not come back.", "其中包括失联节点上一个没有重连的客户端。")
	}
	return problem.Textf("The count includes %d clients of a lost member that have not come back.", "其中包括失联节点上 %d 个没有重连的客户端。", s.sum.missing)
}

func describePublication(v *catalog.Version) problem.Text {
	author := v.Author().Name()
	text := problem.Textf("Version %d was published by %s", "版本 %d 由 %s 发布", v.Number, author)
	if v.Op == catalog.Deleted {
		text = problem.Textf("Version %d is a deletion by %s", "版本 %d 是 %s 执行的删除", v.Number, author)
	}
	if v.Message != "" {
		return problem.Textf("%s, with the message “%s”.", "%s，说明为“%s”。", text, v.Message)
	}
	return problem.Textf("%s.", "%s。", text)
}

// wayBack returns the advice and the command that take a version back.
func wayBack(c *problem.Config) (advice problem.Text, command string) {
	flags := scopeFlags(c.Namespace, c.Group)
	switch {
	case c.Gray != "":
		return problem.Textf("If this version is the cause, end its gray release.", "如果原因是该版本，请停止其灰度发布。"),
			cmdline.Format("config abort", append(flags, "--gray", c.Gray), c.DataID)
	case c.RollbackTo != 0:
		return problem.Textf("If this version is the cause, roll back to version %d.", "如果原因是该版本，请回滚到版本 %d。", c.RollbackTo),
			cmdline.Format("config rollback", flags, c.DataID, strconv.FormatInt(c.RollbackTo, 10))
	}
	return problem.Textf("There is no earlier version to go back to. If this version is the cause, correct or delete the configuration.", "没有可以回滚到的更早版本。如果原因是该版本，请修正或删除该配置。"),
		cmdline.Format("config status", flags, c.DataID)
}

// explains reports whether a client of the version failed where and when an instance was lost.
func (s *suspectVersion) explains(l *loss) bool {
	return slices.ContainsFunc(s.sum.Failures, func(f configs.Failure) bool { return isSameFailure(&f, l) })
}

// addTo names the version as the likely cause of the problem of a service.
func (s *suspectVersion) addTo(p *problem.Problem) {
	ref := s.reference()
	general := *p
	p.WithoutConfig = &general
	p.Config = ref
	fetched := problem.Textf("A client at its address went away after fetching version %d of %s.", "该地址的客户端在获取 %[2]s 的版本 %[1]d 后失联。",
		ref.Version, problem.ConfigName(*ref))
	p.Cause = problem.Join(p.Cause, fetched, describePublication(s.version))
	p.Advice, p.Command = wayBack(ref)
}
