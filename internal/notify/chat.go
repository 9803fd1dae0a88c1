package notify

import (
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// maxDetailed is the number of events of a digest that come with their cause and advice.
	maxDetailed = 3
	// maxListed is the number of events that a digest names. It counts the others.
	maxListed = 20
	// footerRoom is kept free for the last lines of a digest, in bytes.
	footerRoom = 600
)

// chatStyle says how a chat's text is written.
type chatStyle struct {
	limit     int    // of the text, in bytes
	lineBreak string // between two lines of an event
	markdown  bool
}

// digest returns the title and the text of one message about events. It names Rollcall, because
// robots can be set to accept only messages with a keyword.
func (s chatStyle) digest(m *message) (title, text string) {
	l := m.language
	title = "Rollcall: " + headline(m.events, l)
	parts := []string{title}
	if s.markdown {
		parts[0] = "**" + title + "**"
	}
	size := len(parts[0])
	listed := 0
	for i := range m.events[:min(len(m.events), maxListed)] {
		lines := s.describe(&m.events[i], l, i < maxDetailed)
		block := strings.Join(lines, s.lineBreak)
		for size+len(block) > s.limit-footerRoom && len(lines) > 1 {
			lines = lines[:len(lines)-1]
			block = strings.Join(lines, s.lineBreak)
		}
		if size+len(block) > s.limit-footerRoom {
			break
		}
		parts = append(parts, block)
		size += len(block) + 2
		listed++
	}
	if more := len(m.events) - listed; more > 0 {
		parts = append(parts, l.format("And %d more.", "另有 %d 条。", more)+" "+s.link(m.overview, l))
	}
	if m.dropped > 0 {
		parts = append(parts, l.format("%d earlier notifications were dropped.", "此前有 %d 条通知被丢弃。", m.dropped))
	}
	return title, strings.Join(parts, "\n\n")
}

// headline counts the events by type.
func headline(events []event, l language) string {
	count := map[string]int{}
	for i := range events {
		count[events[i].Type]++
	}
	var parts []string
	add := func(typ, one, several, zh string) {
		switch n := count[typ]; {
		case n == 1:
			parts = append(parts, l.format(one, zh, n))
		case n > 1:
			parts = append(parts, l.format(several, zh, n))
		}
	}
	add(typeOpened, "%d problem", "%d problems", "%d 个问题")
	add(typeEnded, "%d problem ended", "%d problems ended", "%d 个问题已结束")
	add(typeChanged, "%d configuration change", "%d configuration changes", "%d 项配置变更")
	add(typeTest, "%d test message", "%d test messages", "%d 条测试消息")
	return strings.Join(parts, l.format(", ", "，"))
}

// describe returns the lines about an event, the most important first.
func (s chatStyle) describe(e *event, l language, detailed bool) []string {
	d := &e.Data
	first := plain(d.Summary)
	switch {
	case e.Type == typeEnded:
		first = l.format("Ended after %v: ", "已结束（持续 %v）：", e.Timestamp.Sub(d.Since).Round(time.Second)) + first
	case d.Severity == problem.Critical:
		first = l.format("Critical: ", "严重：") + first
	case e.Type == typeOpened:
		first = l.format("Warning: ", "警告：") + first
	case d.Message != "":
		first += l.format(" Message: ", "说明：") + plain(shorten(d.Message, 300))
	}
	lines := []string{shorten(first, 2*maxText)}
	if !detailed {
		return lines
	}
	for _, text := range []string{d.Cause, d.Advice, d.Command} {
		if text != "" {
			lines = append(lines, plain(text))
		}
	}
	return append(lines, s.link(d.Link, l))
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
