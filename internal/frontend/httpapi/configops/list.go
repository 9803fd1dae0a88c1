package configops

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// query reads the filters of a list. They select only what the caller may read.
func (p *params) query(rights *auth.Rights) (q configs.Query, text *finder) {
	name := newFinder(p.text("search"))
	text = newFinder(p.text("text"))
	if len(p.text("text")) > configs.MaxSearchText {
		p.check(phrase.New("search-too-long", "text: it has more than %{limit}d bytes; search for a part of it",
			"搜索的文本最多 {limit} 字节，请只输入其中一部分。", configs.MaxSearchText))
	}
	grayOnly, hidesFrameworks := p.boolean("gray"), p.boolean("hideFrameworks")
	return configs.Query{
		Namespace: p.scope(), AllNamespaces: p.scope() == "", Group: p.text("group"), DataID: p.text("dataId"), Wildcards: true,
		App: p.text("app"), Source: p.text("source"), Tags: p.list("tag"), Types: p.list("type"), GrayOnly: true, Deleted: p.boolean("deleted"),
		FilterReadsContents: text != nil,
		Filter: func(c *catalog.Config) bool {
			return (!grayOnly || len(c.Gray) > 0) && (!hidesFrameworks || !c.Key.WrittenByFramework()) && (name.in(c.Key.DataID) || name.in(c.Key.Group)) &&
				rights.Allow(auth.Read, resource(c.Key)) && text.inConfig(c)
		},
	}, text
}

// list answers GET /configs.
func (a *API) list(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	rights := x.Caller().Rights()
	q, text := p.query(rights)
	offset := p.offset()
	limit := p.limit()
	content := p.boolean("content")
	order := p.Optional("order", "name")
	after := p.text("after")
	if order != "name" && (order != "changed" || after != "") {
		p.fail("order: %.64q is not supported here; use name or changed. order=changed cannot be combined with the 'after' parameter", order)
	}
	if p.err != nil {
		return nil, p.err
	}
	found, err := a.store.Search(x.Context(), q)
	if err != nil {
		return nil, err
	}
	rest := ordered(found.Configs, order, after)
	rest = rest[min(offset, len(rest)):]

	listed, size, cost := cutPage(rest, limit, content, text)
	answer := opsv1.Configs{Configs: []opsv1.Config{}, Total: len(found.Configs), Stale: found.Stale}
	if found.Stale {
		answer.StaleReason = a.store.ErrOutdated().Error()
	}
	if len(listed) < len(rest) && order == "name" {
		answer.Next = listed[len(listed)-1].Key.String()
	}
	if err := reserveAnswer(x, size); err != nil {
		return nil, err
	}
	reach := a.deps.Reach()
	err = budget.Compute(x.Context(), cost, func() error {
		for _, c := range listed {
			row := withLongTexts(x, wireConfig(c, c.Latest(), rights, reach, content))
			row.Matches = text.matches(x, c)
			if content {
				discloseConfig(x, c, c.Latest())
			}
			answer.Configs = append(answer.Configs, row)
		}
		return nil
	})
	return answer, err
}

// ordered returns a list that is sorted by name in another order, or its part after a key.
func ordered(list []*catalog.Config, order, after string) []*catalog.Config {
	if order == "changed" {
		newest := func(c *catalog.Config) int64 { return c.Versions[len(c.Versions)-1].ID }
		slices.SortFunc(list, func(a, b *catalog.Config) int { return cmp.Compare(newest(b), newest(a)) })
		return list
	}
	if after == "" {
		return list
	}
	names := append(strings.SplitN(after, "/", 3), "", "")
	last := catalog.Key{Namespace: names[0], Group: names[1], DataID: names[2]}
	return list[sort.Search(len(list), func(i int) bool { return list[i].Key.Compare(last) > 0 }):]
}

// cutPage returns the first configurations of a list that fit in one answer, about the length of
// that answer without its long contents, and the cost of finding the lines that have the text.
func cutPage(list []*catalog.Config, limit int, contents bool, text *finder) (listed []*catalog.Config, size int64, cost budget.Cost) {
	var texts int64 // the length of contents and long attributes
	for i, c := range list {
		if i == limit || texts >= maxContents || size >= 4*maxContents {
			return list[:i], size, cost
		}
		size += configSize(c, c.Latest(), contents)
		for _, v := range append([]*catalog.Version{c.Latest()}, c.Gray...) {
			texts += int64(len(v.Attributes().Exported().Schema))
			if contents {
				texts += int64(len(v.Content))
			}
			if text != nil {
				size += maxMatches * int64(2*matchContext+len(text.text))
				cost.Input += int64(len(v.Content))
			}
		}
	}
	return list, size, cost
}

// A list shows up to maxMatches lines of a version, with matchContext bytes on both sides of the text.
const (
	maxMatches   = 3
	matchContext = 80
)

// finder looks for a text without regard to the case of ASCII letters. A nil finder finds
// everything.
type finder struct {
	text, buf []byte
}

func newFinder(text string) *finder {
	if text == "" {
		return nil
	}
	return &finder{text: appendLower(nil, text)}
}

// appendLower keeps the length, so that offsets in the result are those in s.
func appendLower(b []byte, s string) []byte {
	b = append(b, s...)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return b
}

func (f *finder) in(s string) bool {
	if f == nil {
		return true
	}
	f.buf = appendLower(f.buf[:0], s)
	return bytes.Contains(f.buf, f.text)
}

// inConfig reports whether a searched version of c contains the text.
func (f *finder) inConfig(c *catalog.Config) bool {
	if f == nil {
		return true
	}
	for v := range c.Searched() {
		if f.in(v.Content) {
			return true
		}
	}
	return false
}

// matches returns the first lines that contain the text, for each searched version of c.
func (f *finder) matches(x *httpd.Exchange, c *catalog.Config) (found []opsv1.ConfigMatch) {
	if f == nil {
		return nil
	}
	for v := range c.Searched() {
		if lines := f.lines(v); len(lines) > 0 {
			audited.Disclose(x, c.Key, v)
			found = append(found, lines...)
		}
	}
	return found
}

// lines returns the first lines of v that contain the text.
func (f *finder) lines(v *catalog.Version) (found []opsv1.ConfigMatch) {
	number := 0
	for line := range strings.Lines(v.Content) {
		number++
		if !f.in(line) {
			continue
		}
		at := bytes.Index(f.buf, f.text)
		part := line[max(0, at-matchContext):min(len(line), at+len(f.text)+matchContext)]
		found = append(found, opsv1.ConfigMatch{Line: number, Text: strings.TrimSpace(strings.ToValidUTF8(part, "")), Gray: v.GrayName()})
		if len(found) == maxMatches {
			break
		}
	}
	return found
}
