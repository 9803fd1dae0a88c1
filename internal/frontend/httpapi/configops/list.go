package configops

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// query reads the filters of a list. They select only what the caller may read.
func (p *params) query(rights *auth.Rights) (q configs.Query, text *finder) {
	name, text := newFinder(p.text("search")), newFinder(p.text("text"))
	grayOnly := p.boolean("gray")
	return configs.Query{
		Namespace: p.scope(), AllNamespaces: p.scope() == "", Group: p.text("group"), DataID: p.text("dataId"), Wildcards: true,
		App: p.text("app"), Source: p.text("source"), Tags: p.list("tag"), Types: p.list("type"), GrayOnly: true, Deleted: p.boolean("deleted"),
		Filter: func(c *catalog.Config) bool {
			return (!grayOnly || len(c.Gray) > 0) && (name.in(c.Key.DataID) || name.in(c.Key.Group)) &&
				rights.Allow(auth.Read, resource(c.Key)) && text.inConfig(c)
		},
	}, text
}

// search limits the number of searches in contents that run at once.
func (a *API) search(x *httpd.Exchange, q configs.Query, text *finder) (configs.Found, error) {
	if text != nil {
		if err := a.scanning.Acquire(x.Context(), 1); err != nil {
			return configs.Found{}, err
		}
		defer a.scanning.Release(1)
	}
	return a.store.Search(x.Context(), q)
}

// list answers GET /configs.
func (a *API) list(x *httpd.Exchange) (any, error) {
	p, rights := paramsOf(x), x.Caller().Rights()
	q, text := p.query(rights)
	offset, limit, content, order, after := p.offset(), p.limit(), p.boolean("content"), p.Optional("order", "name"), p.text("after")
	if order != "name" && (order != "changed" || after != "") {
		p.fail("order: %.64q is not possible; write name, or changed if there is no after", order)
	}
	if p.err != nil {
		return nil, p.err
	}
	found, err := a.search(x, q, text)
	if err != nil {
		return nil, err
	}
	rest := found.Configs
	if order == "changed" {
		newest := func(c *catalog.Config) int64 { return c.Versions[len(c.Versions)-1].ID }
		slices.SortFunc(rest, func(a, b *catalog.Config) int { return cmp.Compare(newest(b), newest(a)) })
	} else if after != "" {
		names := append(strings.SplitN(after, "/", 3), "", "")
		last := catalog.Key{Namespace: names[0], Group: names[1], DataID: names[2]}
		rest = rest[sort.Search(len(rest), func(i int) bool { return rest[i].Key.Compare(last) > 0 }):]
	}
	rest = rest[min(offset, len(rest)):]

	answer := opsv1.Configs{Configs: []opsv1.Config{}, Total: len(found.Configs), Stale: found.Stale}
	for i, size := 0, 0; i < len(rest); i++ {
		if i == limit || size >= maxContents {
			if order == "name" {
				answer.Next = rest[i-1].Key.String()
			}
			break
		}
		row := wireConfig(rest[i], rest[i].Latest(), rights, content)
		row.Matches = text.matches(rest[i])
		answer.Configs = append(answer.Configs, row)
		size += len(row.Content) + len(row.Schema)
		for _, gray := range row.Releases {
			size += len(gray.Content)
		}
	}
	return answer, nil
}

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
func (f *finder) matches(c *catalog.Config) (found []opsv1.ConfigMatch) {
	if f == nil {
		return nil
	}
	for v := range c.Searched() {
		found = append(found, f.lines(v)...)
	}
	return found
}

// lines returns the first lines of v that contain the text.
func (f *finder) lines(v *catalog.Version) (found []opsv1.ConfigMatch) {
	const most, around = 3, 80
	number := 0
	for line := range strings.Lines(v.Content) {
		number++
		if !f.in(line) {
			continue
		}
		at := bytes.Index(f.buf, f.text)
		part := line[max(0, at-around):min(len(line), at+len(f.text)+around)]
		found = append(found, opsv1.ConfigMatch{Line: number, Text: strings.TrimSpace(strings.ToValidUTF8(part, "")), Gray: v.GrayName()})
		if len(found) == most {
			break
		}
	}
	return found
}
