package manual

import (
	"path"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"
)

// view is the data of page.html.
type view struct {
	Title    string
	Language string
	Words    words
	// Root is the relative path from the page to /docs/, and Home that to the folder of its language.
	Root, Home string
	// Other is the path, below Root, of the page in the other language, or of that language's first page.
	Other string

	Body     template.HTML
	Contents []section

	Query    string
	Searched bool
	Results  []result
}

// words are the texts around the pages.
type words struct {
	Manual, Console, Search, OnThisPage, OtherLanguage string
	NotFound, NoResults, TooLong, InEnglish, InSource  string
}

func wordsOf(language string) words {
	if language == chinese {
		return words{
			Manual: "Rollcall 手册", Console: "控制台", Search: "搜索", OnThisPage: "本页内容", OtherLanguage: "English",
			NotFound: "手册中没有这个页面", NoResults: "没有包含所有这些词的章节。", TooLong: "搜索内容太长", InEnglish: "（英文）", InSource: "源码中的 ",
		}
	}
	return words{
		Manual: "Rollcall manual", Console: "Console", Search: "Search", OnThisPage: "On this page", OtherLanguage: "简体中文",
		NotFound: "The manual has no such page", NoResults: "No section has all of these words.", TooLong: "The search is too long", InSource: "in the source: ",
	}
}

// languageOf returns the language tag of the page with the given path.
func languageOf(name string) string {
	if strings.HasPrefix(name, chinese+"/") {
		return chinese
	}
	return "en"
}

// view returns the view for a path, with the content of the page if there is one.
func (b *book) view(name string) view {
	v := view{Language: languageOf(name), Root: strings.Repeat("../", strings.Count(name, "/"))}
	v.Words = wordsOf(v.Language)
	v.Home = v.Root
	v.Other = path.Join(chinese, name)
	otherIndex := path.Join(chinese, index)
	if v.Language == chinese {
		v.Home = ""
		v.Other = path.Base(name)
		otherIndex = index
	}
	if b.pages[v.Other] == nil {
		v.Other = otherIndex
	}
	if p := b.pages[name]; p != nil {
		v.Title = p.title
		v.Body = p.body
		for _, s := range p.sections {
			if s.level == 2 {
				v.Contents = append(v.Contents, s)
			}
		}
	}
	return v
}
