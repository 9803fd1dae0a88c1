package auth

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Action is a set of [Read] and [Write].
type Action uint8

// The actions of a permission. On the wire they are "r", "w" and "rw".
const (
	Read Action = 1 << iota
	Write
)

// ParseAction parses the wire form of an action.
func ParseAction(text string) (Action, error) {
	switch text {
	case "r":
		return Read, nil
	case "w":
		return Write, nil
	case "rw", "wr":
		return Read | Write, nil
	}
	return 0, invalid("action", text, phrase.New("action-invalid", `it must be "r", "w" or "rw"`, "应为 r、w 或 rw。"))
}

// String returns the wire form.
func (a Action) String() string {
	text := ""
	if a&Read != 0 {
		text = "r"
	}
	if a&Write != 0 {
		text += "w"
	}
	return text
}

// Kind is the type of a [Resource].
type Kind uint8

// The kinds of resources.
const (
	// KindNaming is a service.
	KindNaming Kind = iota
	// KindConfig is a configuration.
	KindConfig
	// KindAdmin is what only administrators may access: users, switches, members. Such a resource
	// has no other fields.
	KindAdmin
	// KindFollow is what another site copies: all configurations, accounts and instances. Only
	// administrators and a permission for [FollowResource] allow it, and no wildcard does.
	KindFollow
	// KindDrain is the drain of a service's instances for at most [MaxDrain]. It is for shutdown hooks, whose
	// token lies in every container. No wildcard includes it, because writing a service allows any drain.
	KindDrain
	// KindSecret is the values that were sealed for a configuration, wherever they stand. No wildcard includes it, because
	// people who may read and change a configuration must not get its passwords.
	KindSecret
)

// FollowResource is the resource of the permission for [KindFollow].
const FollowResource = "follow"

// Resource is what a request accesses: a service, a configuration, or a set of them. An empty
// field stands for all values, and "*" in a field for any characters. So the zero value is all
// services of all namespaces.
type Resource struct {
	Kind Kind
	// Namespace is a namespace ID; "public" for the public one.
	Namespace string
	Group     string
	// Name is the name of a service, or the data ID of a configuration.
	Name string
}

// Clone returns a copy that shares no memory with r.
func (r Resource) Clone() Resource {
	r.Namespace = strings.Clone(r.Namespace)
	r.Group = strings.Clone(r.Group)
	r.Name = strings.Clone(r.Name)
	return r
}

// String returns r in the format of Nacos, for messages and the history.
func (r Resource) String() string {
	kind := namingPrefix
	switch r.Kind {
	case KindAdmin:
		return "administration"
	case KindFollow:
		return FollowResource
	case KindConfig:
		kind = configPrefix
	case KindDrain:
		kind = drainPrefix
	case KindSecret:
		kind = secretPrefix
	case KindNaming:
	}
	return orAll(r.Namespace) + ":" + orAll(r.Group) + ":" + kind + orAll(r.Name)
}

const (
	all             = "*"
	publicNamespace = "public"
	// Nacos writes the kind of a resource before its name.
	namingPrefix = "naming/"
	configPrefix = "config/"
	drainPrefix  = "drain/"
	secretPrefix = "secret/"
)

func orAll(name string) string {
	if name == "" {
		return all
	}
	return name
}

// pattern is the parsed resource of a permission, such as NAMESPACE:GROUP:naming/SERVICE.
// In each part "*" matches any characters.
type pattern struct {
	namespace, group, name string
	kinds                  kinds
}

// kinds is a set with a bit for each [Kind]. No permission has that of [KindAdmin].
type kinds uint8

const bothKinds kinds = 1<<KindNaming | 1<<KindConfig

// maxPattern is the maximum length of the resource of a permission, in bytes. It is enough for the
// longest namespace, group and service.
const maxPattern = 1024

// parsePattern parses the resource of a permission. An empty namespace is the public one.
// NAMESPACE:* means everything in the namespace, and * everything. Group and service names may
// contain colons; ":naming/" or ":config/" separates them.
func parsePattern(text string) (pattern, error) {
	if len(text) > maxPattern {
		return pattern{}, invalid("resource", text[:32]+"…", phrase.New("longer-than", "it is longer than %{limit}d bytes",
			"最多 {limit} 字节。", maxPattern))
	}
	if text == all {
		return pattern{all, all, all, bothKinds}, nil
	}
	if text == FollowResource {
		return pattern{all, all, all, 1 << KindFollow}, nil
	}
	namespace, rest, found := strings.Cut(text, ":")
	if !found {
		return pattern{},
			invalid("resource", text, phrase.New("resource-invalid", "it must look like NAMESPACE:GROUP:naming/SERVICE or NAMESPACE:GROUP:config/NAME, with * for all",
				"应写成“命名空间:分组:naming/服务”或“命名空间:分组:config/名称”的形式，* 表示全部。"))
	}
	if namespace == "" {
		namespace = publicNamespace
	}
	if rest == all {
		return pattern{namespace, all, all, bothKinds}, nil
	}
	if group, service, ok := strings.Cut(rest, ":"+namingPrefix); ok && group != "" && service != "" {
		return pattern{namespace, group, service, 1 << KindNaming}, nil
	}
	if group, name, ok := strings.Cut(rest, ":"+configPrefix); ok && group != "" && name != "" {
		return pattern{namespace, group, name, 1 << KindConfig}, nil
	}
	if group, name, ok := strings.Cut(rest, ":"+secretPrefix); ok && group != "" && name != "" {
		return pattern{namespace, group, name, 1 << KindSecret}, nil
	}
	if group, ok := strings.CutSuffix(rest, ":"+all); ok && group != "" {
		return pattern{namespace, group, all, bothKinds}, nil
	}
	if group, service, ok := strings.Cut(rest, ":"+drainPrefix); ok && group != "" && service != "" {
		return pattern{namespace, group, service, 1 << KindDrain}, nil
	}
	if strings.Contains(rest, ":ai/") {
		return pattern{}, invalid("resource", text, phrase.New("resource-ai", "there are no permissions of the kind ai/; for MCP servers, use %{resource}s",
			"不支持 ai/ 类型的权限。对于 MCP 服务，请使用 {resource}。", namespace+":mcp-*:*"))
	}
	return pattern{},
		invalid("resource", text, phrase.New("resource-invalid", "it must look like NAMESPACE:GROUP:naming/SERVICE or NAMESPACE:GROUP:config/NAME, with * for all",
			"应写成“命名空间:分组:naming/服务”或“命名空间:分组:config/名称”的形式，* 表示全部。"))
}

// covers reports whether the pattern includes all of r. Only a "*" of the pattern matches a "*" or
// an empty field of r, so a permission for one service does not allow lists of services.
func (p pattern) covers(r Resource) bool {
	return p.kinds&(1<<r.Kind) != 0 &&
		match(p.namespace, orAll(r.Namespace)) && match(p.group, orAll(r.Group)) && match(p.name, orAll(r.Name))
}

// overlaps reports whether the pattern includes a part of r.
func (p pattern) overlaps(r Resource) bool {
	some := func(glob, text string) bool { return text == "" || match(glob, text) }
	return p.kinds&(1<<r.Kind) != 0 && some(p.namespace, r.Namespace) && some(p.group, r.Group) && some(p.name, r.Name)
}

// match reports whether text matches glob, in which "*" matches any characters. Its time is at most
// proportional to the product of both lengths.
func match(glob, text string) bool {
	if text == all { // all names: only "*" includes them
		return strings.Trim(glob, all) == "" && glob != ""
	}
	return wildcard.Match(glob, text)
}
