package configops

import (
	"errors"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// withBody reads a body of up to limit bytes and calls use. what names the body in errors.
func withBody(x *httpd.Exchange, what string, limit int64, use func(body string) (any, error)) (any, error) {
	body, err := x.ReadBody(int(limit))
	switch size := x.Header("Content-Length"); {
	case err == nil:
		return use(body)
	case !errors.Is(err, httpd.ErrBodyTooLarge):
		return nil, err
	case size != "":
		return nil, opswire.NewRefusal(413, phrase.New("body-too-large", "%s has %{n}s bytes, and the limit is %{limit}d",
			"内容有 {n} 字节，最多 {limit} 字节。", what, size, limit))
	default:
		return nil, refuse(413, "%s has more than the limit of %d bytes", what, limit)
	}
}

// versionsSize returns about the length of versions of a key in an answer. Long contents do not count,
// because [withLongTexts] keeps them out of it. versions may contain nil.
func versionsSize(key catalog.Key, contents bool, versions ...*catalog.Version) (size int64) {
	const fixedBytes = 512 // names of members, numbers, and the struct that is encoded
	for _, v := range versions {
		if v == nil {
			continue
		}
		a := v.Attributes()
		author := v.Author()
		size += fixedBytes + budget.JSONSize(key.Namespace, key.Group, key.DataID, v.Message, string(v.MessageCode), v.Warning, string(v.WarningCode),
			a.App, a.Description, a.Tags, a.Use, a.Effect, a.Schema, a.ReleasedOff, author.User, author.Stated, author.Source)
		if v.Gray != nil {
			size += budget.JSONSize(v.Gray.Addresses, v.Gray.Label)
		}
		if contents {
			size += budget.JSONSize(v.DataKey) + httpd.TextSize(v.Content)
		}
	}
	return size
}

// configSize returns about the length of a configuration with the version v in an answer.
func configSize(c *catalog.Config, v *catalog.Version, contents bool) int64 {
	return versionsSize(c.Key, contents, v) + versionsSize(c.Key, contents, c.Gray...)
}

// reserveAnswer reserves the memory for building an answer of size bytes.
func reserveAnswer(x *httpd.Exchange, size int64) error {
	return budget.Reserve(x.Context(), budget.EncodeFactor*size)
}

// withLongTexts returns config with placeholders for its long contents.
func withLongTexts(x *httpd.Exchange, config opsv1.Config) opsv1.Config {
	config.Content = x.LongText(config.Content)
	for i := range config.Releases {
		config.Releases[i].Content = x.LongText(config.Releases[i].Content)
	}
	return config
}
