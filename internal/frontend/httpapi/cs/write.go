package cs

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// publishOf returns the publish of the content and attributes in the parameters.
func (c call) publishOf(key catalog.Key) catalog.Change {
	change := catalog.Change{Key: key, IfMD5: strings.TrimSpace(c.x.Header("casMd5")), Patch: catalog.Patch{
		Type: orNull(c.param("type")), App: c.given("appName"), Description: c.given("desc"), Tags: c.given(c.tags),
		Use: c.given("use"), Effect: c.given("effect"), Schema: c.given("schema"),
	}}
	change.Content, _ = c.x.Params().Exact("content")
	change.DataKey, _ = c.x.Params().Exact("encryptedDataKey")
	return change
}

func (c call) publish() error {
	key, err := c.permittedKey(auth.Write)
	if err != nil {
		return err
	}
	change := c.publishOf(key)
	if addresses := c.x.Header("betaIps"); !isBlank(addresses) {
		change.Gray = &catalog.Rule{Addresses: addresses}
	} else if tag := c.param("tag"); tag != "" {
		change.Gray = &catalog.Rule{Tag: tag}
	}
	c.Store.TranslateCondition(&change, requestOpener{c.x})
	if _, err := c.Store.WriteOne(c.x.Context(), change, c.author()); err != nil {
		return err
	}
	return c.answer(true)
}

// updateMetadata changes the description and tags of a configuration. It fails if somebody publishes
// at the same moment, so that it never brings back an older content.
func (c call) updateMetadata() error {
	key, err := c.permittedKey(auth.Write)
	if err != nil {
		return err
	}
	config, err := c.Store.Get(c.x.Context(), key)
	if err != nil {
		return err
	}
	current := config.Live("")
	if current == nil {
		return notFound("Config not exist, please publish Config first.")
	}
	change := catalog.Change{
		Key: key, Content: current.Content, DataKey: current.DataKey, IfVersion: new(current.Number),
		Patch: catalog.Patch{Description: c.given("desc"), Tags: c.given(c.tags)},
	}
	if _, err := c.Store.WriteOne(c.x.Context(), change, c.author()); err != nil {
		return err
	}
	return c.answer(true)
}

// remove deletes a configuration, or with the parameter tag only that version.
func (c call) remove() error {
	key, err := c.permittedKey(auth.Write)
	if err != nil {
		return err
	}
	change := catalog.Change{Action: catalog.Delete, Key: key}
	if tag := c.param("tag"); tag != "" {
		// Scripts for Nacos 2.5 and later send the name of the release, tag_TAG.
		if plain, ok := strings.CutPrefix(tag, "tag_"); ok {
			stored, err := c.Store.Get(c.x.Context(), key)
			if err != nil {
				return err
			} else if stored.Live("tag_"+tag) == nil {
				tag = plain
			}
		}
		if err := configs.CheckTag(tag); err != nil {
			return err
		}
		change.GrayName = (&catalog.Rule{Tag: tag}).Name()
	}
	if _, err := c.Store.WriteOne(c.x.Context(), change, c.author()); err != nil {
		return err
	}
	return c.answer(true)
}

func (c call) stopBeta() error {
	key, err := c.permittedKey(auth.Write)
	if err != nil {
		return err
	}
	if _, err := c.Store.WriteOne(c.x.Context(), catalog.Change{Action: catalog.Delete, Key: key, GrayName: catalog.BetaName}, c.author()); err != nil {
		return err
	}
	return c.answerRest("stop beta ok", true)
}

// deleteIDs deletes all configurations of the parameter ids, or none.
func (c call) deleteIDs() error {
	if err := c.require("ids"); err != nil {
		return err
	}
	ids, err := c.ids()
	if err != nil {
		return err
	}
	found, err := c.byIDs(auth.Write, c.source(), ids)
	if err != nil {
		return err
	}
	request := configs.Request{Author: c.author()}
	for _, config := range found {
		request.Changes = append(request.Changes, catalog.Change{Action: catalog.Delete, Key: config.Key})
	}
	if _, err := c.Store.Write(c.x.Context(), request); err != nil {
		return err
	}
	return c.answerRest("", true)
}
