package archive

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

// encodeMetadata returns the content of the metadata entry, or "" if there is none.
func encodeMetadata(format Format, list []Config) string {
	var b strings.Builder
	if format == Old {
		for _, c := range list {
			if c.App != "" && !strings.ContainsAny(c.App, "\r\n") {
				b.WriteString(oldKey(c) + "=" + c.App + "\r\n")
			}
		}
		return b.String()
	}
	if len(list) == 0 {
		return "metadata: []\n"
	}
	// Go's quoted strings are valid in YAML, and no reader takes them for numbers or dates.
	b.WriteString("metadata:\n")
	for _, c := range list {
		fmt.Fprintf(&b, "- appName: %q\n  dataId: %q\n", c.App, c.DataID)
		if c.Description != "" {
			b.WriteString("  desc: " + strconv.Quote(c.Description) + "\n")
		}
		fmt.Fprintf(&b, "  group: %q\n  type: %q\n", c.Group, cmp.Or(c.Type, "text"))
	}
	return b.String()
}

// oldKey returns the key of a configuration's application in the old metadata.
func oldKey(c Config) string {
	id := c.DataID
	if i := strings.LastIndexByte(id, '.'); i >= 0 {
		id = id[:i] + "~" + id[i+1:]
	}
	return c.Group + "." + id + ".app"
}

// decodeOld returns the applications by their [oldKey].
func decodeOld(text string) map[string]string {
	apps := map[string]string{}
	for line := range strings.Lines(text) {
		if key, app, ok := strings.Cut(strings.TrimRight(line, "\r\n"), "="); ok {
			apps[key] = app
		}
	}
	return apps
}

// decodeCurrent returns the configurations of the metadata, without contents. entries is the
// number of entries in the archive, which bounds the memory that the parser may take.
func decodeCurrent(text string, entries int) ([]Config, error) {
	fail := func(format string, args ...any) ([]Config, error) {
		return nil, fmt.Errorf("%w: %s", ErrMetadata, fmt.Sprintf(format, args...))
	}
	if syntax.Items(text) > syntax.MaxItems+10*entries {
		return fail("it is too large for an archive of %d entries", entries)
	}
	var document yaml.Node
	if yaml.Unmarshal([]byte(text), &document) != nil {
		if err := syntax.Check("yaml", "", text); err != nil {
			return fail("%v", err)
		}
		return fail("it is not YAML")
	}
	var items *yaml.Node
	if len(document.Content) > 0 {
		items = member(document.Content[0], "metadata")
	}
	if items == nil || items.Kind != yaml.SequenceNode {
		return fail(`it has no list "metadata"`)
	}
	var list []Config
	for _, item := range items.Content {
		text := func(name string) string {
			if v := member(item, name); v != nil && v.Tag != "!!null" {
				return v.Value
			}
			return ""
		}
		c := Config{Group: text("group"), DataID: text("dataId"), Type: text("type"), App: text("appName"), Description: text("desc")}
		if c.Group == "" || c.DataID == "" || c.Type == "" {
			return fail("the item in line %d needs dataId, group and type", item.Line)
		}
		list = append(list, c)
	}
	return list, nil
}

// member returns the value of a key in a mapping, or nil.
func member(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return cmp.Or(mapping.Content[i+1].Alias, mapping.Content[i+1])
		}
	}
	return nil
}
