package syntax

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A sealed value holds its bytes with the escapes of its place, and an edit cannot see them. In another format or between
// other quotes, applications would get another password, or a broken file. So edits keep the quotes, or refuse.

// checkSealedStay refuses a new value of a key with a sealed value that its former value lacks.
func checkSealedStay(name, former, value string) error {
	for v := range sealed.Values(value) {
		if !strings.Contains(former, value[v.Start:v.End]) {
			return phrase.New("key-sealed-elsewhere",
				"the new value of %{key}.300q has a SEALED(…) from another place, whose quotes and escapes may differ. "+
					"Seal the clear value for this key, or paste the sealed one into the content, with its quotes",
				"键“{key}”的新值包含来自别处的 SEALED(…)，其引号和转义方式可能不同。请为该键密封明文值，或把密封值连同引号一起粘贴到内容中", name)
		}
	}
	return nil
}

// spellSealed is like [spellYAML], but keeps the style. [File.apply] refuses a value that this style cannot have.
func spellSealed(value string, style yaml.Style) string {
	switch {
	case style&yaml.DoubleQuotedStyle != 0:
		return strconv.Quote(value)
	case style&yaml.SingleQuotedStyle != 0:
		return "'" + strings.ReplaceAll(value, "'", "''") + "'"
	}
	return value
}

// checkSealedCopy refuses a copy that cannot keep the spelling around a sealed value. A block of YAML has its indentation inside.
func (f *File) checkSealedCopy(from *File, key Key, entries []entry) error {
	isRespelled := func(e entry) bool {
		return sealed.Has(e.value) && (f.typ != from.typ || from.isYAML() && followAlias(e.yaml.node).Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0)
	}
	if !slices.ContainsFunc(entries, isRespelled) {
		return nil
	}
	return inSource(key.refuse(phrase.New("key-sealed-copy",
		"has a sealed value, which fits only its own format and indentation; seal a value for the target instead",
		"包含密封值，而密封值只适用于原来的格式和缩进，请改为给目标配置密封一个值")))
}
