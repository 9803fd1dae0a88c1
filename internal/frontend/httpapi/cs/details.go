package cs

import (
	"math"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
)

// absent answers that a version does not exist. Only the admin routes call that an error.
func (c call) absent(text string) error {
	if c.version == 3 && !c.console {
		return notFound(text)
	}
	return c.answer(nil)
}

// details answers with the normal version and its attributes.
func (c call) details() error {
	config, err := c.stored()
	v := config.Live("")
	switch {
	case err != nil:
		return err
	case v == nil:
		return c.absent("Config not exist, please publish Config first.")
	}
	audited.Disclose(c.x, config.Key, v)
	a := newAttributes(config)
	if c.version == 3 {
		return c.answer(detail{newBasic(config, v), c.x.LongText(v.Content), a.Desc, v.DataKey, a.User, &a.Address, a.Tags, a.Schema})
	}
	return c.answer(struct {
		item
		attributes
	}{c.newItem(config, v), a})
}

// attributes answers with the details of v1 without the content.
func (c call) attributes() error {
	config, err := c.stored()
	if err != nil {
		return err
	} else if config.Live("") == nil {
		return c.answerRest("", nil)
	}
	return c.answerRest("", struct {
		attributes
		Type string `json:"type"`
	}{newAttributes(config), config.Current.Attributes().Type})
}

// beta answers with the gray version that selects clients by address.
func (c call) beta() error {
	config, err := c.stored()
	v := config.Live(catalog.BetaName)
	switch {
	case err != nil:
		return err
	case v == nil && c.version == 1:
		return c.answerRest("query beta ok", nil)
	case v == nil:
		return c.absent("Config is not in beta.")
	case c.version == 1:
		audited.Disclose(c.x, config.Key, v)
		shown := c.newItem(config, v)
		shown.Type = nil
		return c.answerRest("query beta ok", struct {
			item
			Addresses string `json:"betaIps"`
		}{shown, v.Gray.Addresses})
	}
	return c.answerRelease(config, v, catalog.BetaName)
}

// answerRelease answers with the current version of a gray release, as v3 does.
func (c call) answerRelease(config *catalog.Config, v *catalog.Version, name string) error {
	audited.Disclose(c.x, config.Key, v)
	shown := detail{basic: newBasic(config, v), Content: c.x.LongText(v.Content), DataKey: v.DataKey, User: orNull(userOf(v))}
	shown.Type = nil
	if c.console && config.Current != nil { // its editor needs the type
		shown.Type = orNull(config.Current.Attributes().Type)
	}
	return c.answer(struct {
		detail
		Name string `json:"grayName"`
		Rule string `json:"grayRule"`
	}{shown, name, ruleText(v.Gray, false)})
}

// find returns the configurations of q.Namespace that match and that the caller may read.
func (c call) find(q configs.Query) (configs.Found, error) {
	if err := c.permitSome(auth.Read, q.Namespace); err != nil {
		return configs.Found{}, err
	}
	q.Filter = c.readable()
	return c.Store.Search(c.x.Context(), q)
}

func (c call) search() error {
	namespace, err := c.namespaceIn(c.namespace, false)
	if err != nil {
		return err
	}
	q := configs.Query{
		Namespace: namespace, Group: c.param(c.group), DataID: c.param("dataId"), Content: c.param(c.content),
		App: c.param("appName"), Tags: c.list(c.tags), Types: c.list(c.types), Wildcards: c.param("search") != "accurate",
	}
	if c.x.Route().Path == "/v3/console/cs/config/list" {
		q.Content = ""
		q.Wildcards = true
	}
	if !q.Wildcards {
		q.Types = nil // as in Nacos
	}
	found, err := c.find(q)
	if err != nil {
		return err
	}
	return sendPage(c, found.Configs, math.MaxInt32, func(config *catalog.Config) any {
		if c.version == 3 {
			a := config.Current.Attributes()
			return searchResult{newBasic(config, config.Current), a.Description, a.Tags}
		}
		audited.Disclose(c.x, config.Key, config.Current)
		return c.newItem(config, config.Current)
	})
}

// keys answers with all configurations of a namespace, without contents.
func (c call) keys() error {
	if err := c.require(c.namespace); err != nil {
		return err
	}
	namespace, err := c.namespaceIn(c.namespace, false)
	if err != nil {
		return err
	}
	found, err := c.find(configs.Query{Namespace: namespace})
	if err != nil {
		return err
	}
	begin, end := "", ""
	if c.version > 1 {
		begin, end = string(modern.BeginAnswer(nil)), "}"
	}
	sendList(c, begin, end, found.Configs, func(config *catalog.Config) any {
		if c.version == 3 {
			shown := newBasic(config, config.Current)
			shown.MD5 = nil
			return shown
		}
		shown := c.newItem(config, config.Current)
		shown.Content = nil
		shown.MD5 = nil
		shown.DataKey = nil
		return struct {
			item
			Modified int64 `json:"lastModified"`
		}{shown, config.Current.At}
	})
	return nil
}
