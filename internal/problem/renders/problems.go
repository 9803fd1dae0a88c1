package renders

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// A file has up to two problems. One says that it gets no changes, whatever the cause, so that it goes on when a failing command
// is killed. The other is about a service without instances; silencing that must not hide the first.

func (r *record) heldSubject() string { return "lists/" + r.subject() }

func problemID(subject string) string {
	return (&problem.Problem{Kind: opsv1.KindUpdateRefused, Subject: subject}).ID()
}

// occurrence identifies the end of a run, for resolutions.
func (r *record) occurrence() string {
	return strconv.FormatUint(hash(r.subject(), r.Run), 36) + "-" + strconv.FormatInt(r.ExitAt, 10)
}

// endOf says why nobody watches the file of a record any more. The reason is empty while somebody does.
func (d *Desk) endOf(r *record, now int64) problem.End {
	if r.hasVanished() {
		occurrence := r.occurrence()
		for _, resolution := range d.cfg.Resolutions() {
			if _, resolved := resolution.ServerProblem(); resolved == occurrence {
				return problem.End{Reason: problem.Resolved, By: resolution.By}
			}
		}
	}
	if r.Exit == opsv1.RenderStopped || r.Exit != "" && now-r.ExitAt >= watchTime {
		return problem.End{Reason: problem.Forgotten}
	}
	return problem.End{}
}

func (r *record) isTroubled() bool {
	return r.hasVanished() || r.Stale.Cause != "" || r.Held.Cause != ""
}

// Problems returns the problems of the files that are out of date. All members have the same.
func (d *Desk) Problems() (list []problem.Problem) {
	now := d.cfg.Now()
	for _, r := range d.cfg.State.selected((*record).isTroubled) {
		switch {
		case d.endOf(r, now).Reason != "":
			continue
		case r.hasVanished():
			list = append(list, d.ofExit(r))
			continue
		case r.Stale.Cause != "":
			list = append(list, d.ofFault(r, r.subject(), r.Stale))
		}
		if r.Held.Cause != "" {
			p := d.ofFault(r, r.heldSubject(), r.Held)
			if s := r.Held.Source.Service; s.Name != "" {
				p.Cause = problem.Textf("The service %s in namespace %s has no available instance, so the file keeps its last list.",
					"服务 %s（命名空间 %s）没有可用实例，文件保留着它最后的列表。", s.Name, s.Namespace)
				p.Advice = problem.Textf("Start the service, or take it out of the template.", "请启动该服务，或把它从模板中移除。")
			}
			list = append(list, p)
		}
	}
	return list
}

// Ends says why problems have ended although their files have not recovered, by their IDs.
func (d *Desk) Ends() (ends map[string]problem.End) {
	now := d.cfg.Now()
	for _, r := range d.cfg.State.selected(func(r *record) bool { return r.Exit != "" && r.isTroubled() }) {
		if ends == nil {
			ends = map[string]problem.End{}
		}
		ends[problemID(r.heldSubject())] = problem.End{Reason: problem.Forgotten}
		if end := d.endOf(r, now); end.Reason != "" {
			ends[problemID(r.subject())] = end
		}
	}
	return ends
}

// newProblem returns a problem that the readers of a source see.
func (d *Desk) newProblem(r *record, subject string, s source, since int64) problem.Problem {
	p := problem.Problem{
		Kind: opsv1.KindUpdateRefused, Subject: subject, Severity: problem.Warning, Since: time.UnixMilli(since), Hosts: []string{r.Address},
		Summary: problem.Textf("The file %s at %s is out of date.", "%[2]s 上的文件 %[1]s 未能更新。", r.File, r.Address),
		Advice:  problem.Textf("The log of rollcall render on that machine says why.", "原因见该机器上 rollcall render 的日志。"),
	}
	switch {
	case s.Config.DataID == "":
		p.Service = &s.Service
	case s.Config.Version == 0:
		p.Config = new(d.cfg.Version(s.Config, ""))
	default:
		p.Config = &s.Config
	}
	return p
}

func (d *Desk) ofExit(r *record) problem.Problem {
	p := d.newProblem(r, r.subject(), r.Source, cmp.Or(r.Stale.Since, r.ExitAt))
	p.Occurrence = r.occurrence()
	p.Summary = problem.Textf("The file %s at %s is no longer kept current.", "%[2]s 上的文件 %[1]s 已不再更新。", r.File, r.Address)
	p.Cause = problem.Textf("rollcall render has stopped reporting: it was killed, has lost its credentials, or cannot reach the servers. "+
		"Its program goes on with the old file.", "rollcall render 已停止报告：它被强制结束、凭据失效，或无法连接服务端。程序仍在使用旧文件。")
	p.Bad = problem.RefusalPatience
	if r.Exit == opsv1.RenderFailed {
		p.Bad = 0 // a supervisor may start it again before anybody is told
		p.Cause = problem.Textf("rollcall render has exited with an error. Its program goes on with the old file.", "rollcall render 因错误而退出，程序仍在使用旧文件。")
	}
	p.Advice = problem.Textf("Read its log, and start it again. If the file is no longer needed, resolve this problem.",
		"请查看其日志并重新启动。如果不再需要该文件，请把此问题标记为符合预期。")
	p.Command = cmdline.Format("problems resolve", nil, p.ID())
	return p
}

func (d *Desk) ofFault(r *record, subject string, f fault) problem.Problem {
	p := d.newProblem(r, subject, cmp.Or(f.Source, r.Source), f.Since)
	p.Bad = problem.RefusalPatience
	s, c := f.Source.Service, f.Source.Config
	switch {
	case s.Name != "":
		p.Application = s.Name
		p.Command = cmdline.Format("why", problem.ScopeFlags(s.Namespace, s.Group), s.Name)
	case c.DataID != "":
		p.Command = cmdline.Format("config status", problem.ScopeFlags(c.Namespace, c.Group), c.DataID)
	}
	switch {
	case f.Cause == opsv1.RenderUnreadable && c.DataID != "":
		p.Cause = problem.Textf("The client cannot read %s.", "客户端无法读取 %s。", problem.ConfigName(c))
	case f.Cause == opsv1.RenderUnreadable:
		p.Cause = problem.Textf("The client gets no changes from the server: it is not connected, or lacks a permission.", "客户端收不到服务端的变更：它未连接，或缺少权限。")
	case f.Cause == opsv1.RenderEmpty && s.Name != "":
		p.Cause = problem.Textf("The service %s in namespace %s has no available instance and no last list, so the whole file stays as it is.",
			"服务 %s（命名空间 %s）没有可用实例，也没有最后的列表，因此整个文件保持不变。", s.Name, s.Namespace)
	case s.Name != "":
		p.Cause = problem.RefusedList(s)
	case c.DataID != "":
		p.Cause = problem.RefusedVersion(c)
	default:
		p.Cause = problem.Textf("The template, the check or the reload fails.", "模板、检查或重新加载失败。")
	}
	return p
}

// Without returns a source without the refusals of the commands that report. Their reports say the same, and know how it ends.
func (d *Desk) Without(refusals problem.Source) problem.Source {
	return func() []problem.Problem {
		list := refusals()
		if len(list) == 0 {
			return nil
		}
		now := d.cfg.Now()
		known := map[[2]string]bool{}
		d.cfg.State.selected(func(r *record) bool {
			if r.Exit == "" || now-r.ExitAt < problem.RefusalPatience.Milliseconds() { // its connections may close a moment later
				known[[2]string{r.File, r.Address}], known[[2]string{r.File, r.Peer}] = true, true
			}
			return false
		})
		return slices.DeleteFunc(list, func(p problem.Problem) bool { return p.File != "" && known[[2]string{p.File, p.Hosts[0]}] })
	}
}

// FilesOf returns the watched files that have the instances of a service.
func (d *Desk) FilesOf(s problem.Service) (files []problem.File) {
	wanted := hashOfService(s)
	now := d.cfg.Now()
	for _, r := range d.cfg.State.selected(func(r *record) bool {
		_, has := slices.BinarySearch(r.Services, wanted)
		return has
	}) {
		if d.endOf(r, now).Reason == "" {
			isAbandoned := r.hasVanished() || r.Polls && r.Stale.Cause != ""
			files = append(files, problem.File{Path: r.File, Address: r.Address, IsAbandoned: isAbandoned, Polls: r.Polls})
		}
	}
	return files
}
