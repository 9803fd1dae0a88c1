package monitoring

import (
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/storage/audit"
)

// AuditProblems reports the parts of the audit trail that keep their records for too short a time.
func AuditProblems(trail *audit.Trail) problem.Source {
	return func() (list []problem.Problem) {
		for _, s := range trail.Shortages() {
			list = append(list, problem.Problem{
				Kind: opsv1.KindAuditFull, Subject: s.Part, Local: true, Severity: problem.Warning, Command: "rollcall history --kind audit",
				Summary: problem.Textf("The part %q of the audit trail is full, and reaches back only %s instead of %s.",
					"审计日志的 %q 部分已满，只保留了 %s的记录，而不是 %s。", s.Part, roughly(s.Reach), roughly(s.MaxAge)),
				Advice: problem.Textf("Raise audit.total, or stop the client that fills this part. The server's log has the deleted records.",
					"请调高 audit.total，或停止写满该部分的客户端。已删除的记录仍在服务端日志中。"),
			})
		}
		return list
	}
}

// roughly returns a duration in its largest unit, rounded up.
func roughly(d time.Duration) problem.Text {
	const day = 24 * time.Hour
	switch {
	case d > 2*day:
		return problem.Textf("%d days", "%d 天", int((d+day-1)/day))
	case d > 2*time.Hour:
		return problem.Textf("%d hours", "%d 小时", int((d+time.Hour-1)/time.Hour))
	default:
		return problem.Textf("%d min", "%d 分钟", int(d.Minutes())+1)
	}
}
