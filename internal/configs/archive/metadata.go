package archive

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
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
	b.WriteString("metadata:\n")
	for _, c := range list {
		fmt.Fprintf(&b, "- appName: %s\n", scalar(c.App))
		if c.Tags != "" {
			fmt.Fprintf(&b, "  configTags: %s\n", scalar(c.Tags))
		}
		fmt.Fprintf(&b, "  dataId: %s\n", scalar(c.DataID))
		if c.Description != "" {
			fmt.Fprintf(&b, "  desc: %s\n", scalar(c.Description))
		}
		fmt.Fprintf(&b, "  group: %s\n  type: %s\n", scalar(c.Group), scalar(cmp.Or(c.Type, "text")))
		for _, own := range [][2]string{{"use", c.Use}, {"effect", c.Effect}, {"schema", c.Schema}, {"encryptedDataKey", c.DataKey}} {
			if own[1] != "" {
				fmt.Fprintf(&b, "  %s: %s\n", own[0], scalar(own[1]))
			}
		}
		if c.Exported != (Note{}) {
			fmt.Fprintf(&b, "  exported: %s\n", scalar(c.Exported.String()))
		}
		if c.DataKey != "" {
			fmt.Fprintf(&b, "  encryptedContentMd5: %s\n", scalar(catalog.Sum(c.Content).String()))
		}
	}
	return b.String()
}

// scalar returns a text in YAML, on one line, with the quotes that Nacos would use.
func scalar(s string) string {
	if strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(s) // Go's escapes are valid in YAML
	}
	if plain, err := yaml.Marshal(s); err == nil && string(plain) == s+"\n" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", "''") + "'"
}

// oldKey returns the key of a configuration's application in the old metadata.
func oldKey(c Config) string {
	id := c.DataID
	if i := strings.LastIndexByte(id, '.'); i >= 0 {
		id = id[:i] + "~" + id[i+1:]
	}
	return c.Group + "." + id + ".app"
}

// decodeOld returns the applications of found by their [oldKey].
func decodeOld(text string, found []Config) (map[string]string, error) {
	apps := map[string]string{}
	for _, c := range found {
		apps[oldKey(c)] = ""
	}
	number := 0
	for line := range strings.SplitSeq(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		number++
		key, app, ok := strings.Cut(line, "=")
		if !ok && strings.TrimSpace(line) != "" {
			return nil, fmt.Errorf("%w: line %d is not of the form GROUP.DATAID.app=NAME", ErrMetadata, number)
		}
		if _, wanted := apps[key]; wanted {
			apps[key] = app
		}
	}
	return apps, nil
}

// decodeCurrent returns the configurations of the metadata, without contents.
func decodeCurrent(text string) ([]Config, error) {
	fail := func(format string, args ...any) ([]Config, error) {
		return nil, fmt.Errorf("%w: %s", ErrMetadata, fmt.Sprintf(format, args...))
	}
	var document yaml.Node
	if yaml.Unmarshal([]byte(text), &document) != nil {
		if err, ok := errors.AsType[*syntax.Error](syntax.Check("yaml", "", text)); ok {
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
	size := 0 // of the texts, with aliases replaced
	for _, item := range items.Content {
		if len(list) == configs.MaxChanges {
			return fail("it lists more than %d configurations", configs.MaxChanges)
		}
		text := func(name string) string {
			if v := member(item, name); v != nil && v.Tag != "!!null" {
				size += len(v.Value)
				return v.Value
			}
			return ""
		}
		c := Config{
			Group: text("group"), DataID: text("dataId"), Type: text("type"), App: text("appName"), Description: text("desc"), Tags: text("configTags"),
			Use: text("use"), Effect: text("effect"), Schema: text("schema"), DataKey: text("encryptedDataKey"), encryptedMD5: text("encryptedContentMd5"),
		}
		if c.Group == "" || c.DataID == "" || c.Type == "" {
			return fail("the item in line %d needs dataId, group and type", item.Line)
		}
		var err error
		if c.Exported, err = ParseNote(text("exported")); err != nil {
			return fail("the item in line %d: %v", item.Line, err)
		}
		if !configs.IsType(c.Type) {
			c.Type = configs.TypeByEnding("." + c.Type) // yml is yaml, and other words are text
		}
		if size > maxMetadata {
			return fail("its aliases expand to more than %d bytes", maxMetadata)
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
