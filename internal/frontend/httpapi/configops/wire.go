package configops

import (
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// The functions in this file convert the catalog's types to those of the API.

func wireGray(r *catalog.Rule) *opsv1.GrayRelease {
	if r == nil {
		return nil
	}
	return &opsv1.GrayRelease{Name: r.Name(), GrayRule: opsv1.GrayRule(*r)}
}

func wireAuthor(a catalog.Author) opsv1.ConfigAuthor {
	author := opsv1.ConfigAuthor{User: a.User, Stated: a.Stated, API: a.API, Source: a.Source, Imported: a.Imported}
	if a.StatedFrom.IsValid() {
		author.StatedFrom = a.StatedFrom.String()
	}
	if a.From.IsValid() {
		author.From = a.From.String()
	}
	return author
}

func wireVersion(c *catalog.Config, v *catalog.Version, content bool) opsv1.ConfigVersion {
	version := opsv1.ConfigVersion{
		Version: v.Number, Time: v.At, Change: string(v.Op), Gray: wireGray(v.Gray), Live: c.Live(v.GrayName()) == v, MD5: v.MD5.String(), Size: len(v.Content),
		ConfigAttributes: opsv1.ConfigAttributes(v.Attributes()), Author: wireAuthor(v.Author()), Message: v.Message, CopyOf: v.CopyOf,
		Warning: v.Warning, WarningCode: phrase.Decode[opsv1.Phrase](v.WarningCode), Erased: v.IsErased(),
		MessageCode: phrase.Decode[opsv1.Phrase](v.MessageCode),
	}
	version.Unencrypted = c.Key.LacksDataKey(v)
	if next := successorOf(c, v); next != nil {
		version.Successor = next.Number
	}
	if version.Live && v.Gray != nil {
		version.EndPlan = configs.EndPlanOf(c, v)
		if newer := c.Overtaking(v); newer != nil {
			version.OvertakenBy = newer.Number
		}
	}
	if content {
		version.Content = v.Content
		version.DataKey = v.DataKey
	}
	return version
}

// shortAttributes leaves out the attributes that can be long.
func shortAttributes(v *catalog.Version) *opsv1.ConfigAttributes {
	a := v.Attributes()
	return &opsv1.ConfigAttributes{Type: a.Type, App: a.App, Description: a.Description, Tags: a.Tags}
}

// successorOf returns the normal version that took over the clients of a gray release that v ends. It
// returns nil for other versions, and if there was no normal version.
func successorOf(c *catalog.Config, v *catalog.Version) *catalog.Version {
	if v == nil || v.Gray == nil || v.Op != catalog.Deleted {
		return nil
	}
	for _, normal := range slices.Backward(c.Versions) {
		switch {
		case normal.Gray != nil:
		case normal.Op == catalog.Deleted && normal.StoredAt() <= v.StoredAt(): // a deletion ends the releases
			return nil
		case normal.Number < v.Number:
			return normal
		}
	}
	return nil
}

func wireConfig(c *catalog.Config, v *catalog.Version, rights *auth.Rights, reach Reach, content bool) opsv1.Config {
	config := opsv1.Config{
		ConfigKey: opsv1.ConfigKey(c.Key), ConfigVersion: wireVersion(c, v, content), Created: c.Created, Source: c.Source,
		Newest: c.Versions[len(c.Versions)-1].Number, Writable: rights.Allow(auth.Write, resource(c.Key)), OnlyHere: c.Exists() && reach.OnlyHere(c.Key),
		Plan: configs.PlanOf(c.Key, c),
	}
	for _, gray := range c.Gray {
		config.Releases = append(config.Releases, wireVersion(c, gray, content))
	}
	return config
}

func wireEvent(e *catalog.Event) opsv1.ConfigEvent {
	return opsv1.ConfigEvent{
		ConfigKey: opsv1.ConfigKey(e.Key), Version: e.Number, Time: e.At, Change: string(e.Op), Gray: wireGray(e.Gray), Size: e.Size,
		Author: wireAuthor(e.Author), Message: e.Message, MessageCode: phrase.Decode[opsv1.Phrase](e.MessageCode), Warning: e.Warning, CopyOf: e.CopyOf,
	}
}

// unencryptedWarning takes the place of a syntax warning, which such a content never has.
func unencryptedWarning() phrase.Phrase {
	return phrase.New("not-encrypted",
		"the content is stored as it was sent: the name begins with cipher-, but the request has no encryptedDataKey. Only SDKs encrypt configurations",
		"名称以 cipher- 开头，但没有数据密钥。只有 SDK 会加密，因此内容按原样存储。")
}

func wireOutcome(o *catalog.Outcome, reach Reach) opsv1.ConfigOutcome {
	outcome := opsv1.ConfigOutcome{ConfigKey: opsv1.ConfigKey(o.Key), Change: string(o.Op), Adopted: o.Adopted, FormerSource: o.FormerSource}
	outcome.OnlyHere = reach.OnlyHere(o.Key)
	outcome.NotAt = reach.NotAt(o.Key)
	if o.Version != nil {
		outcome.Version = o.Version.Number
		outcome.Gray = o.Version.GrayName()
	}
	if o.Before != nil {
		outcome.Before = o.Before.Number
	}
	if o.Op == catalog.Created || o.Op == catalog.Updated {
		warning := phrase.Phrase{Text: o.Version.Warning, Code: o.Version.WarningCode}
		if o.Key.LacksDataKey(o.Version) {
			warning = unencryptedWarning()
		}
		warn(&outcome, warning)
	}
	warnOfFixedAddresses(&outcome, o)
	if o.Op != catalog.Updated {
		return outcome
	}
	a, b := o.Before.Attributes(), o.Version.Attributes()
	for _, attribute := range [][3]string{
		{"type", a.Type, b.Type},
		{"app", a.App, b.App},
		{"description", a.Description, b.Description},
		{"tags", a.Tags, b.Tags},
		{"use", a.Use, b.Use},
		{"effect", a.Effect, b.Effect},
		{"schema", a.Schema, b.Schema},
		{"releasedOff", a.ReleasedOff, b.ReleasedOff},
		{"dataKey", o.Before.DataKey, o.Version.DataKey},
	} {
		if attribute[1] != attribute[2] {
			outcome.Attributes = append(outcome.Attributes, attribute[0])
		}
	}
	return outcome
}
