package monitoring

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/metrics"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
)

// RegisterProblems registers the metric of open problems. Every member has those of the whole cluster.
func RegisterProblems(m *metrics.Metrics, monitor *detect.Monitor) {
	m.Gauges("problems", "Open problems of the cluster.", []string{"kind", "severity"}, func() (samples []metrics.Sample) {
		// The kinds that alerts name always have a series, so that dashboards show 0 instead of nothing.
		counts := map[[2]string]float64{
			{opsv1.KindServiceDown, opsv1.SeverityCritical}:    0,
			{opsv1.KindHarmfulVersion, opsv1.SeverityCritical}: 0,
			{opsv1.KindServiceDegraded, opsv1.SeverityWarning}: 0,
		}
		for _, kind := range []string{opsv1.KindNotifyFailing, opsv1.KindLogin, opsv1.ProblemBackupOld, opsv1.ProblemSiteSilent} {
			counts[[2]string{kind, opsv1.SeverityWarning}] = 0
		}
		for _, p := range monitor.List().Problems {
			if p.Severity != problem.Note {
				counts[[2]string{p.Kind, string(p.Severity)}]++
			}
		}
		for labels, count := range counts {
			samples = append(samples, metrics.Sample{Labels: labels[:], Value: count})
		}
		return samples
	})
}

// Problems returns the problems of this server's storage, configurations, certificate and logins. It is
// a [problem.Source].
func (w Warner) Problems() (list []problem.Problem) {
	for _, warning := range slices.Concat(w.storageWarnings(), w.certificateWarnings(), w.loginWarnings()) {
		list = append(list, localProblem(&warning))
	}
	for _, l := range w.nearLimits() {
		list = append(list, problem.Problem{
			Kind: opsv1.KindConfigLimit, Subject: l.setting, Severity: problem.Warning, Cause: w.limitCause(l.setting),
			Summary: problem.Textf("Configurations use %d%% of %s.", "配置已占用 %[2]s 的 %[1]d%%。", l.percent, l.setting),
			Advice: problem.Textf("Delete configurations, or raise the setting on all members. At 100%%, requests that add to it are refused.",
				"请删除不用的配置，或在所有节点上调高该设置。达到 100%% 后，增加用量的请求将被拒绝。"),
		})
	}
	if looping := w.Configs.Stats().Looping; looping > 0 {
		list = append(list, problem.Problem{
			Kind: opsv1.KindConfigLoop, Subject: "listeners", Local: true, Severity: problem.Warning, Command: "rollcall doctor",
			Summary: problem.Textf("Clients fetch the same configuration again and again (listens: %d).", "有客户端在反复获取同一配置（监听数：%d）。", looping),
			Advice: problem.Textf("Check that they read UTF-8, that their reads succeed, and that no proxy changes the content.",
				"请确认客户端按 UTF-8 读取、读取能够成功，且没有代理修改内容。"),
		})
	}
	return list
}

// limitCause names the namespaces that use the most of configs.max-total.
func (w Warner) limitCause(setting string) problem.Text {
	if setting != "configs.max-total" {
		return problem.Text{}
	}
	var largest []string
	for _, n := range w.Configs.LargestNamespaces(3) {
		largest = append(largest, fmt.Sprintf("%s (%d KiB)", n.Namespace, n.Total()>>10))
	}
	return problem.Textf("The largest namespaces are %s.", "占用最多的命名空间：%s。", strings.Join(largest, ", "))
}

// localProblem converts a warning about the disk, the certificate or logins.
func localProblem(w *opsv1.Warning) problem.Problem {
	p := problem.Problem{Local: true, Severity: problem.Warning}
	diskAdvice := problem.Textf("Make room on the disk or repair it, but delete nothing in the data directory.", "请清理或修复磁盘，但不要删除数据目录中的任何文件。")
	switch w.Kind {
	case opsv1.WarnDurable:
		_, reason, _ := strings.Cut(w.Text, ": ")
		p.Kind = opsv1.KindStorageFailing
		p.Subject = "data-dir"
		p.Severity = problem.Critical
		p.Summary = problem.Textf("Persistent data cannot be changed.", "无法修改持久化数据。")
		p.Cause = problem.Untranslated(sentence(reason))
		p.Advice = diskAdvice
	case opsv1.WarnDisk:
		p.Kind = opsv1.KindDiskSpace
		p.Subject = "data-dir"
		p.Summary = problem.Textf("Only %d MiB are free on the disk of the data directory.", "数据目录所在磁盘仅剩 %d MiB。", w.Free>>20)
		p.Advice = diskAdvice
	case opsv1.WarnCertificate:
		end := time.UnixMilli(w.Time)
		p.Kind = opsv1.KindCertificate
		p.Subject = "tls.cert"
		p.Summary = problem.Textf("The certificate of the server expires at %s.", "服务端证书将于 %s 过期。", end.UTC().Format(time.RFC3339))
		if time.Now().After(end) {
			p.Severity = problem.Critical
			p.Summary = problem.Textf("The certificate of the server expired at %s.", "服务端证书已于 %s 过期。", end.UTC().Format(time.RFC3339))
		}
		p.Advice = problem.Textf("Renew it. The server reads the new files by itself.", "请更新证书，服务端会自动读取新文件。")
	default:
		// The first words of a warning about logins tell it from the others, and never change.
		words := strings.Fields(w.Text)
		p.Kind = opsv1.KindLogin
		p.Subject = strings.Join(words[:min(len(words), 3)], "-")
		p.AdminOnly = true
		p.Summary = problem.Textf("Logins or permissions of clients need attention.", "客户端的登录或权限需要处理。")
		p.Cause = problem.Untranslated(sentence(w.Text))
	}
	return p
}

// sentence gives a clause a capital letter and a full stop.
func sentence(clause string) string {
	first, size := utf8.DecodeRuneInString(clause)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + strings.TrimSuffix(clause[size:], ".") + "."
}

// MemberProblems returns the problems of all members, as this member sees them. It is a
// [problem.Source].
func (w Warner) MemberProblems() (list []problem.Problem) {
	if w.Node == nil {
		return nil
	}
	for _, m := range w.Node.Known().Members {
		for _, p := range m.Problems {
			if p.Kind != opsv1.ProblemDiskSpace { // each member reports its own disk
				list = append(list, memberProblem(m.Address, cmp.Or(m.Server, m.Address), p))
			}
		}
	}
	return list
}

// memberProblem converts the problem of a member.
func memberProblem(address, name string, p opsv1.MemberProblem) problem.Problem {
	kind, known := memberKinds[p.Kind]
	if !known {
		kind = memberKind{problem.Critical, "has a problem with the replicated log", "的复制日志出现问题"}
	}
	return problem.Problem{
		Kind: opsv1.KindMemberPrefix + p.Kind, Subject: address, Severity: kind.severity, Command: "rollcall members",
		Summary: problem.Textf("Member %s %s.", "节点 %s %s。", name, problem.Text{EN: kind.en, ZH: kind.zh}),
		Cause:   problem.Text{EN: sentence(p.Text), ZH: p.Chinese.Text},
		Advice:  problem.Text{EN: p.Advice, ZH: p.Chinese.Advice},
	}
}

// memberKind has the severity and the texts for one kind of problem of members.
type memberKind struct {
	severity problem.Severity
	en, zh   string
}

var memberKinds = map[string]memberKind{
	opsv1.ProblemDown:        {problem.Critical, "is down", "已宕机"},
	opsv1.ProblemNoLeader:    {problem.Critical, "has no contact with a leader", "与 Leader 失去联系"},
	opsv1.ProblemAuth:        {problem.Critical, "requires no login", "未开启鉴权"},
	opsv1.ProblemUnreachable: {problem.Warning, "cannot be called", "无法被其他节点访问"},
	opsv1.ProblemDistant:     {problem.Warning, "answers slowly", "响应缓慢"},
	opsv1.ProblemLag:         {problem.Warning, "lags behind the log", "的日志落后"},
	opsv1.ProblemVersion:     {problem.Warning, "runs another version", "的版本与其他节点不同"},
	opsv1.ProblemClock:       {problem.Warning, "has a wrong clock", "的时钟不准"},
	opsv1.ProblemOverload:    {problem.Warning, "is short of processor time", "的 CPU 不足"},
	"behind":                 {problem.Warning, "cannot confirm that its data is current", "无法确认其数据是否最新"},
	"damage":                 {problem.Warning, "has found a damaged file", "发现了损坏的文件"},
	"settings":               {problem.Warning, "has other limits than most members", "的限额设置与多数节点不同"},
	"copying":                {problem.Note, "is copying data from the others", "正在从其他节点复制数据"},
}
