package configs

import (
	"regexp"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// An encryption plugin of Nacos publishes a cipher text with its data key. A tool that replaces the content
// and sends the old key again would store clear text that looks encrypted. The server cannot decrypt, and a
// plugin may use one key for many contents. So the server compares the forms of the texts.

// textForm orders texts from the most to the least like a cipher text.
type textForm int

const (
	hexForm textForm = iota
	base64Form
	otherForm
	settingsForm // YAML, properties, JSON or XML
)

// formSample is the number of bytes that [formOf] reads.
const formSample = 4096

var (
	base64Text   = regexp.MustCompile(`^[\w+/\r\n-]*[=\r\n]*$`)
	settingsLine = regexp.MustCompile(`(?m)^\s*([<{]|[\w.-]+ *(:\s|= *[^=:\s]))`)
)

func formOf(content string) textForm {
	sample := strings.TrimPrefix(content[:min(len(content), formSample)], "\ufeff")
	switch {
	case strings.Trim(sample, "0123456789abcdefABCDEF") == "":
		return hexForm
	case base64Text.MatchString(sample):
		return base64Form
	case settingsLine.MatchString(sample):
		return settingsForm
	}
	return otherForm
}

// checkDataKey refuses a publish that reuses the data key of a stored cipher text for a text of a plainer form.
func (s *Store) checkDataKey(c *catalog.Change) error {
	if c.DataKey == "" || c.Action != catalog.Publish {
		return nil
	}
	stored := s.catalog.Get(c.Key)
	if stored == nil || c.KeepExisting && stored.Live(c.Gray.Name()) != nil {
		return nil
	}
	var first *catalog.Version
	for _, v := range stored.Versions {
		switch {
		case v.DataKey != c.DataKey:
		case v.Content == c.Content: // a rollback, or a change of attributes
			return nil
		case first == nil:
			first = v
		}
	}
	if first == nil || formOf(c.Content) <= formOf(first.Content) {
		return nil
	}
	return command.Refusal(command.InvalidArgument, "encryptedDataKey", "", phrase.New("data-key-outdated",
		"the content does not look encrypted, but has the encryptedDataKey of version %{version}d. Publish with an SDK that has the encryption plugin. "+
			"To store clear text instead, leave out encryptedDataKey",
		"内容看起来没有加密，却带有版本 {version} 的 encryptedDataKey；请用装有加密插件的 SDK 发布，或去掉 encryptedDataKey 以存储明文", first.Number))
}

// errClearText is the warning of a version that has a data key and readable settings. Such a version is stored
// under every policy, because a plugin may encrypt only the values.
var errClearText = phrase.Errorf("data-key-clear-text", "the content has an encryptedDataKey, but looks like clear text; clients will try to decrypt it",
	"内容带有 encryptedDataKey，但看起来是明文；客户端会尝试解密它")
