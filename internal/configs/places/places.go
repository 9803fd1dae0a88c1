// Package places finds what to seal in all versions of a configuration, so that a rollback brings no clear text back. A wrong guess
// cannot harm an application, because opening gives the same bytes. Errors name keys and lines, but no values.
package places

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Selection is what a person wants sealed in one configuration.
type Selection struct {
	// Keys are those of YAML or properties. Their values are sealed in all versions.
	Keys []string
	// Ranges are parts of single versions. One that is the whole value of a key counts as that key. The others are also
	// sealed in other versions, where they follow the same text.
	Ranges []Range
}

// Range is a part of the version with a number.
type Range struct {
	Version int64
	// MD5 is that of its content, because another sealing moves the bytes.
	MD5 catalog.MD5
	sealed.Span
}

// minDistinct is the length from which a value is taken to be the same secret wherever an old version has it.
const minDistinct = 6

// content is the versions with one text.
type content struct {
	versions []*catalog.Version
	isLive   bool
	isNamed  bool  // by a range
	keysErr  error // why its keys cannot be read
	places   []configs.Place
}

func (c *content) text() string { return c.versions[0].Content }

// search is one call of [Selection.Find].
type search struct {
	config   *catalog.Config
	contents []*content
	keys     []string
	anchors  []anchor
}

// Find implements [configs.SealTarget.Find].
func (s Selection) Find(ctx context.Context, c *catalog.Config) (found configs.Places, err error) {
	f := &search{config: c, contents: contentsOf(c), keys: slices.Clone(s.Keys)}
	if err := f.addRanges(ctx, s.Ranges); err != nil {
		return found, err
	}
	if err := f.addKeys(ctx, s.Keys); err != nil {
		return found, err
	}
	if err := f.addLikePlaces(ctx); err != nil {
		return found, err
	}
	found.ByVersion = map[int64][]configs.Place{}
	for _, content := range f.contents {
		places := withoutSealed(content.text(), content.places)
		for _, v := range content.versions {
			if len(places) > 0 {
				found.ByVersion[v.Number] = places
			} else if content.keysErr != nil && len(content.places) == 0 {
				found.Unreadable = append(found.Unreadable, v.Number)
			}
		}
	}
	slices.Sort(found.Unreadable)
	return found, nil
}

// contentsOf groups the versions, the newest first. Equal contents must stay equal, because rollbacks and promotions compare them.
func contentsOf(c *catalog.Config) (contents []*content) {
	bySum := map[catalog.MD5]*content{}
	for _, v := range slices.Backward(c.Versions) {
		if !v.HasContent() {
			continue
		}
		same := bySum[v.MD5]
		if same == nil || same.text() != v.Content {
			same = &content{}
			bySum[v.MD5] = same
			contents = append(contents, same)
		}
		same.versions = append(same.versions, v)
		same.isLive = same.isLive || c.Live(v.GrayName()) == v
	}
	return contents
}

// withKeys calls use with the keys of a content, or with the reason why they cannot be read.
func (f *search) withKeys(ctx context.Context, c *content, use func(*syntax.File, error) error) error {
	typ, dataID := c.versions[0].Attributes().Type, f.config.Key.DataID
	return budget.Compute(ctx, syntax.KeysCost(typ, dataID, c.text()), func() error { return use(syntax.ReadKeys(typ, dataID, c.text())) })
}

func (f *search) addRanges(ctx context.Context, ranges []Range) error {
	byContent := map[*content][]sealed.Span{}
	for _, r := range ranges {
		v := f.config.Version(r.Version)
		at := slices.IndexFunc(f.contents, func(c *content) bool { return slices.Contains(c.versions, v) })
		if at < 0 {
			return f.refuse(phrase.New("seal-no-version", "version %{version}d has no content", "v{version} 没有内容", r.Version))
		}
		if r.MD5 != v.MD5 {
			return command.Refusal(command.ConfigConflict, "", f.config.Key.String(), phrase.New("sealed-meanwhile",
				"values of %{name}s have just been sealed; read it again", "{name} 中的值刚刚被密封，请重新打开后再操作。", f.config.Key))
		}
		if r.Start < 0 || r.End <= r.Start || r.End > len(v.Content) || !utf8.ValidString(v.Content[r.Start:r.End]) {
			return f.refuse(phrase.New("seal-range-invalid", "the bytes from %{start}d to %{end}d are not whole characters of version %{version}d",
				"第 {start} 到 {end} 字节不是 v{version} 中的完整字符", r.Start, r.End, r.Version))
		}
		byContent[f.contents[at]] = append(byContent[f.contents[at]], r.Span)
	}
	for _, c := range f.contents {
		c.isNamed = byContent[c] != nil
		if !c.isNamed {
			continue
		}
		err := f.withKeys(ctx, c, func(file *syntax.File, _ error) error {
			for _, span := range byContent[c] {
				f.addRange(c, cmp.Or(file, &syntax.File{}), span)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *search) addRange(c *content, file *syntax.File, span sealed.Span) {
	name, value, isInKey := file.KeyAround(span)
	if isInKey && value == span {
		c.places = append(c.places, configs.Place{Span: span, Of: name})
		if !slices.Contains(f.keys, name) {
			f.keys = append(f.keys, name)
		}
		return
	}
	place := configs.Place{Span: span, Of: cmp.Or(name, fmt.Sprintf("line %d", sealed.Line(c.text(), span.Start)))}
	c.places = append(c.places, place)
	f.anchors = append(f.anchors, newAnchor(c.text(), place, false))
}

// addKeys adds the values of f.keys. It refuses a named key that no version has, or that a current version hides.
func (f *search) addKeys(ctx context.Context, named []string) error {
	if len(f.keys) == 0 {
		return nil
	}
	absent := map[string]error{} // nil for a key that was found
	for _, c := range f.contents {
		err := f.withKeys(ctx, c, func(file *syntax.File, err error) error {
			c.keysErr = err
			if err == nil {
				f.addValues(c, file, absent)
			}
			return nil
		})
		if err != nil {
			return err
		}
		if c.keysErr != nil && c.isLive && len(named) > 0 {
			return f.refuse(phrase.New("seal-keys-unreadable", "the keys of version %{version}d cannot be read: %{cause}v",
				"无法读取 v{version} 的键：{cause}", c.versions[0].Number, phrase.Of(c.keysErr)))
		}
	}
	for _, name := range named {
		if err, isSearched := absent[name]; err != nil || !isSearched {
			return f.refuse(cmp.Or(err, syntax.ErrNoKeys))
		}
	}
	return nil
}

func (f *search) addValues(c *content, file *syntax.File, absent map[string]error) {
	for _, name := range f.keys {
		spans, err := file.Spans(name)
		if _, isSearched := absent[name]; err == nil || !isSearched {
			absent[name] = err
		}
		if err != nil {
			if !errors.Is(err, syntax.ErrAbsent) {
				c.keysErr = err
			}
			continue
		}
		for _, span := range spans {
			place := configs.Place{Span: span, Of: name}
			c.places = append(c.places, place)
			if c.isLive || c.isNamed {
				f.anchors = append(f.anchors, newAnchor(c.text(), place, true))
			}
		}
	}
}

// addLikePlaces adds the places that resemble an anchor, where keys do not find them.
func (f *search) addLikePlaces(ctx context.Context) error {
	each := func(add func(*content, *anchor)) error {
		return budget.Steps(ctx, len(f.contents), func(i int) error {
			c := f.contents[i]
			return budget.Compute(ctx, budget.Cost{Input: int64(len(c.text()) * len(f.anchors))}, func() error {
				for n := range f.anchors {
					add(c, &f.anchors[n])
				}
				return ctx.Err()
			})
		})
	}
	err := each(func(c *content, a *anchor) {
		if !c.isNamed && (!a.isKey || c.keysErr != nil) {
			c.places = append(c.places, a.placesIn(c.text())...)
		}
	})
	if err != nil {
		return err
	}
	// A value that a current version still shows is a common word, and equal sealed texts would give it away.
	var shown []string
	for _, c := range f.contents {
		if c.isLive {
			places := withoutSealed(c.text(), c.places)
			spans := make([]sealed.Span, len(places))
			for i := range places {
				spans[i] = places[i].Span
			}
			shown = append(shown, sealed.Replace(c.text(), spans, func(int) string { return "\x00" }))
		}
	}
	f.anchors = slices.DeleteFunc(f.anchors, func(a anchor) bool {
		return len(a.text) < minDistinct || slices.ContainsFunc(shown, func(text string) bool { return strings.Contains(text, a.text) })
	})
	return each(func(c *content, a *anchor) {
		for start := range offsets(c.text(), a.text) {
			c.places = append(c.places, a.at(start, start+len(a.text)))
		}
	})
}

func (f *search) refuse(why error) error {
	return command.Refusal(command.InvalidArgument, "", "", phrase.New("in-config", "%{name}.600s: %{cause}v", "{name}：{cause}", f.config.Key, phrase.Of(why)))
}

// withoutSealed returns places in order. It merges those that overlap, and leaves out what is sealed already or blank.
func withoutSealed(text string, places []configs.Place) (clear []configs.Place) {
	places = slices.Clone(places)
	slices.SortStableFunc(places, func(a, b configs.Place) int { return cmp.Compare(a.Start, b.Start) })
	values := slices.Collect(sealed.Values(text))
	for i := 0; i < len(places); {
		p := places[i]
		for i++; i < len(places) && places[i].Start < p.End; i++ {
			p.End = max(p.End, places[i].End)
		}
		add := func(start, end int) {
			if start < end && strings.TrimSpace(text[start:end]) != "" {
				clear = append(clear, configs.Place{Span: sealed.Span{Start: start, End: end}, Of: p.Of})
			}
		}
		for ; len(values) > 0 && values[0].Start < p.End; values = values[1:] {
			add(p.Start, values[0].Start)
			p.Start = max(p.Start, values[0].End)
			if values[0].End > p.End { // the next place may begin inside it
				break
			}
		}
		add(p.Start, p.End)
	}
	return clear
}
