package cs

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func isBlank(s string) bool { return strings.TrimSpace(s) == "" }

// param returns a parameter as sent, or "" if it is absent or blank.
func (c call) param(name string) string {
	if value, _ := c.x.Params().Raw(name); name != "" && !isBlank(value) {
		return value
	}
	return ""
}

// given returns the exact value of a parameter, or nil if it is absent.
func (c call) given(name string) *string {
	if value, sent := c.x.Params().Exact(name); sent {
		return &value
	}
	return nil
}

// require returns an error if a parameter is absent. It may be empty.
func (c call) require(name string) error {
	if _, sent := c.x.Params().Raw(name); !sent {
		return modern.MissingParameter(name)
	}
	return nil
}

// list returns the entries of all parameters with a name, which are separated by commas.
func (c call) list(name string) (entries []string) {
	for n, value := range c.x.Params().All() {
		if n != name {
			continue
		}
		for entry := range strings.SplitSeq(value, ",") {
			if !isBlank(entry) && len(entries) <= configs.MaxChanges {
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

func parseID(name, text string) (int64, error) {
	id, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		return 0, &httpd.ParamError{Name: name, Reason: fmt.Sprintf("%.40q is not a 64-bit integer", text)}
	}
	return id, nil
}

// id returns a required parameter with an ID.
func (c call) id(name string) (int64, error) {
	if c.param(name) == "" {
		return 0, modern.MissingParameter(name)
	}
	return parseID(name, c.param(name))
}

// ids returns the parameter "ids".
func (c call) ids() (ids []int64, err error) {
	for _, text := range c.list("ids") {
		id, err := parseID("ids", text)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	if len(ids) > configs.MaxChanges {
		return nil, modern.InvalidParameter(fmt.Sprintf("there are more than %d ids; split the request", configs.MaxChanges))
	}
	return ids, nil
}

// key returns the valid, canonical key that the request names.
func (c call) key() (catalog.Key, error) { return c.keyIn(c.param(c.namespace)) }

// keyIn is like key, with another source of the namespace.
func (c call) keyIn(namespace string) (catalog.Key, error) {
	key := catalog.Key{Namespace: namespace, Group: c.param(c.group), DataID: c.param("dataId")}.Canonical()
	// Nacos converts "null" in the other routes, but not here, where it would delete more than it says.
	if c.version != 1 || c.x.Method() != "DELETE" {
		key = c.resolveNull(key)
	}
	return key, configs.CheckKey(key)
}

// resolveNull moves a key from the namespace "null" to the default one, as Nacos 2.x does: Java code sends
// that text for a variable that is not set. A configuration that is stored under "null" stays there.
func (c call) resolveNull(key catalog.Key) catalog.Key {
	if c.version < 3 && strings.EqualFold(key.Namespace, "null") && !c.Store.Peek(key).Exists() {
		key.Namespace = catalog.DefaultNamespace
	}
	return key
}

// permittedKey is like key, and requires a permission.
func (c call) permittedKey(action auth.Action) (catalog.Key, error) {
	key, err := c.key()
	if err == nil {
		err = c.permit(action, key)
	}
	return key, err
}

// stored returns the configuration that the request names, or nil.
func (c call) stored() (*catalog.Config, error) {
	key, err := c.permittedKey(auth.Read)
	if err != nil {
		return nil, err
	}
	return c.Store.Get(c.x.Context(), key)
}

// namespaceIn returns the valid, canonical namespace in a parameter. The consoles before 3.x
// write the default one as "null" in their exports, imports and clones.
func (c call) namespaceIn(param string, transfer bool) (string, error) {
	namespace := cmp.Or(c.param(param), catalog.DefaultNamespace)
	if transfer && c.version < 3 && strings.EqualFold(namespace, "null") {
		namespace = catalog.DefaultNamespace
	}
	return namespace, configs.CheckKey(catalog.Key{Namespace: namespace, Group: "any", DataID: "any"})
}

// errAnswered is returned when the request has its answer already.
var errAnswered = errors.New("the request was answered")

func resource(key catalog.Key) auth.Resource {
	return auth.Resource{Kind: auth.KindConfig, Namespace: key.Canonical().Namespace, Group: key.Group, Name: key.DataID}
}

// permit answers 403 unless the caller has the permission. Empty names stand for all.
func (c call) permit(action auth.Action, key catalog.Key) error {
	if !c.x.Require(action, resource(key)) {
		return errAnswered
	}
	c.x.NoteAnonymous(resource(key).Namespace)
	return nil
}

// permitSome answers 403 unless the caller has the permission for a part of the namespace.
func (c call) permitSome(action auth.Action, namespace string) error {
	all := catalog.Key{Namespace: namespace}
	if c.x.Caller().Rights().AllowSome(action, resource(all)) {
		return nil
	}
	return c.permit(action, all)
}

// readable returns a filter for the configurations that the caller may read.
func (c call) readable() func(*catalog.Config) bool {
	rights := c.x.Caller().Rights()
	return func(config *catalog.Config) bool { return rights.Allow(auth.Read, resource(config.Key)) }
}

// byIDs returns the configurations with a normal version among ids. It requires the permission
// for each. A refusal names only the namespace, so that IDs do not reveal names.
// Unless source is empty, IDs outside that namespace count as missing.
func (c call) byIDs(action auth.Action, source string, ids []int64) (found []*catalog.Config, err error) {
	all, err := c.Store.ByIDs(c.x.Context(), ids)
	if err != nil {
		return nil, err
	}
	rights := c.x.Caller().Rights()
	seen := map[int64]bool{}
	for _, config := range all {
		if source != "" && !c.isIn(config.Key, source) {
			continue
		}
		if !rights.Allow(action, resource(config.Key)) {
			if err := c.permit(action, catalog.Key{Namespace: config.Key.Namespace}); err != nil {
				return nil, err
			}
		}
		if config.Current != nil && !seen[config.ID] {
			found = append(found, config)
			seen[config.ID] = true
		}
	}
	return found, nil
}

// isIn reports whether a key is in a namespace as the request spells it.
func (c call) isIn(key catalog.Key, namespace string) bool {
	named := catalog.Key{Namespace: namespace, Group: key.Group, DataID: key.DataID}
	return c.resolveNull(named.Canonical()) == key
}

// source returns the namespace that an export or a deletion by IDs names, or "". The consoles also send namespaceId to v1.
func (c call) source() string { return cmp.Or(c.param(c.namespace), c.param("namespaceId")) }

// author returns who makes a change.
func (c call) author() catalog.Author {
	stated := cmp.Or(c.param(c.user), c.param("src_user"))
	if stated == "" && c.x.User() == "" {
		stated = c.param("username")
	}
	return catalog.Author{User: c.x.User(), Stated: stated, From: c.x.StatedClient(), API: c.api}
}

func (c call) cause(op string) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: c.api, Op: op, From: c.x.Client(), Actor: c.x.User()}
}
