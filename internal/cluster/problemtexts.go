package cluster

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// This file words the problems of members, in English and in Chinese. An English text is a clause
// that commands print after the name of the member. A Chinese text is a whole sentence.

func memberProblem(kind string, what, advice problem.Text) opsv1.MemberProblem {
	return opsv1.MemberProblem{Kind: kind, Text: what.EN, Advice: advice.EN, Chinese: opsv1.MemberProblemTexts{Text: what.ZH, Advice: advice.ZH}}
}

// joinClauses returns the clauses separated by semicolons.
func joinClauses(clauses []problem.Text) problem.Text {
	var english, chinese []string
	for _, clause := range clauses {
		english = append(english, clause.EN)
		chinese = append(chinese, clause.ZH)
	}
	return problem.Text{EN: strings.Join(english, "; "), ZH: strings.Join(chinese, "；")}
}

// asMemberProblem turns a symptom of the log into a problem. The English texts of most kinds include the
// remedy. These texts come from other members, so the Chinese text explains the kind and quotes the
// English one.
func asMemberProblem(p consensus.Symptom) opsv1.MemberProblem {
	if p.Kind == consensus.SymptomDisk {
		return memberProblem(string(p.Kind),
			problem.Textf("it cannot write to its disk and gets no changes from the other members: %s", "该节点无法写入磁盘，收不到其他节点的变更：%s", p.Text),
			problem.Textf("Free some disk space or repair the disk. Do not delete anything in the data directory. The member then catches up automatically.",
				"请清理或修复磁盘，但不要删除数据目录中的任何文件。之后该节点会自动追上。"))
	}
	chinese := explainInChinese(p.Kind)
	chinese.Text += "原始信息：" + p.Text
	return opsv1.MemberProblem{Kind: string(p.Kind), Text: p.Text, Chinese: chinese}
}

// explainInChinese says what a kind of problem with the log means, and what to do.
func explainInChinese(kind consensus.SymptomKind) opsv1.MemberProblemTexts {
	const readLog = "请查看该节点的日志，并保留其数据目录。"
	texts, known := map[consensus.SymptomKind]opsv1.MemberProblemTexts{
		consensus.SymptomCopying: {Text: "该节点正在从 Leader 复制数据。", Advice: "请等复制完成后再停止其他节点。"},
		consensus.SymptomApply:   {Text: "该节点无法应用已提交的日志。", Advice: readLog},
		consensus.SymptomLog:     {Text: "该节点有 Leader 所没有的已提交日志，因此停止运行。", Advice: readLog},
		consensus.SymptomDigest:  {Text: "该节点的持久化数据与其他节点不一致。", Advice: "请比较各节点上 `rollcall export` 的结果，并将此问题作为缺陷上报。"},
		consensus.SymptomJoin:    {Text: "该节点与其他节点互相拒绝连接。", Advice: "请检查各节点的集群密钥或证书是否一致。"},
		consensus.SymptomOtherCluster: {
			Text:   "存在两个集群：该节点发现了不属于本集群的服务端，或者它已通过 `rollcall members recover` 另组了集群。",
			Advice: "请用 `rollcall export` 比较各个集群，选定要保留的一个。先停止其他集群的所有服务端，再移走它们的数据目录，并用 --join 启动。",
		},
		consensus.SymptomLink:     {Text: "该节点能连接 Leader，但 Leader 无法连接它。", Advice: "请检查节点之间双向的防火墙，以及它的 cluster-advertise。"},
		consensus.SymptomReplaced: {Text: "该节点的地址上运行着另一个 ID 的服务端。", Advice: "如果该服务端丢失了数据，请移走它的新数据目录，并用 --join 启动。"},
	}[kind]
	if !known {
		return opsv1.MemberProblemTexts{Text: "该节点的复制日志出现问题。", Advice: readLog}
	}
	return texts
}

// downProblem returns the problem of a member that is down. err is that of the last call to it.
func downProblem(m *consensus.MemberStatus, err error) opsv1.MemberProblem {
	forGood := problem.Textf("If the member is permanently lost, run `rollcall members remove ID`. "+
		"If a majority of the members is permanently lost, run `rollcall members recover` instead.",
		"如果该节点已永久丢失，请运行 `rollcall members remove ID`。如果多数节点已永久丢失，请改用 `rollcall members recover`。")
	var what problem.Text
	advice := problem.Join(problem.Textf("Check the member's process, its machine and the network to %s.", "请检查其进程、机器，以及到 %s 的网络。", m.Address), forGood)
	start := problem.Join(problem.Textf("Start the member with its data directory. If its disk was reverted to a snapshot, use an empty directory instead. "+
		"If the member stops again, read its log.",
		"请用原数据目录启动该节点；如果它的磁盘被回滚到了快照，则使用空目录。如果它再次退出，原因见其日志。"), forGood)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		what = problem.Textf("nothing listens at %s", "%s 上没有进程在监听。", m.Address)
		advice = start
	case peer.IsStopped(err):
		what = problem.Textf("another server answers at %s", "%s 上运行的是另一个服务端。", m.Address)
		advice = problem.Join(problem.Textf("A server with an empty data directory replaces the member by itself, if the other voters have a quorum. "+
			"If the member has moved, start it at its new address.",
			"只要其他投票节点构成多数派，数据目录为空的服务端就会自动取代该节点。如果该节点更换了地址，请在新地址上启动它。"), forGood)
	case isStopped(err):
		what = problem.Textf("the host name in %s cannot be resolved", "%s 中的域名不存在。", m.Address)
		advice = start
	case m.Symptom.Kind != "" && m.Symptom.Kind != consensus.SymptomLink:
		return asMemberProblem(m.Symptom)
	case errors.Is(err, context.DeadlineExceeded):
		what = problem.Textf("it does not answer: the process is paused, or its machine or network is down", "该节点没有响应：进程被暂停、网络中断，或机器已宕机。")
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		what = problem.Textf("there is no route to %s", "没有到 %s 的路由。", m.Address)
	default:
		what = problem.Textf("the connection to it fails: %v", "无法连接该节点：%v", err)
		advice = problem.Textf("Read the logs of that member and of the member that reports the problem. Keep both data directories.", "请查看该节点和报告此问题的节点的日志，并保留它们的数据目录。")
	}
	return memberProblem(opsv1.ProblemDown, what, advice)
}

func unreachableProblem(address string, err error) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemUnreachable,
		problem.Textf("it can reach the leader, but calls to %s fail (%v). As a result, dead instances may expire late",
			"该节点能向 Leader 汇报，但对 %s 的调用失败（%v），因此没有心跳的实例可能延迟过期。", address, err),
		problem.Textf("Check the firewalls between the members in both directions. Also check the member's cluster-advertise address.",
			"请检查节点之间双向的防火墙，以及它的 cluster-advertise。"))
}

func oneWayProblem() opsv1.MemberProblem {
	return memberProblem(string(consensus.SymptomLink),
		problem.Textf("it hears the leader, but cannot connect to it, so it sends its clients to other members",
			"该节点能收到 Leader 的消息，但无法连接 Leader，因此会把客户端转到其他节点。"),
		problem.Textf("Check that the member can connect to the cluster ports of the others (firewall, DNS, their cluster-advertise).",
			"请检查该节点能否连接其他节点的集群端口（防火墙、DNS、其他节点的 cluster-advertise）。"))
}

func secretProblem(others []string) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemSecret,
		problem.Textf("its cluster secrets do not match those at %s, so connections fail in at least one direction",
			"该节点的集群密钥与 %s 的不匹配，因此至少有一个方向无法建立连接。", strings.Join(others, ", ")),
		problem.Text{
			EN: consensus.SkippedRoundAdvice + ". Do that before you restart other members.",
			ZH: "如果轮换时跳过了某一轮，请用两个密钥重启该节点：cluster-secret-file 与多数节点保持一致，另一个密钥放在 cluster-second-secret-file 中。在此之前不要重启其他节点。",
		})
}

func noLeaderProblem() opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemNoLeader,
		problem.Textf("it gets no changes from the other members and removes no dead instances, because it has no contact with a leader",
			"该节点联系不到 Leader：它收不到其他节点的变更，其上的实例也不会过期。"),
		problem.Textf("Start the members that are down, using their existing data directories. Check the network between the members.",
			"请用原数据目录启动已宕机的节点，并检查节点之间的网络。"))
}

func behindProblem() opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemBehind,
		problem.Textf("it may be missing the latest changes, so it redirects configuration clients to other members",
			"该节点无法及时确认自己拥有最新的变更，因此会把配置客户端转到其他节点。"),
		problem.Textf("Check the member's disk, load and network. The member serves these clients again as soon as it has caught up.", "请检查其磁盘、负载和网络。追上之后它会立即恢复服务。"))
}

func overloadProblem() opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemOverload,
		problem.Textf("it responds slowly to clients and other members, because it is short of CPU",
			"该节点的 CPU 不足，因此对客户端和其他节点的响应都变慢了。"),
		problem.Textf("Raise the member's CPU limit, or move other work off its machine. Do not restart the member, because its clients would add load to the other members.",
			"请提高其 CPU 限额，或把其他负载迁出这台机器。不要重启该节点，否则它的客户端会加重其他节点的负载。"))
}

func distantProblem(trip time.Duration) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemDistant,
		problem.Textf("a call to it takes %v, which delays changes", "调用该节点需要 %v，变更会因此变慢。", trip.Round(10*time.Millisecond)),
		problem.Textf("Check the network and the load of both machines. Latency between members should be below 100 ms.", "请检查网络和两台机器的负载。节点之间的延迟应低于 100 毫秒。"))
}

func lagProblem(entries uint64, age time.Duration) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemLag,
		problem.Textf("it is %d log entries behind, a replication lag of %v", "该节点落后 %d 条日志，还没有 %v 之前的变更。", entries, age.Round(time.Second)),
		problem.Textf("Check the member's disk, load and network.", "请检查其磁盘、负载和网络。"))
}

// authProblem advises mode, which is the setting auth of the other members.
func authProblem(mode string) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemAuth,
		problem.Textf("authentication is off on this member, but on for other members. Anyone who can reach this member can read and change the whole cluster's data",
			"其他节点开启了鉴权，而该节点没有，因此任何能访问它的人都可以读取和修改整个集群的数据。"),
		problem.Textf("Restart the member with --auth=%s.", "请使用 --auth=%s 重启该节点。", mode))
}

func damageProblem(damage string) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemDamage,
		problem.Textf("%s", "该节点发现了损坏的文件。原始信息：%s", damage),
		problem.Textf("Check the member's disk, and replace it if this happens again. A restart of the member clears this problem.",
			"请检查其磁盘；如果再次发生，请更换磁盘。重启该节点后此提示会消失。"))
}

func otherSettingText(name, value, usual string) problem.Text {
	return problem.Textf("%s is %s instead of %s", "%s 是 %s，而不是 %s", name, value, usual)
}

func settingsProblem(differences []problem.Text) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemSettings,
		problem.Textf("its settings differ from those of other members: %s", "该节点的设置与其他节点不同：%s。", joinClauses(differences)),
		problem.Textf("Give all members the same values. "+
			"Until then, each member enforces its own limits. The leader's values determine when old versions and dead instances are removed. "+
			"`rollcall settings` shows the active values for backups, sites and notifications.",
			"请在所有节点上使用相同的值。变更按接收它的节点的限额检查，而历史版本和没有心跳的实例由 Leader 统一清理。`rollcall settings` 显示备份、站点和通知目标的生效值。"))
}

// clockProblem returns the problem of a member whose clock the time of the cluster exceeds by offset.
func clockProblem(offset time.Duration) opsv1.MemberProblem {
	direction := problem.Textf("ahead of", "快")
	if offset < 0 {
		direction = problem.Textf("behind", "慢")
	}
	return memberProblem(opsv1.ProblemClock,
		problem.Textf("the cluster time is %v %s this member's clock", "集群时间比该节点的时钟%[2]s %[1]v。", offset.Abs().Round(time.Second), direction),
		problem.Textf("Synchronize the clocks of all members with NTP. Cluster time adjusts to the majority of the clocks within 10 s.",
			"请用 NTP 同步所有节点的时钟。集群时间会在 10 秒内跟随多数节点。"))
}

func diskSpaceProblem(freeMiB uint64) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemDiskSpace,
		problem.Textf("%d MiB are free on its disk", "该节点的磁盘仅剩 %d MiB。", freeMiB),
		problem.Textf("Free some disk space. Do not delete anything in the data directory.", "请清理磁盘，但不要删除数据目录中的任何文件。"))
}

func otherVersionText(version, usual string) problem.Text {
	return problem.Textf("it runs %s, and other members run %s", "该节点运行 %s，其他节点运行 %s", version, usual)
}

func newFeaturesOffText() problem.Text {
	return problem.Textf("features that need the newer version stay off until all members are upgraded", "需要较新版本的功能要等所有节点升级后才可用")
}

func upgradeProblem(facts []problem.Text) opsv1.MemberProblem {
	return memberProblem(opsv1.ProblemVersion,
		problem.Textf("%s", "%s。", joinClauses(facts)),
		problem.Textf("Finish the upgrade: run the same version on all members.", "请完成升级，使所有节点运行相同版本。"))
}
