package problem

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
)

const (
	// RefusalPatience is how long a refusal must last to be a problem. It covers the first repeats of a reload, and the abort of
	// a rollout.
	RefusalPatience = 30 * time.Second
	// maxRefusals limits the problems of one call of [OfRefusals].
	maxRefusals = 100
)

// Rejection says that a client could not apply the version Config, or the list of Service. The server does not learn why,
// because the output of a check can quote secrets.
type Rejection struct {
	App, Address string
	Since        time.Time
	Config       *Config
	Service      *Service
}

// OfRefusals returns the problems of the refusals that have lasted. A client has one for its versions and one for its lists in
// each namespace, because one fault makes it refuse all. The problem names the oldest refusal.
func OfRefusals(refusals []Rejection, now time.Time) (list []Problem) {
	refusals = slices.DeleteFunc(refusals, func(r Rejection) bool { return now.Sub(r.Since) < RefusalPatience })
	slices.SortFunc(refusals, func(a, b Rejection) int { return cmp.Or(a.Since.Compare(b.Since), strings.Compare(a.name(), b.name())) })
	seen := map[string]bool{}
	for i := 0; i < len(refusals) && len(list) < maxRefusals; i++ {
		if subject := refusals[i].subject(); !seen[subject] {
			seen[subject] = true
			list = append(list, refusals[i].problem())
		}
	}
	return list
}

func (r *Rejection) name() string {
	if r.Config != nil {
		return r.Config.Group + "/" + r.Config.DataID
	}
	return r.Service.Group + "/" + r.Service.Name
}

func (r *Rejection) subject() string {
	if r.Config != nil {
		return r.Config.Namespace + "/" + r.Address + "/" + r.App + "/versions"
	}
	return r.Service.Namespace + "/" + r.Address + "/" + r.App + "/lists"
}

func (r *Rejection) problem() Problem {
	p := Problem{
		Kind: opsv1.KindUpdateRefused, Subject: r.subject(), Severity: Warning, Since: r.Since, Bad: RefusalPatience,
		Config: r.Config, Service: r.Service, Hosts: []string{r.Address},
		Summary: Textf("The client %.100s at %.100s cannot apply an update.", "%.100[2]s 上的客户端 %.100[1]s 无法应用更新。", cmp.Or(r.App, "-"), r.Address),
		Advice:  Textf("The client's log says why.", "原因见该客户端的日志。"),
	}
	if file, ok := strings.CutPrefix(r.App, RenderAppPrefix); ok {
		p.File = file
		p.Summary = Textf("The file %.256s at %.100s is out of date.", "%.100[2]s 上的文件 %.256[1]s 未能更新。", file, r.Address)
		p.Advice = Textf("The log of rollcall render on that machine says why.", "原因见该机器上 rollcall render 的日志。")
	}
	if c := r.Config; c != nil {
		p.Cause = RefusedVersion(*c)
		p.Command = cmdline.Format("config status", ScopeFlags(c.Namespace, c.Group), c.DataID)
		return p
	}
	s := r.Service
	p.Application = s.Name
	p.Cause = RefusedList(*s)
	p.Command = cmdline.Format("why", ScopeFlags(s.Namespace, s.Group), s.Name)
	return p
}

// RefusedVersion is the cause of a problem whose client has refused a version.
func RefusedVersion(c Config) Text {
	return Textf("The client has refused version %d of %s.", "客户端拒绝了 %[2]s 的版本 %[1]d。", c.Version, ConfigName(c))
}

// RefusedList is the cause of a problem whose client has refused the list of a service.
func RefusedList(s Service) Text {
	return Textf("The client has refused the list of %s in namespace %s, so its calls may reach instances that have left.",
		"客户端拒绝了服务 %s（命名空间 %s）的列表，请求可能仍会发往已下线的实例。", s.Name, s.Namespace)
}

// File is a file of `rollcall render` with the instances of a service.
type File struct {
	Path, Address string
	// IsAbandoned is true if the command has vanished, or if it is failing and has no subscription that could say so.
	IsAbandoned bool
	// Polls is true if the command has no subscription over gRPC.
	Polls bool
}
