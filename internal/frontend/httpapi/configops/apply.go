package configops

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/netip"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// apply answers POST /configs/apply.
func (a *API) apply(x *httpd.Exchange) (any, error) {
	namespace := x.Params().Optional("namespace", "")
	if !requireSomeAccess(x, namespace, true) { // only the body says whether this is a dry run
		return nil, nil
	}
	for name := range x.Params().All() {
		if opswire.IsSpellingOf(name, "dryRun") || opswire.IsSpellingOf(name, "ifPlan") || name == "prune" {
			return nil, refuse(400, "%.64s belongs in the JSON body of this call", name)
		}
	}
	return withBody(x, "the request", maxBody, func(body string) (any, error) {
		elements := arrayElements(body)
		if err := configs.CheckChangeCount(elements); err != nil {
			return nil, err
		}
		// The decoded request stays while it is stored. The decoder's buffer is free by then.
		size := int64(len(body))
		if err := budget.Reserve(x.Context(), size+configs.WriteMemory(elements, size)); err != nil {
			return nil, err
		}
		request, changes, err := decodeApply(body, namespace)
		if err != nil {
			return nil, err
		}
		if !requireSomeAccess(x, namespace, request.DryRun) {
			return nil, nil
		}
		accepted, err := opswire.Accept(x.Params())
		if err != nil {
			return nil, err
		}
		request.Accept = append(request.Accept, accepted...)
		return a.writeAll(x, request, nil, func() configs.Submission {
			sub := submission(x, request, changes)
			sub.IsApply = true
			return sub
		})
	})
}

// requireSomeAccess checks that the caller may write some configuration of a namespace, or for a
// dry run read one. If not, it answers the request.
func requireSomeAccess(x *httpd.Exchange, namespace string, dryRun bool) bool {
	r := auth.Resource{Kind: auth.KindConfig, Namespace: namespace}
	return dryRun && x.Caller().Rights().AllowSome(auth.Read, r) || requireSome(x, auth.Write, r)
}

// writeAll stores changes, and returns the answer for a [handler].
func (a *API) writeAll(x *httpd.Exchange, o *opsv1.ConfigApply, leftOut []opsv1.LeftOut, sub func() configs.Submission) (any, error) {
	answer, err := a.submit(x, o, sub())
	if forbidden, ok := errors.AsType[*configs.ForbiddenError](err); ok {
		if !x.Require(auth.Write, resource(forbidden.Key)) {
			return nil, nil
		}
		answer, err = a.submit(x, o, sub()) // the permission was granted just now
	}
	if err != nil {
		return nil, err
	}
	answer.LeftOut = leftOut
	return answer, nil
}

// decodeBody reads a body that is one JSON value.
func decodeBody(body string, v any) error {
	body = strings.TrimPrefix(body, "\ufeff")
	if !utf8.ValidString(body) {
		return refuse(400, "the request is not valid UTF-8")
	}
	decoder := json.NewDecoder(strings.NewReader(body))
	decoder.DisallowUnknownFields() // a misspelled dryRun must not apply the changes
	if err := decoder.Decode(v); err != nil {
		if bad, ok := errors.AsType[*json.SyntaxError](err); ok {
			return refuse(400, "the request is not valid JSON at byte %d", bad.Offset)
		}
		if bad, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && bad.Type.Kind() == reflect.String {
			return refuse(400, "the request cannot be read: %.200s must be a string; put it in quotes", bad.Field)
		}
		return refuse(400, "the request cannot be read: %.200s", err.Error())
	}
	if strings.TrimSpace(body[decoder.InputOffset():]) != "" {
		return refuse(400, "the request has more than one JSON value")
	}
	return nil
}

// decodeApply reads a request. namespace applies if the request names none.
func decodeApply(body, namespace string) (*opsv1.ConfigApply, []catalog.Change, error) {
	var request opsv1.ConfigApply
	if err := decodeBody(body, &request); err != nil {
		return nil, nil, err
	}
	if err := confirm.Accepted(request.Accept).Validate(); err != nil {
		return nil, nil, opswire.NewRefusal(400, err)
	}
	request.Namespace = cmp.Or(request.Namespace, namespace)
	type release struct {
		key  catalog.Key
		gray string
	}
	seen := make(map[release]bool, len(request.Changes))
	changes := make([]catalog.Change, len(request.Changes))
	for i := range request.Changes {
		c := &request.Changes[i]
		c.Namespace = cmp.Or(c.Namespace, request.Namespace)
		c.Group = cmp.Or(c.Group, defaultGroup)
		var err error
		if changes[i], err = changeOf(c); err != nil {
			return nil, nil, err
		}
		changes[i].Provenance = provenanceOf(&request, c)
		r := release{changes[i].Key, changes[i].Gray.Name()}
		if seen[r] {
			return nil, nil, opswire.NewRefusal(400, phrase.New("config-twice", "%{name}.600s is in the request twice",
				"{name} 在本次操作中出现了两次，请使用不同的名称。", r.key))
		}
		seen[r] = true
	}
	return &request, changes, nil
}

// provenanceOf returns nil unless a change is a copy or comes from an export.
func provenanceOf(request *opsv1.ConfigApply, c *opsv1.ConfigChange) *catalog.Provenance {
	switch {
	case c.From != nil && !c.Delete:
		from := catalog.Key{Namespace: cmp.Or(c.From.Namespace, request.Namespace), Group: cmp.Or(c.From.Group, defaultGroup), DataID: c.From.DataID}
		return provenanceOfCopy(from.Canonical(), c.From.Version, c.From.Keys)
	case c.Exported != nil:
		return archive.Note(*c.Exported).Provenance(catalog.IsFolder(request.Source))
	}
	return nil
}

// provenanceOfCopy returns that of a copy of some keys, or without keys of the whole content.
func provenanceOfCopy(from catalog.Key, version int64, keys []string) *catalog.Provenance {
	p := &catalog.Provenance{From: &from, FromVersion: version}
	for _, name := range keys {
		p.Keys = append(p.Keys, syntax.KeyID(name))
	}
	return p
}

// arrayElements returns about how many elements the arrays in a JSON text have. Decoding needs a
// hundred times the memory of a short element, so they are counted first.
func arrayElements(text string) (n int) {
	const maxDepth = 64 // deeper texts are no requests
	var inArray uint64
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '[':
			inArray = inArray<<1 | 1
			n = n + 1
		case '{':
			inArray <<= 1
		case ']', '}':
			inArray = inArray>>1 | 1<<(maxDepth-1)
		case ',':
			n += int(inArray & 1)
		}
	}
	return n
}

func changeOf(c *opsv1.ConfigChange) (catalog.Change, error) {
	change := catalog.Change{
		Key: catalog.Key(c.ConfigKey).Canonical(), Content: c.Content, DataKey: c.DataKey, Gray: (*catalog.Rule)(c.Gray), IfVersion: c.IfVersion, KeepExisting: c.KeepExisting,
		Patch: catalog.Patch{Type: c.Type, App: c.App, Description: c.Description, Tags: c.Tags, Use: c.Use, Effect: c.Effect, Schema: c.Schema},
	}
	if c.Delete {
		change.Action = catalog.Delete
	}
	if o := c.Original; o != nil {
		from, err := netip.ParseAddr(o.From)
		if err != nil && o.From != "" {
			return change, refuse(400, "original.from: %.64q is not an IP address", o.From)
		}
		change.Original = &catalog.Original{At: o.Time, By: o.By, From: from.WithZone(""), Message: o.Message, MessageCode: phrase.CodeOf(o.MessageCode)}
	}
	for i := range c.Past {
		past, err := changeOf(&c.Past[i])
		if err != nil {
			return change, err
		}
		past.Key = catalog.Key{}
		change.Past = append(change.Past, past)
	}
	return change, nil
}
