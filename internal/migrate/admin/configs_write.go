package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const utf8Form = "application/x-www-form-urlencoded; charset=UTF-8"

// writer changes one configuration through the API of a dialect.
type writer struct {
	server  *Server
	dialect dialect
	path    string
	key     url.Values
	// The parameters that v3 has renamed.
	tagsParam, authorParam string
}

func (s *Server) writer(d dialect, key Key, tenant string) *writer {
	if d == nacos3 {
		return &writer{s, d, configsV3, keyV3(key), "configTags", "srcUser"}
	}
	return &writer{s, d, configsV1, keyV1(key, tenant), "config_tags", "src_user"}
}

// PublishConfig publishes the normal version of a configuration with all its attributes. Like the
// other calls of single commands, it tries the oldest API first.
func (s *Server) PublishConfig(ctx context.Context, key Key, v *Version) error {
	err := s.writer(nacos1, key, tenantOf(key)).publish(ctx, v, "", "")
	if unknownPath(err) {
		return s.writer(nacos3, key, key.Namespace).publish(ctx, v, "", "")
	}
	return err
}

func (s *Server) nacosWrite(ctx context.Context, d dialect, c *Change) error {
	if err := c.checkNotSealed(); err != nil {
		return err
	}
	_, tenant, err := s.locate(ctx, d, c.Key)
	if err != nil {
		return err
	}
	w := s.writer(d, c.Key, tenant)
	names := Changed(c.Have, c.Want)
	if !c.Want.Exists() {
		slices.Reverse(names) // gray releases outlive the normal version
	}
	// A chosen name may pass from an ended release to a new one, so removals come first.
	for _, name := range names {
		s.forgetCipherText(release{c.Key, name})
		if _, wanted := c.Want.Versions[name]; !wanted {
			if err := w.remove(ctx, name, c.Have.Versions[name]); err != nil {
				return err
			}
		}
	}
	var refusal error // of a gray release, which does not hold up the others
	for _, name := range names {
		_, wanted := c.Want.Versions[name]
		switch {
		case !wanted:
		case name != "":
			if err = w.publishGray(ctx, name, c); Refused(err) {
				refusal = err
				err = nil
			}
		default:
			err = w.replace(ctx, c)
		}
		if err != nil {
			return err
		}
	}
	return refusal
}

// conditionOf returns the checksum with which a publish replaces the normal version of c, and no other.
func conditionOf(c Config) string {
	v, exists := c.Versions[""]
	if !exists {
		return "0" // no content has this checksum
	}
	return cmp.Or(v.rowSum, v.MD5()) // Nacos accepts any checksum for a row without one
}

// replace publishes the normal version of a change, unless somebody else has changed it.
func (w *writer) replace(ctx context.Context, c *Change) error {
	want := c.Want.Versions[""]
	condition := conditionOf(c.Have)
	err := w.publish(ctx, &want, c.label(), condition)
	isMismatch := Refused(err) && strings.Contains(err.Error(), "Cas publish fail")
	if isMismatch && w.dialect == nacos3 && c.Namespace == Public && w.stillHas(ctx, c.Key, condition) {
		// Nacos 3 keeps a second row of each configuration in public, and applies the condition to that row first.
		return refuse(`%w. Its database has another row for this configuration, with an empty tenant_id and a different md5. `+
			"To make both rows equal, publish the new content in the Nacos console", err)
	}
	return err
}

// stillHas reports whether the row of a configuration is known to meet a condition.
func (w *writer) stillHas(ctx context.Context, key Key, condition string) bool {
	r, _, err := w.server.locate(ctx, w.dialect, key)
	var now Config
	if r != nil {
		now.Versions = map[string]Version{"": r.version(w.dialect)}
	}
	return err == nil && conditionOf(now) == condition
}

// remove deletes the normal version, or ends a gray release.
func (w *writer) remove(ctx context.Context, name string, v Version) error {
	remove := func(path string, pairs ...string) error {
		return w.server.submit(ctx, http.MethodDelete, path, with(w.key, pairs...))
	}
	switch {
	case name == "":
		return remove(w.path)
	case w.dialect != nacos3 && name == betaName:
		return remove(w.path, "beta", "true")
	case w.dialect != nacos3: // since 2.5 the parameter is the name of the release
		return cmp.Or(remove(w.path, "tag", name), remove(w.path, "tag", v.Gray.Tag))
	case v.nameInNacos(name) == betaName:
		return remove(w.path + "/beta")
	}
	err := remove(grayV3, "grayName", v.nameInNacos(name))
	if unknownPath(err) {
		return remove(w.path, "tag", name)
	}
	return err
}

func (w *writer) form(v *Version, author string) url.Values {
	return with(w.key, "content", v.Content, "encryptedDataKey", v.DataKey, w.authorParam, author)
}

// publish stores the normal version. Unless ifMD5 is empty, the present content must have that checksum.
func (w *writer) publish(ctx context.Context, v *Version, author, ifMD5 string) error {
	form := with(w.form(v, author),
		"type", v.Type, "appName", v.App, "desc", v.Description, w.tagsParam, v.Tags, "use", v.Use, "effect", v.Effect, "schema", v.Schema)
	header := http.Header{}
	if ifMD5 != "" {
		header.Set("casMd5", ifMD5)
	}
	return w.post(ctx, w.path, form, header)
}

// publishGray stores a gray release of c. An existing release keeps its name and priority in Nacos.
func (w *writer) publishGray(ctx context.Context, name string, c *Change) error {
	v := c.Want.Versions[name]
	stored, exists := c.Have.Versions[name]
	if !exists {
		stored = v
	}
	form := w.form(&v, c.label())
	unsupported := refuse("%s does not support this type of gray release (%s)", w.server.Name, name)
	switch named := exists && stored.nameInNacos(name) != name; {
	case w.dialect == rnacos:
		return unsupported
	case w.dialect == nacos3 && (named || v.Gray.Label != ""):
		kind, _, _ := strings.Cut(name, "_")
		if v.Gray.Label != "" {
			kind = labelRuleType
		}
		expression := cmp.Or(sortedList(v.Gray.Addresses), v.Gray.Tag, v.Gray.Label)
		form = with(form, "grayName", stored.nameInNacos(name), "grayType", kind, "grayRuleExp", expression,
			"grayVersion", "1.0.0", "grayPriority", strconv.Itoa(stored.priority))
		if err := w.post(ctx, grayV3, form, nil); !unknownPath(err) {
			return err
		}
	case v.Gray.Addresses != "":
		return w.post(ctx, w.path, form, http.Header{"Betaips": {sortedList(v.Gray.Addresses)}})
	case v.Gray.Tag != "":
		return w.post(ctx, w.path, with(form, "tag", v.Gray.Tag), nil)
	}
	return unsupported
}

// post sends a publish.
func (w *writer) post(ctx context.Context, path string, form url.Values, header http.Header) error {
	r := formRequest(http.MethodPost, path, form)
	maps.Copy(r.Header, header)
	r.Header.Set("Content-Type", utf8Form)
	if len(r.Body) > maxForm {
		r.Body = compactForm(form)
	}
	answer, err := w.server.exchange(ctx, r)
	switch {
	case Refused(err) && !unknownPath(err) && len(r.Body) > maxForm:
		return refuse("the request has %d bytes, but the default limit of Nacos is %d; raise server.tomcat.max-http-form-post-size in Nacos: %w",
			len(r.Body), maxForm, err)
	case err == nil && strings.TrimSpace(string(answer)) != "true":
		return refuse("%s answered %.200q, so %s was not published", w.server.Name, answer, w.key.Get("dataId"))
	default:
		return err
	}
}

// maxForm is the default limit of Nacos for the body of a request, in bytes. Nacos ignores all
// parameters of a larger one.
const maxForm = 2 << 20

// compactForm encodes a form, but escapes only the characters that have a meaning in it. Chinese
// text then takes a third of the usual space.
func compactForm(form url.Values) []byte {
	escape := strings.NewReplacer("%", "%25", "&", "%26", "+", "%2B", "=", "%3D", ";", "%3B")
	var fields []string
	for _, name := range slices.Sorted(maps.Keys(form)) {
		fields = append(fields, name+"="+escape.Replace(form.Get(name)))
	}
	return []byte(strings.Join(fields, "&"))
}
