package manual

import (
	"path"
	"strings"
)

// Runbooks, chat messages and released programs link to the manual, so its released addresses keep working.

// movedPages returns the new place of each page that is gone. A browser keeps the anchor when it follows the redirect.
func movedPages() map[string]string {
	return map[string]string{
		"bench.md":              "internals/bench.md",
		"releases.md":           "upgrade.md",
		"cluster-settings.md":   "cluster-reference.md",
		"starts.md":             "backups-reference.md",
		"silences.md":           "problems.md",
		"problems-reference.md": "problems.md",
	}
}

// formerAnchors returns, for a section of an English page, the anchors of the removed sections that it replaces or links to.
// They apply to the translation too.
func formerAnchors() map[place][]string {
	return map[place][]string{
		{changelog, "earlier-releases"}:                               {"v010", "v020", "v030", "v040", "v050", "v060", "v070", "v080", "v090"},
		{"README.md", "reference"}:                                    {"apis"},
		{"README.md", "参数与协议"}:                                        {"api"},
		{"backups-reference.md", "encrypted-backups"}:                 {"rotate-the-key", "更换密钥"},
		{"cluster-failures.md", "deadlines-for-grpc-clients"}:         {"when-grpc-clients-switch-members", "grpc-客户端切换节点时"},
		{"cluster-failures.md", "other-guarantees"}:                   {"guarantees", "一致性保证", "members-of-earlier-releases", "旧版本的节点"},
		{"compatibility.md", "versions-of-nacos"}:                     {"nacoss-own-tests", "nacos-自己的测试"},
		{"console.md", "history"}:                                     {"rows", "记录的合并"},
		{"config-commands.md", "what---wait-checks"}:                  {"with-a-member-down", "有节点宕机时"},
		{"operations.md", "upgrade"}:                                  {"skip-a-release", "跨版本升级", "go-back", "回退"},
		{"performance.md", "a-fleet-beside-nacos-and-r-nacos"}:        {"a-fleet-beside-r-nacos"},
		{"problems.md", "how-problems-are-judged"}:                    {"versions", "版本", "the-way-back", "回滚到哪个版本"},
		{"security-reference.md", "anonymous-clients"}:                {"turn-it-on-for-a-server-in-use", "为运行中的服务端开启鉴权"},
		{"troubleshooting.md", "a-change-is-fetched-but-not-applied"}: {"配置已拉取但没有生效"},
		{"upgrade.md", "go-back"}:                                     {"if-you-must-go-back", "如果需要回退"},
	}
}

// substitute returns the page to show for a name that has none: its new place, or the English page if there is no translation.
func (b *book) substitute(name string) (page string, ok bool) {
	page, isChinese := strings.CutPrefix(name, chinese+"/")
	if moved, ok := movedPages()[page]; ok {
		page = moved
	}
	if translation := path.Join(chinese, page); isChinese && b.pages[translation] != nil {
		return translation, true
	}
	return page, b.pages[page] != nil
}

// addFormerAnchors adds the former anchors to the headings in the HTML of a page.
func addFormerAnchors(name, html string) string {
	for section, anchors := range formerAnchors() {
		if section.name != strings.TrimPrefix(name, chinese+"/") {
			continue
		}
		endOfTag := ` id="` + section.anchor + `">`
		for _, anchor := range anchors {
			html = strings.Replace(html, endOfTag, endOfTag+`<span id="`+anchor+`"></span>`, 1)
		}
	}
	return html
}
