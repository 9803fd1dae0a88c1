package cs

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
)

// maxHistoryPage is the largest page of history rows, as in Nacos.
const maxHistoryPage = 500

// row is a change as the history of Nacos has it: a creation shows the new state, an update or
// deletion the state before.
type row struct {
	config        *catalog.Config
	change, shown *catalog.Version
}

// rows returns the history, newest first. A change whose earlier state was pruned has no row.
func rows(config *catalog.Config) (list []row) {
	if config == nil {
		return nil
	}
	for _, v := range slices.Backward(config.Versions) {
		shown := v
		if v.Op != catalog.Created {
			shown = config.Before(v)
		}
		if shown != nil {
			list = append(list, row{config, v, shown})
		}
	}
	return list
}

func (c call) history() error {
	config, err := c.stored()
	if err != nil {
		return err
	}
	return sendPage(c, rows(config), maxHistoryPage, func(r row) any { return c.showRow(r, false) })
}

// historyRow answers with the row whose ID is the parameter nid.
func (c call) historyRow() error {
	return c.sendRow("nid", func(v *catalog.Version, id int64) bool { return v.ID == id })
}

// previous answers with the last update or deletion of the configuration with the parameter id.
func (c call) previous() error {
	return c.sendRow("id", func(v *catalog.Version, id int64) bool {
		return v.ConfigID == id && v.Op != catalog.Created && v.Gray == nil
	})
}

// sendRow answers with the newest row of the request's key that matches the ID in a parameter.
func (c call) sendRow(param string, matches func(v *catalog.Version, id int64) bool) error {
	config, err := c.stored()
	if err != nil {
		return err
	}
	id, err := c.id(param)
	if err != nil {
		return err
	}
	for _, r := range rows(config) {
		if matches(r.change, id) {
			return c.answer(c.showRow(r, true))
		}
	}
	// Nacos tells an unknown ID from one of another key.
	other, err := c.Store.Owner(id)
	if err != nil {
		return err
	}
	if other != nil && (config == nil || other.Key != config.Key) && c.readable()(other) &&
		slices.ContainsFunc(other.Versions, func(v *catalog.Version) bool { return matches(v, id) }) {
		return &modern.Fault{Status: 403, Code: modern.AccessDenied, Data: "Please check dataId, group or namespaceId."}
	}
	return c.answer(nil)
}

var opTypes = map[catalog.Op]string{catalog.Created: "I", catalog.Updated: "U", catalog.Deleted: "D"}

// changeFields are the fields of a row in all versions.
type changeFields struct {
	Address     string  `json:"srcIp"`
	User        *string `json:"srcUser"`
	Op          string  `json:"opType"`
	PublishType string  `json:"publishType"`
}

// stateFields are the fields that the lists of v3 omit.
type stateFields struct {
	Content  *string `json:"content"`
	DataKey  *string `json:"encryptedDataKey"`
	GrayName string  `json:"grayName"`
	ExtInfo  string  `json:"extInfo"`
}

// showRow returns a row for an answer. Only a whole row has the content.
func (c call) showRow(r row, whole bool) any {
	key := r.config.Key
	v := r.change
	app := r.shown.Attributes().App
	change := changeFields{addressOf(v), orNull(userOf(v)), opTypes[v.Op], "formal"}
	if v.Gray != nil {
		change.PublishType = "gray"
	}
	state := stateFields{GrayName: r.grayName(), ExtInfo: extInfo(r.shown)}
	var sum *string
	if whole {
		audited.Disclose(c.x, key, r.shown)
		state.Content = new(c.x.LongText(r.shown.Content))
		state.DataKey = &r.shown.DataKey
		sum = new(r.shown.MD5.String())
	}
	if c.version == 3 {
		shown := struct {
			basic
			changeFields
			*stateFields
		}{basic{v.ID, key.Namespace, key.Group, key.DataID, sum, nil, app, r.shown.At, v.At}, change, nil}
		if whole {
			shown.stateFields = &state
		}
		return shown
	}
	if v.Gray != nil && v.Op == catalog.Deleted {
		change.User = new(userOf(v)) // never null in Nacos 2.5
	}
	return struct {
		ID     int64   `json:"id,string"`
		LastID int     `json:"lastId"`
		DataID string  `json:"dataId"`
		Group  string  `json:"group"`
		Tenant string  `json:"tenant"`
		App    string  `json:"appName"`
		MD5    *string `json:"md5"`
		changeFields
		stateFields
		Created  string `json:"createdTime"`
		Modified string `json:"lastModifiedTime"`
	}{v.ID, -1, key.DataID, key.Group, tenant(key), app, sum, change, state, isoTime(r.shown.At), isoTime(v.At)}
}

// grayName returns the name of the row's gray release: the one that its publisher chose, or else Rollcall's.
func (r row) grayName() string {
	v := r.change
	if v.Op == catalog.Deleted {
		v = r.shown
	}
	if chosen := catalog.GrayNameIn(v.MessageCode); chosen != "" && v.Gray != nil {
		return chosen
	}
	return r.change.GrayName()
}

func isoTime(millis int64) string {
	return time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000+00:00")
}

// extInfo returns the attributes that the consoles send again for a rollback.
func extInfo(v *catalog.Version) string {
	a := v.Attributes()
	info := map[string]string{"type": a.Type, "config_tags": a.Tags, "c_desc": a.Description, "c_use": a.Use, "effect": a.Effect, "c_schema": a.Schema}
	if v.Gray != nil {
		info = map[string]string{"gray_name": v.GrayName(), "gray_rule": ruleText(v.Gray, true)}
	}
	info["src_user"] = userOf(v)
	maps.DeleteFunc(info, func(_, value string) bool { return isBlank(value) })
	return jsonText(info)
}
