package configops

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/netip"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// apply answers POST /configs/apply.
func (a *API) apply(x *httpd.Exchange) (any, error) {
	namespace := x.Params().Optional("namespace", "")
	if !requireSome(x, auth.Write, auth.Resource{Kind: auth.KindConfig, Namespace: namespace}) {
		return nil, nil
	}
	for name := range x.Params().All() {
		if isSpellingOf(name, "dryRun") || name == "prune" {
			return nil, refuse(400, "%.64s belongs in the JSON body of this call", name)
		}
	}
	return a.withBody(x, "the request", maxBody, func(body string) (any, error) {
		request, changes, err := decodeApply(body, namespace)
		if err != nil {
			return nil, err
		}
		if request.Prune {
			if changes, err = a.appendPruned(x, request, changes); err != nil {
				return nil, err
			}
		}
		return a.writePermitted(x, request, changes, nil)
	})
}

// writePermitted checks the permissions for changes, stores them, and returns the answer for a
// [handler]. A change without effect needs only the permission to read, so that users can apply
// their own export. It is not passed on to the store, where it might have an effect by then.
func (a *API) writePermitted(x *httpd.Exchange, o *opsv1.ConfigApply, changes []catalog.Change, leftOut []opsv1.LeftOut) (any, error) {
	rights := x.Caller().Rights()
	var readOnly []catalog.Change
	var places []int // of readOnly in changes
	for i := range changes {
		if r := resource(changes[i].Key); !rights.Allow(auth.Write, r) && rights.Allow(auth.Read, r) {
			readOnly, places = append(readOnly, changes[i]), append(places, i)
		}
	}
	preview, err := a.write(x, &opsv1.ConfigApply{Source: o.Source, Force: true, DryRun: true}, readOnly)
	if r, ok := errors.AsType[*refusal](err); ok && r.details != nil && r.details.Key != nil {
		if !x.Require(auth.Write, resource(catalog.Key(*r.details.Key))) {
			return nil, nil
		}
	} else if err != nil {
		return nil, err
	}
	outcomes := make([]opsv1.ConfigOutcome, len(changes))
	for i := range preview.Outcomes {
		if p := &preview.Outcomes[i]; p.Change == opsv1.ConfigUnchanged || p.Change == opsv1.ConfigSkipped {
			outcomes[places[i]] = *p
		}
	}
	effective := changes[:0]
	for i := range changes {
		if outcomes[i].Change == "" {
			effective = append(effective, changes[i])
		}
	}
	if !mayWrite(x, effective) {
		return nil, nil
	}
	answer, err := a.write(x, o, effective)
	if err != nil {
		return nil, err
	}
	written := answer.Outcomes
	for i := range outcomes {
		if change := outcomes[i].Change; change != "" {
			answer.Counts[change]++
		} else {
			outcomes[i], written = written[0], written[1:]
		}
	}
	answer.Outcomes, answer.LeftOut = outcomes, leftOut
	return answer, nil
}

// mayWrite checks the permission for each change. If one is missing, it answers the request.
func mayWrite(x *httpd.Exchange, changes []catalog.Change) bool {
	rights := x.Caller().Rights()
	for i := range changes {
		if r := resource(changes[i].Key); !rights.Allow(auth.Write, r) && !x.Require(auth.Write, r) {
			return false
		}
	}
	return true
}

// appendPruned appends a deletion for each configuration that the source created and no longer
// has. Each deletion requires the version that was seen, in case the key changes owner meanwhile.
func (a *API) appendPruned(x *httpd.Exchange, request *opsv1.ConfigApply, changes []catalog.Change) ([]catalog.Change, error) {
	if request.Source == "" {
		return nil, refuse(400, "prune needs a source, because it deletes only what the same source has created")
	}
	kept := make(map[catalog.Key]bool, len(changes))
	for i := range changes {
		kept[changes[i].Key] = true
	}
	found, err := a.store.Search(x.Context(), configs.Query{Namespace: request.Namespace, Source: request.Source, GrayOnly: true})
	if err != nil {
		return nil, err
	} else if found.Stale {
		return nil, errNoLeader()
	}
	rights := x.Caller().Rights()
	for _, c := range found.Configs {
		if kept[c.Key] {
			continue
		}
		// The refusal of [mayWrite] would reveal the name.
		if r := resource(c.Key); !rights.Allow(auth.Write, r) && !rights.Allow(auth.Read, r) {
			return nil, refuse(403, "prune would delete a configuration that you may neither read nor write; apply without prune, or as another user")
		}
		change := catalog.Change{Action: catalog.Delete, Key: c.Key, IfVersion: new(int64(0))}
		if c.Current != nil {
			change.IfVersion = &c.Current.Number
		}
		changes = append(changes, change)
	}
	return changes, nil
}

func errNoLeader() error {
	return refuse(503, "this member has no contact with a leader, so its configurations may be outdated; try again or ask another member")
}

// decodeApply reads a request. namespace applies if the request names none.
func decodeApply(body, namespace string) (*opsv1.ConfigApply, []catalog.Change, error) {
	body = strings.TrimPrefix(body, "\ufeff")
	if !utf8.ValidString(body) {
		return nil, nil, refuse(400, "the request is not valid UTF-8")
	}
	if n := arrayElements(body); n > configs.MaxChanges {
		return nil, nil, refuse(400, "there are %d changes, and the limit for one request is %d; split them", n, configs.MaxChanges)
	}
	var request opsv1.ConfigApply
	decoder := json.NewDecoder(strings.NewReader(body))
	decoder.DisallowUnknownFields() // a misspelled dryRun must not apply the changes
	if err := decoder.Decode(&request); err != nil {
		if bad, ok := errors.AsType[*json.SyntaxError](err); ok {
			return nil, nil, refuse(400, "the request is not valid JSON at byte %d", bad.Offset)
		}
		return nil, nil, refuse(400, "the request cannot be read: %.200s", err.Error())
	}
	if strings.TrimSpace(body[decoder.InputOffset():]) != "" {
		return nil, nil, refuse(400, "the request has more than one JSON value")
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
		c.Namespace, c.Group = cmp.Or(c.Namespace, request.Namespace), cmp.Or(c.Group, defaultGroup)
		var err error
		if changes[i], err = changeOf(c); err != nil {
			return nil, nil, err
		}
		r := release{changes[i].Key, changes[i].Gray.Name()}
		if seen[r] {
			return nil, nil, refuse(400, "%.600s is in the request twice", r.key)
		}
		seen[r] = true
	}
	return &request, changes, nil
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
			inArray, n = inArray<<1|1, n+1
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
		change.Original = &catalog.Original{At: o.Time, By: o.By, From: from.WithZone(""), Message: o.Message}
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
