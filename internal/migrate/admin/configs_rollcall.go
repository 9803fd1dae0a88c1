package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// copySource labels the versions that an import or a mirror has written. It is the author's name
// in Nacos, which has no labels.
const copySource = opsv1.ImportSource

func keyQuery(key Key) url.Values {
	return values("namespace", key.Namespace, "group", key.Group, "dataId", key.DataID)
}

func (s *Server) rollcallConfigs(ctx context.Context, query url.Values) (all []Listed, err error) {
	query.Set("limit", "2000")
	for {
		var answer opsv1.Configs
		switch err := s.get(ctx, operatorAPI+"/configs", query, &answer); {
		case err != nil:
			return nil, err
		case answer.Stale:
			return nil, fmt.Errorf("%s: %s", s.Name, cmp.Or(answer.StaleReason, "its configurations may be outdated; see `rollcall status`"))
		}
		for i := range answer.Configs {
			all = append(all, Listed{Key: answer.Configs[i].ConfigKey, Stamp: answer.Configs[i].MD5})
		}
		if answer.Next == "" || answer.Next == query.Get("after") {
			return all, nil
		}
		query.Set("after", answer.Next)
	}
}

// noteOf returns the message of a version with its code. A server of v1.4 or earlier has the facts in the message.
func noteOf(key Key, v *opsv1.ConfigVersion) phrase.Phrase {
	if v.MessageCode != nil {
		return phrase.Phrase{Text: v.Message, Code: phrase.CodeOf(v.MessageCode)}
	}
	var rule *catalog.Rule
	if v.Gray != nil {
		rule = new(catalog.Rule(v.Gray.GrayRule))
	}
	return catalog.OldNote(catalog.Key(key), rule, catalog.Op(v.Change), catalog.Author{API: v.Author.API}, v.Message)
}

func versionOf(key Key, v *opsv1.ConfigVersion) Version {
	version := Version{
		Content: v.Content, DataKey: v.DataKey, number: v.Version, Deleted: v.Change == opsv1.ConfigDeleted,
		Original: opsv1.ConfigOriginal{Time: v.Time, By: v.Author.Stated, From: ipOf(cmp.Or(v.Author.StatedFrom, v.Author.From))},
	}
	note := noteOf(key, v)
	version.Original.Message, version.Original.MessageCode = note.Text, phrase.Decode[opsv1.Phrase](note.Code)
	if version.Original.By == "" {
		version.Original.By = v.Author.User
	}
	if v.Gray != nil {
		version.Gray = v.Gray.GrayRule
	} else {
		version.ConfigAttributes = opsv1.ConfigAttributes(catalog.Attributes(v.ConfigAttributes).Exported())
	}
	return version
}

func (s *Server) rollcallConfig(ctx context.Context, key Key) (Config, error) {
	var answer opsv1.Config
	err := s.get(ctx, operatorAPI+"/config", keyQuery(key), &answer)
	if err != nil && !absent(err) {
		return Config{}, err
	}
	if err != nil || answer.Change == opsv1.ConfigDeleted {
		return s.withLastAuthor(ctx, key, Config{})
	}
	newest := answer.Version
	c := Config{Versions: make(map[string]Version), Copied: answer.Author.Source == copySource, Revision: answer.Newest}
	if answer.Gray == nil {
		if c.Versions[""], err = s.readVersion(ctx, key, &answer.ConfigVersion); err != nil {
			return Config{}, err
		}
	}
	for i := range answer.Releases {
		if answer.Releases[i].Gray == nil {
			return Config{}, refuse("%s lists a gray release without a name", s.Name)
		}
		name := answer.Releases[i].Gray.Name
		var gray opsv1.Config
		if err := s.get(ctx, operatorAPI+"/config", with(keyQuery(key), "gray", name), &gray); err != nil {
			return Config{}, err
		}
		if c.Versions[name], err = s.readVersion(ctx, key, &gray.ConfigVersion); err != nil {
			return Config{}, err
		}
		c.Copied = c.Copied && gray.Author.Source == copySource
		newest = max(newest, gray.Version)
	}
	if c.Copied && answer.Newest > newest { // the last change has ended a gray release
		return s.withLastAuthor(ctx, key, c)
	}
	c.Edited = !c.Copied
	return c, nil
}

// withLastAuthor sets Copied and Edited by the newest version, which c does not contain.
func (s *Server) withLastAuthor(ctx context.Context, key Key, c Config) (Config, error) {
	last, err := s.rollcallVersions(ctx, key, 1)
	if len(last) > 0 {
		c.Copied = last[0].Author.Source == copySource
		c.Edited = !c.Copied
		c.Revision = last[0].Version
	}
	return c, err
}

// rollcallVersions returns the newest versions without their contents.
func (s *Server) rollcallVersions(ctx context.Context, key Key, limit int) ([]opsv1.ConfigVersion, error) {
	var answer opsv1.ConfigVersions
	err := s.get(ctx, operatorAPI+"/config/versions", with(keyQuery(key), "limit", strconv.Itoa(limit)), &answer)
	if absent(err) {
		return nil, nil
	}
	return answer.Versions, err
}

func (s *Server) rollcallHistory(ctx context.Context, key Key) (past []Version, err error) {
	versions, err := s.rollcallVersions(ctx, key, maxHistory)
	if err != nil {
		return nil, err
	}
	for _, v := range slices.Backward(versions) {
		if v.Live || v.Erased || v.Gray != nil {
			continue
		}
		old := opsv1.Config{ConfigVersion: v}
		if v.Change != opsv1.ConfigDeleted {
			if err := s.get(ctx, operatorAPI+"/config", with(keyQuery(key), "version", strconv.FormatInt(v.Version, 10)), &old); err != nil {
				return nil, err
			}
		}
		version, err := s.readVersion(ctx, key, &old.ConfigVersion)
		if err != nil {
			return nil, err
		}
		past = append(past, version)
	}
	return past, nil
}

// hasEnded reports whether a history, newest first, has the version v of a gray release, and ends that release
// after v was written.
func hasEnded(history []opsv1.ConfigVersion, name string, v *Version) bool {
	own := slices.DeleteFunc(slices.Clone(history), func(old opsv1.ConfigVersion) bool { return old.Gray == nil || old.Gray.Name != name })
	if len(own) == 0 || own[0].Change != opsv1.ConfigDeleted || own[0].Time < v.Original.Time {
		return false
	}
	return slices.ContainsFunc(own, func(old opsv1.ConfigVersion) bool { return old.MD5 == v.MD5() && sameRule(old.Gray.GrayRule, v.Gray) })
}

func (v *Version) change() opsv1.ConfigChange {
	change := opsv1.ConfigChange{Content: v.Content, DataKey: v.DataKey, Delete: v.Deleted, Original: &v.Original}
	switch {
	case v.Gray != opsv1.GrayRule{}:
		change.Gray = &v.Gray
	case !v.Deleted:
		change.Type = &v.Type
		change.App = &v.App
		change.Description = &v.Description
		change.Tags = &v.Tags
		if !v.Partial {
			change.Use = &v.Use
			change.Effect = &v.Effect
			change.Schema = &v.Schema
		}
	}
	return change
}

// changeTo returns the change that stores v at this server. values is for [Server.sealAnew].
func (s *Server) changeTo(ctx context.Context, v *Version, values map[sealedText]string) (change opsv1.ConfigChange, err error) {
	change = v.change()
	change.Content, err = s.sealAnew(ctx, v, values)
	return change, err
}

func (s *Server) rollcallWrite(ctx context.Context, changes []Change) error {
	// Clients get a content with syntax errors from the other server as well.
	request := opsv1.ConfigApply{Force: true}
	for i := range changes {
		c := &changes[i]
		request.Source = c.label()
		values := map[sealedText]string{}
		for _, name := range Changed(c.Have, c.Want) {
			have := c.Have.Versions[name]
			want, wanted := c.Want.Versions[name]
			if !wanted {
				want = Version{Deleted: true, Gray: have.Gray}
			}
			change, err := s.changeTo(ctx, &want, values)
			if err != nil {
				return err
			}
			change.ConfigKey = c.Key
			change.IfVersion = &have.number
			for n := range c.Past {
				if name != "" {
					break
				}
				past, err := s.changeTo(ctx, &c.Past[n], values)
				if err != nil {
					return err
				}
				change.Past = append(change.Past, past)
			}
			request.Changes = append(request.Changes, change)
			if name == "" && !c.Want.Exists() {
				break // the deletion ends the gray releases
			}
		}
	}
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	header := http.Header{"Content-Type": {"application/json"}}
	return s.call(ctx, Request{Method: http.MethodPost, Path: operatorAPI + "/configs/apply", Header: header, Body: body}, nil)
}
