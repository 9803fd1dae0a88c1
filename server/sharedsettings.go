package server

import (
	"cmp"
	"fmt"
	"iter"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/activesettings"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/notify"
)

// The values of the tag scope that concern the cluster. Package settings describes them.
const (
	scopeCluster = "cluster"
	scopeLeader  = "leader"
)

// fieldsIn returns the settings with a scope in the struct v and in the structs within it.
func fieldsIn(v reflect.Value, scope string) iter.Seq2[reflect.StructField, reflect.Value] {
	return func(yield func(reflect.StructField, reflect.Value) bool) { yieldFields(v, scope, yield) }
}

func yieldFields(v reflect.Value, scope string, yield func(reflect.StructField, reflect.Value) bool) bool {
	for field, value := range v.Fields() {
		isGroup := field.Tag.Get("config") == "" && value.Kind() == reflect.Struct
		if isGroup && !yieldFields(value, scope, yield) {
			return false
		}
		if field.Tag.Get("scope") == scope && !yield(field, value) {
			return false
		}
	}
	return true
}

// sharedSettings returns the settings that each member applies by itself, but that should be equal on
// all, with their values as text.
func (c Config) sharedSettings() map[string]string {
	settings := map[string]string{}
	for field, value := range fieldsIn(reflect.ValueOf(c), scopeCluster) {
		settings[field.Tag.Get("config")] = settingText(field, value)
	}
	if c.Auth.Enabled { // a member without authentication has a problem of its own
		settings["auth"] = map[bool]string{true: "anonymous", false: "on"}[c.Auth.Guard.Anonymous]
	}
	for i, name := range c.Notify.TargetNames() {
		settings["the filter of the target "+name] = filterText(c.Notify.Targets[i])
	}
	return settings
}

// filterText returns the lists with which a target selects its messages.
func filterText(t notify.Target) string {
	var lists []string
	for field, value := range reflect.ValueOf(t).Fields() {
		if value.Kind() == reflect.Slice && value.Len() > 0 {
			lists = append(lists, fmt.Sprint(field.Tag.Get("config"), " ", value))
		}
	}
	return cmp.Or(strings.Join(lists, ", "), notSet)
}

// settingText returns the value of a setting for people.
func settingText(field reflect.StructField, value reflect.Value) string {
	const mebibyte = 1 << 20
	switch {
	case field.Tag.Get("unit") == "bytes" && value.CanInt() && value.Int()%mebibyte == 0:
		return fmt.Sprint(value.Int()/mebibyte, "MiB")
	case value.Kind() == reflect.String && value.IsZero():
		return notSet
	}
	return fmt.Sprint(value)
}

const notSet = "not set"

// leaderValues returns the settings for the tasks of the leader, each in one spelling.
func (c Config) leaderValues() activesettings.Values {
	c.Sites.Name = c.Sites.SiteName()
	c.Auth.AdminUser, _ = auth.UserName(c.Auth.AdminUser) // [Config.Validate] has reported an error
	if c.Backups.Enabled() && !location.IsURL(c.Backups.To) {
		if folder, err := filepath.Abs(c.Backups.To); err == nil { // other members have other working directories
			c.Backups.To = folder
		}
	}
	values := activesettings.Values{}
	for field, value := range fieldsIn(reflect.ValueOf(c), scopeLeader) {
		var texts []string
		switch v := value.Interface().(type) {
		case string:
			texts = []string{v}
		case []string:
			texts = slices.Clone(v)
		case bool:
			texts = []string{map[bool]string{true: "on", false: "off"}[v]}
		case time.Duration:
			texts = []string{v.String()}
		case []NotifyTarget: // their addresses and secrets belong to the member
			texts = c.Notify.TargetNames()
		}
		values[field.Tag.Get("config")] = slices.DeleteFunc(texts, func(text string) bool { return text == "" })
	}
	delete(values, activesettings.NacosGeneration) // the data has it, and not the record
	return values
}

// withLeaderValues reverses [Config.leaderValues], except for the targets of notifications.
func (c Config) withLeaderValues(values activesettings.Values) Config {
	for field, value := range fieldsIn(reflect.ValueOf(&c).Elem(), scopeLeader) {
		texts := values[field.Tag.Get("config")]
		text := strings.Join(texts, "")
		switch target := value.Addr().Interface().(type) {
		case *string:
			*target = text
		case *[]string:
			*target = texts
		case *bool:
			*target = text == "on"
		case *time.Duration:
			if d, err := time.ParseDuration(text); err == nil {
				*target = d
			}
		}
	}
	return c
}

// showSetting returns a value of [Config.leaderValues] for people.
func showSetting(name string, texts []string) string {
	if len(texts) == 0 {
		return notSet
	}
	if name == activesettings.Recipients {
		texts = backups.RecipientHints(texts)
	}
	return strings.Join(texts, ",")
}
