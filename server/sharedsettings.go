package server

import (
	"fmt"
	"reflect"
	"slices"
)

// sharedSettings returns the settings that affect the data of all members, with their values as
// text. Members compare them.
func (c Config) sharedSettings() map[string]string {
	ofOneServer := []string{"", "-", "configs.max-listens", "configs.max-client-listens", "limits.subscriptions", "recovery.snapshot-interval"}
	settings := map[string]string{}
	for _, group := range []any{c.Configs, c.Limits, c.Expiry, c.Recovery} {
		for field, value := range reflect.ValueOf(group).Fields() {
			if name := field.Tag.Get("config"); !slices.Contains(ofOneServer, name) {
				settings[name] = settingText(field, value)
			}
		}
	}
	return settings
}

// settingText returns the value of a setting in a form that its flag accepts.
func settingText(field reflect.StructField, value reflect.Value) string {
	const mebibyte = 1 << 20
	if field.Tag.Get("unit") == "bytes" && value.CanInt() && value.Int()%mebibyte == 0 {
		return fmt.Sprint(value.Int()/mebibyte, "MiB")
	}
	return fmt.Sprint(value)
}
