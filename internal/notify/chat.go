package notify

import (
	"cmp"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// maxDetailed is the number of items of a digest that come with their cause and advice.
	maxDetailed = 3
	// maxListed is the number of items that a digest names. It counts the others.
	maxListed = 20
	// maxServices is the number of services that are named for an application.
	maxServices = 3
	// footerRoom is kept free for the last lines of a digest, and lineRoom for each further item, in bytes.
	footerRoom = 600
	lineRoom   = 100
)

// chatStyle says how a chat's text is written.
type chatStyle struct {
	limit     int    // of the text, in bytes
	lineBreak string // between two lines of an event
	markdown  bool
}

// topic is what a digest says about one incident, or about one other event.
type topic struct {
	*event
	incident problem.Incident // empty for another event
}

// topicsOf returns the topics of events, the most urgent first.
func topicsOf(events []event) (topics []topic) {
	for _, typ := range []string{typeOpened, typeEnded} {
		for _, group := range incidentsOf(events, typ) {
			topics = append(topics, topic{speakerOf(group.events), group.Incident})
		}
	}
	for i := range events {
		if events[i].about == nil {
			topics = append(topics, topic{event: &events[i]})
		}
	}
	return topics
}

// speakerOf returns the event that stands for those of one incident. That is the first opening, or the last end. An
// entry that another one has replaced does not know how the incident has ended.
func speakerOf(events []event) *event {
	speaker := &events[0]
	for i := range events {
		e := &events[i]
		isLater := speaker.Data.Reason == problem.Replaced || e.Timestamp.After(speaker.Timestamp)
		if e.Type == typeEnded && e.Data.Reason != problem.Replaced && isLater {
			speaker = e
		}
	}
	return speaker
}

// digest returns the title and the text of one message about events. It names Rollcall, because
// robots can be set to accept only messages with a keyword.
func (s chatStyle) digest(m *message) (title, text string) {
	l := m.language
	topics := topicsOf(m.events)
	title = "Rollcall: " + headline(topics, l)
	if m.site != "" {
		title = "Rollcall (" + plain(m.site) + "): " + headline(topics, l)
	}
	parts := []string{title}
	if s.markdown {
		parts[0] = "**" + title + "**"
	}
	if shared := sharedBy(topics); shared.EN != "" && m.form != noNames {
		parts = append(parts, plain(shorten(m.names.In(l.of(shared)), maxText)))
	}
	room := s.limit - footerRoom - len(strings.Join(parts, "\n\n"))
	shown := topics[:min(len(topics), maxListed)]
	listed := 0
	for i := range shown {
		lines := s.describe(&shown[i], m, i < maxDetailed)
		// Details must not take the room in which other problems are named.
		reserved := lineRoom * (len(shown) - i - 1)
		for len(lines) > 1 && len(strings.Join(lines, s.lineBreak)) > room-reserved {
			lines = lines[:len(lines)-1]
		}
		block := strings.Join(lines, s.lineBreak)
		if len(block) > room {
			break
		}
		parts = append(parts, block)
		room -= len(block) + 2
		listed++
	}
	return title, strings.Join(append(parts, s.footer(m, len(topics)-listed)...), "\n\n")
}

func (s chatStyle) footer(m *message, unlisted int) (parts []string) {
	l := m.language
	if unlisted > 0 {
		line := l.format("And %d more.", "另有 %d 条。", unlisted)
		if m.form == fullText {
			line += " " + s.link(m.overview, l)
		}
		parts = append(parts, line)
	}
	if m.form != fullText {
		parts = append(parts, l.format("The chat service refused the full text. The console has the details.", "完整内容被群机器人拒绝，详情请查看控制台。"))
	}
	if m.dropped > 0 {
		parts = append(parts, l.format("%d earlier notifications were dropped.", "此前有 %d 条通知被丢弃。", m.dropped))
	}
	return parts
}

// sharedBy says what the problems that have opened have in common.
func sharedBy(topics []topic) problem.Text {
	var opened []problem.Incident
	for _, t := range topics {
		if t.Type == typeOpened {
			opened = append(opened, t.incident)
		}
	}
	return problem.Shared(opened)
}

// headline counts the topics by type.
func headline(topics []topic, l language) string {
	count := map[string]int{}
	for _, t := range topics {
		if t.Data.Reason == problem.Recovered {
			count[string(problem.Recovered)]++
		} else {
			count[t.Type]++
		}
	}
	var parts []string
	add := func(typ, one, several string, zh phrase.Chinese) {
		switch n := count[typ]; {
		case n == 1:
			parts = append(parts, l.format(one, zh, n))
		case n > 1:
			parts = append(parts, l.format(several, zh, n))
		}
	}
	add(typeOpened, "%d problem", "%d problems", "%d 个问题")
	add(string(problem.Recovered), "%d problem ended", "%d problems ended", "%d 个问题已恢复")
	add(typeEnded, "%d problem closed without a recovery", "%d problems closed without a recovery", "%d 个问题已关闭（并非恢复）")
	add(typeChanged, "%d configuration change", "%d configuration changes", "%d 项配置变更")
	add(typeRestored, "%d backup restored", "%d backups restored", "已恢复 %d 份备份")
	add(typeTest, "%d test message", "%d test messages", "%d 条测试消息")
	return strings.Join(parts, l.format(", ", "，"))
}

// describe returns the lines about a topic, the most important first.
func (s chatStyle) describe(t *topic, m *message, detailed bool) []string {
	l, f := m.language, m.form
	d := &t.Data
	summary := d.Summary
	by := d.By
	switch {
	case f == noNames:
		summary = cmp.Or(d.Kind, KindConfigChanged)
		by = ""
	case d.Reason == problem.Recovered:
		summary = l.of(describeRecovery(t))
	case t.Type == typeEnded:
		summary = l.of(describeClosed(t))
	case t.about != nil:
		summary = l.of(problem.Join(t.incident.Summary(), t.remark, t.about.Callers.Text()))
	}
	summary = m.names.In(summary)
	if d.Message != "" && f == fullText {
		summary += l.format(" Message: ", "说明：") + shorten(d.Message, 300)
	}
	lines := []string{shorten(plain(label(t.event, by, l)+summary), 2*maxText)}
	if !detailed || f != fullText {
		return lines
	}
	for _, line := range []string{plain(m.names.In(d.Cause)), plain(m.names.In(d.Advice)), s.command(d.Command), plain(nameServices(t, l))} {
		if line != "" {
			lines = append(lines, line)
		}
	}
	return append(lines, s.link(d.Link, l))
}

// describeRecovery returns the good news about an incident. The numbers are missing if this member has not
// seen the incident open.
func describeRecovery(t *topic) problem.Text {
	var outage *problem.Problem
	var processes int
	var downTime time.Duration
	for _, entry := range t.incident.Entries {
		if entry.Service != nil && (entry.Kind == opsv1.KindServiceDown || entry.Kind == opsv1.KindServiceDegraded) {
			outage = entry
			processes = max(processes, entry.Processes)
			downTime = max(downTime, entry.DownTime.Round(time.Second))
		}
	}
	switch {
	case outage == nil && t.about.Namespace() != "": // its time would include the wait for the end
		return problem.Textf("this problem is over. %s", "该问题已结束。%s", quoteReport(t))
	case outage == nil:
		lasted := t.Timestamp.Sub(t.Data.Since).Round(time.Second)
		return problem.Textf("this problem is over after %v. %s", "该问题持续 %v后已结束。%s", lasted, quoteReport(t))
	}
	name := nameApplication(outage)
	news := problem.Textf("%s is healthy again.", "%s 已恢复正常。", name)
	switch {
	case processes == 1:
		news = problem.Textf("%s is healthy again, with 1 process.", "%s 已恢复正常，现有 1 个进程。", name)
	case processes > 1:
		news = problem.Textf("%s is healthy again, with %d processes.", "%s 已恢复正常，现有 %d 个进程。", name, processes)
	}
	if downTime > 0 {
		news = problem.Join(news, problem.Textf("It was down for %v.", "不可用时间共 %v。", downTime))
	}
	return news
}

// describeClosed names an incident that has ended without a recovery. Its summary may no longer be true.
func describeClosed(t *topic) problem.Text {
	lead := t.incident.Lead()
	switch {
	case lead.Service != nil && lead.Kind == opsv1.KindServiceDown:
		return problem.Textf("the outage of %s.", "%s 的中断。", nameApplication(lead))
	case lead.Service != nil && lead.Kind == opsv1.KindServiceDegraded:
		return problem.Textf("the partial outage of %s.", "%s 的部分中断。", nameApplication(lead))
	}
	return quoteReport(t)
}

func quoteReport(t *topic) problem.Text {
	return problem.Textf("It was reported as “%s”", "当时的报告是：“%s”", t.incident.Summary())
}

func nameApplication(p *problem.Problem) problem.Text {
	return problem.ServiceName(problem.Service{Namespace: p.Namespace(), Group: p.Group(), Name: p.App()})
}

// label begins the line about a problem. Only a recovery reads like good news.
func label(e *event, by string, l language) string {
	lasted := e.Timestamp.Sub(e.Data.Since).Round(time.Second)
	var who problem.Text
	if by != "" {
		who = problem.Textf(" by %s", "，操作人 %s", by)
	}
	switch {
	case e.about == nil:
		return ""
	case e.Data.Reason == problem.Recovered:
		return l.format("Recovered: ", "已恢复：")
	case e.Data.Reason == problem.Deleted:
		return l.format("Closed after %v, deleted%s: ", "已删除（持续 %v%s）：", lasted, who)
	case e.Data.Reason == problem.Resolved:
		return l.format("Closed after %v, marked as intentional%s: ", "已标记为符合预期（持续 %v%s）：", lasted, who)
	case e.Data.Reason == problem.Replaced && e.Data.Service == nil:
		return l.format("Closed after %v, replaced by another version: ", "已被其他版本取代（持续 %v）：", lasted)
	case e.Data.Reason == problem.Replaced:
		return l.format("Closed after %v, replaced by a less severe problem: ", "已转为较轻的问题（持续 %v）：", lasted)
	case e.Type == typeEnded:
		return l.format("No longer tracked after %v, not recovered: ", "不再跟踪，尚未恢复（持续 %v）：", lasted)
	case e.Data.Severity == problem.Critical:
		return l.format("Critical: ", "严重：")
	case e.Data.Severity == problem.Note:
		return l.format("Note: ", "提示：")
	}
	return l.format("Warning: ", "警告：")
}

// nameServices names the first services of an application with an open problem.
func nameServices(t *topic, l language) string {
	if t.Type != typeOpened {
		return ""
	}
	services := t.incident.Services()
	var names []string
	for _, service := range services[:min(len(services), maxServices)] {
		names = append(names, service.Name)
	}
	if len(names) == 0 {
		return ""
	}
	return l.of(problem.Textf("Services: %s.", "服务：%s。", problem.Enumerate(names, len(services))))
}

// command returns a command line so that it can be pasted. It returns "" for one that a chat could take
// for a mention or a link, because a changed command would name something else.
func (s chatStyle) command(line string) string {
	isUnsafe := func(r rune) bool { return strings.ContainsRune("<>&`[", r) || !unicode.IsGraphic(r) }
	switch {
	case plain(line) == line:
		return line
	case strings.ContainsFunc(line, isUnsafe) || linkStart.MatchString(line):
		return ""
	case s.markdown:
		return "`" + line + "`"
	}
	return line
}

func (s chatStyle) link(address string, l language) string {
	if s.markdown {
		return "[" + l.format("Open the console", "打开控制台") + "](" + address + ")"
	}
	return address
}

// lookalikes replaces the characters that some chat takes for markup, a mention or a link. The chats
// have no common way to escape them.
var lookalikes = map[rune]rune{
	'<': '＜', '>': '＞', '[': '［', ']': '］', '*': '＊', '`': '\'', '~': '～', '@': '＠', '#': '＃', '&': '＆', '\\': '＼', '|': '｜',
}

// linkStart and emphasis match what begins a link by itself, and an underscore at the edge of a word.
var (
	linkStart = regexp.MustCompile(`(?i)://|\bwww\.|\bmailto:`)
	emphasis  = regexp.MustCompile(`(^|[^\pL\pN_])_+|_+($|[^\pL\pN_])`)
)

// plain returns a text as one line that no chat takes for markup, a link or a mention.
func plain(text string) string {
	text = strings.Map(func(r rune) rune {
		if replacement, ok := lookalikes[r]; ok {
			return replacement
		}
		if !unicode.IsGraphic(r) {
			return ' '
		}
		return r
	}, text)
	widen := func(part string) string {
		return strings.NewReplacer(":", "：", ".", "．").Replace(part)
	}
	text = linkStart.ReplaceAllStringFunc(text, widen)
	for emphasis.MatchString(text) {
		text = emphasis.ReplaceAllStringFunc(text, func(part string) string { return strings.ReplaceAll(part, "_", "＿") })
	}
	return text
}
