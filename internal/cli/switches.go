package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/cli/settings"
)

// The paths for switches, of Nacos 1.x and 2.x and of 3.x.
const (
	switchesV1 = "/nacos/v1/ns/operator/switches"
	switchesV3 = "/nacos/v3/admin/ns/ops/switches"
)

func (a *app) switchesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "switches [NAME [VALUE]]",
		Short: "Show the switches of a server, or set one",
		Long: `Show all switches of a server or one of them, or set one, over the HTTP API of Nacos
1.x or 3.x. Boolean switches accept true, false, on and off. Changes take effect at once;
Rollcall keeps them across restarts.`,
		Example: `  rollcall switches
  rollcall switches pushEnabled off`,
		Args:              arguments(0, 2),
		ValidArgsFunction: a.completeSwitches,
	}
	return a.clientCommand(cmd, func(ctx context.Context, c *client, args []string) error {
		if len(args) == 2 {
			return c.setSwitch(ctx, args[0], args[1])
		}
		return c.showSwitches(ctx, args)
	})
}

// switchEntries maps the names in the list of switches to those for setting them, where
// they differ.
var switchEntries = map[string]string{
	"healthCheckEnabled":     "check",
	"checkTimes":             "healthCheckTimes",
	"distroEnabled":          "distro",
	"defaultPushCacheMillis": "pushCacheMillis",
}

// pushVersions maps the switches for minimum client versions to the kind of client. They
// are set together by the entry pushVersion.
var pushVersions = map[string]string{
	"pushJavaVersion": "java", "pushGoVersion": "go", "pushPythonVersion": "python", "pushCVersion": "c",
}

// listedName returns the name of a switch in the list of switches.
func listedName(name string) string {
	for listed, entry := range switchEntries {
		if name == entry {
			return listed
		}
	}
	return name
}

// setSwitch sets a switch and checks the result, because servers report success for any
// name and value.
func (c *client) setSwitch(ctx context.Context, name, value string) error {
	name = listedName(name)
	was, err := c.readSwitch(ctx, name)
	if err != nil {
		return err
	}
	if value, err = switchValue(was, value); err != nil {
		return &usageError{fmt.Errorf("%s: %q %w", name, value, err)}
	}
	q := url.Values{"entry": {cmp.Or(switchEntries[name], name)}, "value": {value}}
	if kind := pushVersions[name]; kind != "" {
		q = url.Values{"entry": {"pushVersion"}, "value": {kind + ":" + value}}
	}
	_, err = c.either(ctx, "switches", call{http.MethodPut, switchesV1, q}, call{http.MethodPut, switchesV3, q})
	if err != nil {
		return err
	}
	var now json.RawMessage
	taken, err := until(ctx, func() (bool, error) {
		now, err = c.readSwitch(ctx, name)
		return err == nil && isSwitched(now, was, value), err
	})
	if err != nil {
		return err
	}
	if !taken {
		return fmt.Errorf("%s keeps %s at %s%s", c.server(), name, plain(now), whyKept(name))
	}
	return c.show(map[string]json.RawMessage{name: now}, func(w io.Writer) {
		fmt.Fprintf(w, "%s is %s\n", name, shownSwitch(name, now))
	})
}

// whyKept returns the end of the error text for a switch that servers list but do not set by
// its name, and "" for other switches.
func whyKept(name string) string {
	switch name {
	case "enableStandalone", "pushCSharpVersion", "healthCheckWhiteList", "name", "checksum":
		return ": " + name + " is read-only"
	case "httpHealthParams", "tcpHealthParams", "mysqlHealthParams", "adWeightMap", "incrementalList":
		return ": it can be set only together with all other switches, by PUT " + switchesV1 + "?entry=batch"
	default:
		return ""
	}
}

// switchValue converts a value to the form that servers expect. was is the current value.
// For a boolean switch, servers treat anything but "true" as false.
func switchValue(was json.RawMessage, value string) (string, error) {
	if text := string(was); text != "true" && text != "false" {
		return value, nil
	}
	on, err := settings.ParseSwitch(value)
	if err != nil {
		return value, err
	}
	return strconv.FormatBool(on), nil
}

// isSwitched reports whether a switch has the value that was set. Lists and objects are
// shown in another format than they are set, so any change counts.
func isSwitched(now, was json.RawMessage, value string) bool {
	text := plain(now)
	if composite := strings.HasPrefix(text, "[") || strings.HasPrefix(text, "{"); composite {
		return !bytes.Equal(now, was) || strings.Trim(text, "[]{}") == value
	}
	is, errIs := strconv.ParseFloat(text, 64)
	want, errWant := strconv.ParseFloat(value, 64)
	return text == value || errIs == nil && errWant == nil && is == want || text == "" && value == "null"
}

// showSwitches prints all switches, or the one in only.
func (c *client) showSwitches(ctx context.Context, only []string) error {
	all, err := c.readSwitches(ctx)
	if err != nil {
		return err
	}
	if len(only) > 0 {
		name := listedName(only[0])
		value, err := c.switchIn(all, name)
		if err != nil {
			return err
		}
		all = map[string]json.RawMessage{name: value}
	}
	return c.show(all, func(w io.Writer) {
		row(w, "SWITCH", "VALUE")
		for _, name := range slices.Sorted(maps.Keys(all)) {
			row(w, name, shownSwitch(name, all[name]))
		}
	})
}

// shownSwitch returns the value of a switch as people read it. Servers keep enableAuthentication
// for old clients but do not use it.
func shownSwitch(name string, value json.RawMessage) string {
	if name == "enableAuthentication" {
		return plain(value) + " (without effect: the configuration of the server decides)"
	}
	return plain(value)
}

func (c *client) readSwitches(ctx context.Context) (all map[string]json.RawMessage, err error) {
	answer, err := c.either(ctx, "switches", call{http.MethodGet, switchesV1, nil}, call{http.MethodGet, switchesV3, nil})
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(answer, &all); err != nil {
		return nil, c.broken(ctx, err)
	}
	return all, nil
}

func (c *client) readSwitch(ctx context.Context, name string) (json.RawMessage, error) {
	all, err := c.readSwitches(ctx)
	if err != nil {
		return nil, err
	}
	return c.switchIn(all, name)
}

func (c *client) switchIn(all map[string]json.RawMessage, name string) (json.RawMessage, error) {
	value, ok := all[name]
	if !ok {
		return nil, fmt.Errorf("%s has no switch %s", c.server(), name)
	}
	return value, nil
}

// plain formats a JSON value, with strings unquoted.
func plain(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(value)
}
