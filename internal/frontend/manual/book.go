package manual

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"unicode"

	template "github.com/DataDog/datadog-agent/pkg/template/html"
	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// book has all pages, rendered. It does not change.
type book struct {
	pages map[string]*page // by path, such as zh-CN/cluster.md
}

type page struct {
	title    string
	body     template.HTML
	sections []section
}

// section is a heading with the text up to the next heading.
type section struct {
	Heading string
	Anchor  string
	level   int
	text    string // without markup
	folded  string // text in lower case, of the same length
}

func readBook(files fs.FS) (*book, error) {
	// The style of tables would need a weaker Content-Security-Policy.
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))
	markdown := goldmark.New(goldmark.WithExtensions(tables))
	b := &book{pages: map[string]*page{}}
	// The English pages come first, because their translations need their anchors.
	for _, pattern := range []string{"*.md", "*/*.md"} {
		names, err := fs.Glob(files, pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if err := b.add(markdown, files, name); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return b, nil
}

// add renders the file name as a page.
func (b *book) add(markdown goldmark.Markdown, files fs.FS, name string) error {
	source, err := fs.ReadFile(files, name)
	if err != nil {
		return err
	}
	document := markdown.Parser().Parse(text.NewReader(source))
	p := &page{title: name, sections: readSections(document, source)}
	if len(p.sections) > 0 {
		p.title = p.sections[0].Heading
	}
	if original := b.pages[strings.TrimPrefix(name, chinese+"/")]; original != nil {
		addOriginalAnchors(document, p, original)
	}
	unlinkMissing(document, name, files)
	var body bytes.Buffer
	if err := markdown.Renderer().Render(&body, source, document); err != nil {
		return err
	}
	p.body = template.HTML(body.String()) // goldmark escapes texts and leaves out raw HTML
	b.pages[name] = p
	return nil
}

// addOriginalAnchors gives each heading of a translation the anchor of the English heading too, so that
// the console can link to a section in either language. A page with other headings gets none.
func addOriginalAnchors(document ast.Node, translation, original *page) {
	if len(translation.sections) != len(original.sections) {
		return
	}
	i := 0
	for block := document.FirstChild(); block != nil; block = block.NextSibling() {
		if block.Kind() != ast.KindHeading {
			continue
		}
		anchor := original.sections[i].Anchor
		if anchor != translation.sections[i].Anchor {
			target := ast.NewString([]byte(`<span id="` + anchor + `"></span>`))
			target.SetCode(true) // not escaped; an anchor has only letters, digits, - and _
			block.InsertBefore(block, block.FirstChild(), target)
		}
		i++
	}
}

// readSections returns the sections of a document, and gives its headings their anchors.
func readSections(document ast.Node, source []byte) (sections []section) {
	used := map[string]int{}
	for block := document.FirstChild(); block != nil; block = block.NextSibling() {
		heading, ok := block.(*ast.Heading)
		if !ok {
			if len(sections) > 0 {
				sections[len(sections)-1].text += plainText(block, source) + " "
			}
			continue
		}
		s := section{Heading: plainText(heading, source), level: heading.Level}
		s.Anchor = anchorOf(s.Heading)
		repeats := used[s.Anchor]
		used[s.Anchor]++
		if repeats > 0 {
			s.Anchor = fmt.Sprint(s.Anchor, "-", repeats)
		}
		heading.SetAttributeString("id", []byte(s.Anchor))
		sections = append(sections, s)
	}
	for i := range sections {
		sections[i].folded = fold(sections[i].text)
	}
	return sections
}

// anchorOf returns the anchor that the viewers of git repositories give a heading, so that the same links
// work there and here.
func anchorOf(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

// plainText returns the text of a node on one line.
func plainText(root ast.Node, source []byte) string {
	var b strings.Builder
	_ = ast.Walk(root, func(node ast.Node, entering bool) (ast.WalkStatus, error) { // it returns no error
		if !entering {
			if node.Type() == ast.TypeBlock {
				b.WriteByte(' ')
			}
			return ast.WalkContinue, nil
		}
		switch node := node.(type) {
		case *ast.Text:
			b.Write(node.Value(source))
			if node.SoftLineBreak() {
				b.WriteByte(' ')
			}
		case *ast.FencedCodeBlock, *ast.CodeBlock:
			b.Write(node.Lines().Value(source))
		}
		return ast.WalkContinue, nil
	})
	return strings.Join(strings.Fields(b.String()), " ")
}

// unlinkMissing removes the pictures of the page name, and turns links to files that are not served
// into text with their path in the source.
func unlinkMissing(document ast.Node, name string, files fs.FS) {
	var pictures []ast.Node
	var links []*ast.Link
	_ = ast.Walk(document, func(node ast.Node, entering bool) (ast.WalkStatus, error) { // it returns no error
		if link, ok := node.(*ast.Link); ok && entering {
			links = append(links, link)
		}
		if node.Kind() == ast.KindImage && entering {
			pictures = append(pictures, node)
		}
		return ast.WalkContinue, nil
	})
	for _, picture := range pictures {
		paragraph := picture.Parent()
		paragraph.RemoveChild(paragraph, picture)
		if paragraph.Kind() == ast.KindParagraph && !paragraph.HasChildren() {
			paragraph.Parent().RemoveChild(paragraph.Parent(), paragraph)
		}
	}
	for _, link := range links {
		target, err := url.Parse(string(link.Destination))
		if err != nil || target.IsAbs() || target.Path == "" {
			continue
		}
		file := path.Join(path.Dir(name), target.Path)
		if _, err := fs.Stat(files, file); err == nil {
			continue
		}
		parent := link.Parent()
		for link.HasChildren() {
			parent.InsertBefore(parent, link, link.FirstChild())
		}
		place := " (" + wordsOf(languageOf(name)).InSource + path.Join("docs", file) + ")"
		parent.ReplaceChild(parent, link, ast.NewString([]byte(place)))
	}
}
