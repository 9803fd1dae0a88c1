package monitoring

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

// certificateProblems returns one problem for each setting whose certificate is invalid or doubtful, whose renewal is overdue, or
// whose changed files are refused.
func (w Warner) certificateProblems() []problem.Problem {
	now := time.Now()
	found := map[string]problem.Problem{}
	for setting, reason := range w.Certs.Doubts() {
		found[setting] = doubtProblem(setting, reason)
	}
	invalid := w.Certs.Invalid()
	for _, e := range w.Certs.Expiries() {
		if now.After(e.At) {
			delete(invalid, e.Setting) // the expiry is the reason
		}
		if now.Before(e.Overdue) {
			continue
		}
		p := expiryProblem(e, now)
		earlier, exists := found[e.Setting]
		if !exists || earlier.Severity == problem.Warning && p.Severity == problem.Critical {
			found[e.Setting] = p
		}
	}
	for setting, reason := range invalid {
		found[setting] = invalidProblem(setting, reason)
	}
	for setting, fault := range w.Certs.Faults() {
		p, exists := found[setting]
		if !exists {
			p = reloadProblem(setting, fault)
		}
		p.Cause = problem.Textf("The changed files cannot be used: %s.", "修改后的文件无法使用：%s。", fault)
		found[setting] = p
	}
	return slices.SortedFunc(maps.Values(found), func(a, b problem.Problem) int { return strings.Compare(a.Subject, b.Subject) })
}

func expiryProblem(e certs.Expiry, now time.Time) problem.Problem {
	date := e.At.UTC().Format(time.RFC3339)
	p := problem.Problem{
		Kind: opsv1.KindCertificate, Subject: e.Setting, Local: true, Severity: problem.Warning,
		Summary: problem.Textf("The certificate %q in %s expires at %s.", "证书“%s”（%s）将于 %s 过期。", e.Subject, e.Setting, date),
		Advice:  problem.Textf("Renew the certificate. The server reloads the files automatically.", "请更新证书，服务端会自动读取新文件。"),
		Brief:   problem.Brief{Text: "a certificate in " + e.Setting + " is valid until " + date, Time: e.At.UnixMilli()},
	}
	if !now.Before(e.Urgent) {
		p.Severity = problem.Critical
	}
	if now.After(e.At) {
		p.Summary = problem.Textf("The certificate %q in %s expired at %s.", "证书“%s”（%s）已于 %s 过期。", e.Subject, e.Setting, date)
	}
	return p
}

func invalidProblem(setting, reason string) problem.Problem {
	return problem.Problem{
		Kind: opsv1.KindCertificate, Subject: setting, Local: true, Severity: problem.Critical,
		Summary: problem.Textf("The certificate in %s is not valid, so new TLS connections fail.", "%s 中的证书无效，新的 TLS 连接会失败。", setting),
		Cause:   problem.Textf("%s.", "%s。", reason),
		Advice:  problem.Textf("Correct the files. The server reloads them automatically.", "请修正这些文件，服务端会自动重新读取。"),
		Brief:   problem.Brief{Text: reason},
	}
}

func doubtProblem(setting, reason string) problem.Problem {
	p := invalidProblem(setting, reason)
	p.Severity = problem.Warning
	p.Summary = problem.Textf("Clients may refuse the renewed certificate in %s.", "客户端可能拒绝 %s 中更新后的证书。", setting)
	p.Advice = problem.Textf("Append the certificate of the issuer to the file, even if your clients trust it.", "请把签发者的证书追加到该文件中，即使客户端已经信任它。")
	return p
}

func reloadProblem(setting, fault string) problem.Problem {
	return problem.Problem{
		Kind: opsv1.KindCertificate, Subject: setting, Local: true, Severity: problem.Warning,
		Summary: problem.Textf("The server cannot reload %s, and still uses the previous certificate.", "服务端无法重新加载 %s，仍在使用之前的证书。", setting),
		Advice: problem.Textf("Correct the files before the server restarts, because a start does not have the previous certificate.",
			"请在服务端重启之前修正这些文件，因为重启后将无法再使用之前的证书。"),
		Brief: problem.Brief{Text: "the changed files of " + setting + " cannot be used: " + fault},
	}
}
