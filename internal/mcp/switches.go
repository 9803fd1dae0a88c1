package mcp

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/mcp/jsonobject"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A tool that an operator has switched off stays off in all later versions. Each version has the switch in its own toolsMeta,
// where providers and gateways look for it. It has it even if it lacks the tool, because the next version may have it again.
//
// A tool that its provider has released as off is not inherited. [catalog.Attributes.ReleasedOff] lists those. So every other
// switch is an operator's, also one that was made by editing the configuration.

// maxReleasedBytes keeps that list within the limit of the attribute. Further tools are inherited.
const maxReleasedBytes = 30_000

// toolset is the stored document with the tools of one version.
type toolset struct {
	version  string
	config   *catalog.Config
	document string
	// switches says which tools are on. released has those that their provider has switched off.
	switches map[string]bool
	released []string
}

// switchesOf returns the switches that a valid document with tools states.
func switchesOf(document string) map[string]bool {
	switches := map[string]bool{}
	for _, m := range jsonobject.Parse(document).Child("toolsMeta") {
		if state := jsonobject.Parse(m.Value).Text("enabled"); state != "" {
			switches[strings.Clone(m.Name)] = state == "true"
		}
	}
	return switches
}

// withSwitches returns a document in which some tools have other switches.
func withSwitches(document string, switches map[string]bool) string {
	tools, rest := jsonobject.Parse(document), maps.Clone(switches)
	meta := tools.Child("toolsMeta")
	for i, m := range meta {
		if isOn, ok := switches[m.Name]; ok {
			meta[i].Value = jsonobject.Parse(m.Value).With("enabled", strconv.FormatBool(isOn)).String()
			delete(rest, m.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(rest)) {
		meta = append(meta, jsonobject.Member{Name: name, Value: jsonobject.With("enabled", strconv.FormatBool(rest[name])).String()})
	}
	return tools.With("toolsMeta", meta.String()).String()
}

// toolsetOf returns the tools of a version, or nil if they are missing or damaged. It checks no permission.
func (r *request) toolsetOf(x *index, version string) (t *toolset, err error) {
	spec, err := r.peekSpec(x.specKey(version))
	c := r.store.Peek(catalog.Key{Namespace: x.namespace, Group: catalog.MCPToolsGroup, DataID: spec.Text(attachments[0].reference)})
	if err != nil || c.Live("") == nil {
		return nil, err
	}
	size := int64(len(c.Current.Content))
	if err := r.reserve(2 * size); err != nil {
		return nil, err
	}
	err = budget.Compute(r.ctx, budget.Cost{Memory: attachmentFactor * size, Input: size}, func() error {
		if document, _ := shapes.tools.parseStored("", c.Current.Content, Compact); document != nil {
			t = &toolset{version: version, config: c, document: string(document)}
			t.switches = switchesOf(t.document)
		}
		return nil
	})
	if t != nil {
		// Converted changes nothing unless a member runs v1.4. An import can bring a damaged list.
		_ = json.Unmarshal([]byte(c.Current.Attributes().Converted(c.Key).ReleasedOff), &t.released)
	}
	return t, err
}

func (t *toolset) has(tool string) bool {
	for _, each := range gjson.Get(t.document, "tools").ForEach {
		if each.Get("name").Str == tool {
			return true
		}
	}
	return false
}

func (t *toolset) isOff(tool string) bool { return isOff(t.switches, tool) }

func isOff(switches map[string]bool, tool string) bool {
	isOn, ok := switches[tool]
	return ok && !isOn
}

// isInherited reports whether an operator has switched a tool off.
func (t *toolset) isInherited(tool string) bool {
	return t.isOff(tool) && !slices.Contains(t.released, tool)
}

// change returns the change that keeps the document, on the condition that nobody else has changed it.
func (t *toolset) change() catalog.Change {
	return catalog.Change{Key: t.config.Key, Content: t.config.Current.Content, IfVersion: new(t.config.Current.Number)}
}

// switched returns the change that gives some tools an operator's switches.
func (t *toolset) switched(switches map[string]bool) (change catalog.Change, err error) {
	change = t.change()
	differing := maps.Clone(switches)
	maps.DeleteFunc(differing, func(tool string, isOn bool) bool { return isOn != t.isOff(tool) })
	if len(differing) > 0 {
		document, err := parseNew(shapes.tools, attachments[0].param, withSwitches(t.document, differing))
		if err != nil {
			return change, err
		}
		change.Content = indent(document)
	}
	if len(t.released) > 0 {
		change.Patch.ReleasedOff = recordReleased(slices.DeleteFunc(slices.Clone(t.released), func(tool string) bool {
			_, isSwitched := switches[tool]
			return isSwitched
		}))
	}
	return change, nil
}

func recordReleased(tools []string) *string {
	var items []string
	size := 0
	for _, tool := range slices.Sorted(slices.Values(tools)) {
		item := jsonobject.Quote(tool)
		if size += len(item) + len(","); size <= maxReleasedBytes && item != "" {
			items = append(items, item)
		}
	}
	if len(items) == 0 {
		return new("")
	}
	return new(jsonobject.List(items))
}

// passOn returns the changes that give an operator's switches to the versions after one, and calls visit for each changed version.
// A tool that a later version has released as off is not switched on.
func (r *request) passOn(x *index, version string, switches map[string]bool, visit func(*toolset)) (changes []catalog.Change, err error) {
	if len(switches) == 0 {
		return nil, nil
	}
	for _, later := range x.after(version) {
		t, err := r.toolsetOf(x, later)
		if err != nil {
			return nil, err
		} else if t == nil {
			continue
		}
		own := maps.Clone(switches)
		maps.DeleteFunc(own, func(tool string, isOn bool) bool { return isOn != t.isInherited(tool) })
		if len(own) == 0 {
			continue
		}
		change, err := t.switched(own)
		if err != nil {
			return nil, err
		}
		changes = append(changes, change)
		visit(t)
	}
	return changes, nil
}

// baseOf returns the tools from which a version inherits: its own, or else those of the nearest earlier version that has some.
func (r *request) baseOf(x *index, version string) (*toolset, error) {
	for _, v := range slices.Backward(x.versions[:x.find(version)+1]) {
		if t, err := r.toolsetOf(x, v.Text("version")); t != nil || err != nil {
			return t, err
		}
	}
	return &toolset{}, nil
}

// toolChanges returns the changes that store the tools of a listed version with the switches that it inherits.
//
// SDKs send enabled=true for a tool that nobody has thought about. So that value switches a tool on only in a version that exists
// already, or if an operator sends it, and only in the latter case also in later versions.
func (r *request) toolChanges(x *index, d *draft) ([]catalog.Change, error) {
	base, err := r.baseOf(x, d.version)
	if err != nil {
		return nil, err
	}
	isOwn := base.version == d.version
	kept, passed := map[string]bool{}, map[string]bool{}
	for tool := range base.switches {
		switch {
		case !base.isInherited(tool):
		case !d.stated[tool] || !isOwn && !d.byOperator:
			kept[tool] = false
		case isOwn && d.byOperator:
			passed[tool] = true
		}
	}
	var released []string
	for tool, isOn := range d.stated {
		switch {
		case isOn || base.isInherited(tool):
		case isOwn && base.isOff(tool), !isOwn && !d.byOperator:
			released = append(released, tool)
		default:
			passed[tool] = false
		}
	}
	document := d.attached[0]
	if len(kept) > 0 {
		if document, err = parseNew(shapes.tools, attachments[0].param, withSwitches(document, kept)); err != nil {
			return nil, err
		}
	}
	changes := []catalog.Change{x.publish(attachments[0].key(x.namespace, x.id, d.version), document)}
	if len(released)+len(base.released) > 0 {
		changes[0].Patch.ReleasedOff = recordReleased(released)
	}
	// A switch does not change the index, so the tools that were read are a condition too.
	if base.config != nil && base.config.Key == changes[0].Key {
		changes[0].IfVersion = base.change().IfVersion
	} else if base.config != nil {
		changes = append(changes, base.change())
	}
	later, err := r.passOn(x, d.version, passed, func(*toolset) {})
	return append(changes, later...), err
}

// Switch switches a tool on or off in a version, or in the latest one, and in all versions that were added after it.
func (d *Directory) Switch(ctx context.Context, caller *Caller, t Target, tool string, isOn bool) (done *opsv1.MCPSwitch, err error) {
	r, err := d.begin(ctx, caller, strings.Clone(t.Namespace))
	if err != nil {
		return nil, err
	}
	t.Version, tool = strings.Clone(t.Version), strings.Clone(tool)
	err = r.retry(func() (err error) {
		done, err = r.switchTool(t, tool, isOn)
		return err
	})
	return done, err
}

func (r *request) switchTool(target Target, tool string, isOn bool) (*opsv1.MCPSwitch, error) {
	x, err := r.find(auth.Write, target)
	if err != nil {
		return nil, err
	}
	done := &opsv1.MCPSwitch{Name: x.name, Version: target.Version, Latest: x.latest, Changed: []string{}}
	if done.Version == "" {
		done.Version = x.latest
	}
	s, err := r.load(auth.Write, x, done.Version)
	if err != nil {
		return nil, err
	}
	t, err := r.toolsetOf(x, done.Version)
	if err == nil && t == nil {
		_, err = r.toolsOf(&Detail{}, s.spec) // says what is damaged
	}
	switch {
	case err != nil:
		return nil, err
	case tool == "":
		return nil, missing("tool")
	case t == nil || !t.has(tool):
		return nil, command.Refusal(command.ConfigNotFound, "tool", "", phrase.New("mcp-tool-not-found",
			"version %{version}.80q of the MCP server %{name}.80q has no tool %{tool}.80q", "MCP 服务“{name}”的版本“{version}”没有工具“{tool}”。",
			done.Version, x.name, tool))
	}
	note := func(t *toolset) {
		if t.has(tool) && t.isOff(tool) == isOn {
			done.Changed = append(done.Changed, t.version)
		}
	}
	note(t)
	switches := map[string]bool{tool: isOn}
	own, err := t.switched(switches)
	if err != nil {
		return nil, err
	}
	later, err := r.passOn(x, done.Version, switches, note)
	if err != nil {
		return nil, err
	}
	action := catalog.MCPSwitchedOff
	if isOn {
		action = catalog.MCPSwitchedOn
	}
	write, err := r.prepare(x, catalog.MCPNote{Action: action, Version: done.Version, Tool: tool}, append([]catalog.Change{own}, later...))
	if err != nil {
		return nil, err
	}
	return done, r.write(write)
}
