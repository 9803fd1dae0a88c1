package configops

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/places"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	// maxSealBody limits the JSON of a sealing, in bytes.
	maxSealBody = 4 << 20
	// maxSealed limits the keys and ranges for one configuration, because each is looked for in all its versions.
	maxSealed = 1000

	exampleSeal = `{"configs": [{"namespace": "prod", "dataId": "shop.yaml", "keys": ["db.password"]}]}`
)

func secretOf(key catalog.Key) auth.Resource {
	return auth.SecretOf(key.Namespace, key.Group, key.DataID)
}

// seal answers POST /configs/seal.
func (a *API) seal(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	p.checkSafeguards("dryRun")
	request := configs.Sealing{
		Author: authorOf(x, &opsv1.ConfigApply{}), Message: p.text("message"), DryRun: p.boolean("dryRun"), Permissions: permissions{x.Caller().Rights()},
	}
	accepted, err := opswire.Accept(p.Params)
	if err := cmp.Or(p.err, err); err != nil {
		return nil, err
	}
	request.Accepted = accepted
	return withBody(x, "the request", maxSealBody, func(body string) (_ any, err error) {
		if request.Targets, err = decodeSeal(body, keyOf(p.Params).Namespace); err != nil {
			return nil, err
		}
		for _, t := range request.Targets {
			if !x.Require(auth.Read|auth.Write, resource(t.Key)) || !x.Require(auth.Read, secretOf(t.Key)) {
				return nil, nil
			}
		}
		result, err := a.store.Seal(x.Context(), request)
		if err != nil {
			return nil, err
		}
		return wireSealing(&result, request.DryRun), nil
	})
}

// decodeSeal reads a request. namespace applies to the configurations that name none.
func decodeSeal(body, namespace string) (targets []configs.SealTarget, err error) {
	if n := arrayElements(body); n > configs.MaxChanges {
		return nil, refuse(400, "the request has %d configurations, keys and ranges, and the limit is %d", n, configs.MaxChanges)
	}
	var request opsv1.ConfigSeal
	if err := decodeBody(body, &request); err != nil {
		return nil, refuse(400, "%v. A body looks like %s; parameters such as dryRun belong in the URL", err, exampleSeal)
	}
	if len(request.Configs) == 0 {
		return nil, refuse(400, "the request has no configurations; write, for example, %s", exampleSeal)
	}
	for i, c := range request.Configs {
		key := catalog.Key{Namespace: cmp.Or(c.Namespace, namespace), Group: cmp.Or(c.Group, defaultGroup), DataID: c.DataID}.Canonical()
		if err := configs.CheckKey(key); err != nil {
			return nil, err
		}
		if n := len(c.Keys) + len(c.Ranges); n == 0 || n > maxSealed {
			return nil, refuse(400, "configs[%d] has %d keys and ranges; name from 1 to %d", i, n, maxSealed)
		}
		selection := places.Selection{Keys: c.Keys}
		for _, r := range c.Ranges {
			if r.Version == 0 || r.MD5 == "" {
				return nil, refuse(400, "configs[%d]: each range needs the fields version and md5 of its content", i)
			}
			selection.Ranges = append(selection.Ranges, places.Range{Version: r.Version, MD5: catalog.ParseMD5(r.MD5), Span: sealed.Span{Start: r.Start, End: r.End}})
		}
		targets = append(targets, configs.SealTarget{Key: key, Find: selection.Find})
	}
	return targets, nil
}

func wireSealing(result *configs.Sealed, dryRun bool) opsv1.ConfigSealing {
	answer := opsv1.ConfigSealing{
		DryRun: dryRun, Duplicates: wireDuplicates(result.Duplicates), TotalDuplicates: len(result.Duplicates), Remains: wireRemains(result.Remains),
		Objections: opswire.Objections(result.Objections),
	}
	if result.HasUnknownReaders {
		notice := configs.UnknownReadersNotice()
		answer.Notices = []opsv1.Notice{{Text: notice.Text, Code: phrase.Decode[opsv1.Phrase](notice.Code), Warning: true}}
	}
	for _, c := range result.Configs {
		answer.Configs = append(answer.Configs, opsv1.SealedConfig{
			ConfigKey: opsv1.ConfigKey(c.Before.Key), Newest: c.Before.Newest().Number, Names: c.Names(),
			Versions: slices.Sorted(maps.Keys(c.ByVersion)), Unreadable: c.Unreadable,
		})
	}
	return answer
}

// sealValue answers POST /config/sealed-value.
func (a *API) sealValue(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	p.checkSafeguards("dryRun")
	key := p.key()
	seal := a.sealer(x, key, p.boolean("dryRun"))
	if p.err != nil {
		return nil, p.err
	}
	return withBody(x, "the request", 2*a.store.Config().MaxContent, func(body string) (any, error) {
		var request opsv1.NewValue
		if err := decodeBody(body, &request); err != nil {
			return nil, refuse(400, `%v. A body looks like {"key": "db.password", "value": "…"}`, err)
		}
		if r := request.Range; r != nil {
			isInside := 0 <= r.Start && r.Start <= r.End && r.End <= len(request.Content)
			if request.Key != "" || !isInside || !utf8.ValidString(request.Content[:r.Start]) || !utf8.ValidString(request.Content[r.End:]) {
				return nil, refuse(400, "range: the bytes from %d to %d must be whole characters of the field content, and exclude the field key", r.Start, r.End)
			}
		}
		answer, err := a.placeValue(x, key, &request, seal)
		if _, isRefusal := errors.AsType[*command.Error](err); err != nil && !isRefusal && x.Context().Err() == nil {
			return nil, opswire.NewRefusal(422, phrase.New("in-config", "%{name}.600s: %{cause}v", "{name}：{cause}", key, phrase.Of(err)))
		}
		answer.Content = x.LongText(answer.Content)
		return answer, err
	})
}

// sealer returns the function that seals the new values of a request.
func (a *API) sealer(x *httpd.Exchange, key catalog.Key, isDryRun bool) func(string) (string, error) {
	seal := a.store.SealValue
	if isDryRun {
		seal = a.store.PreviewValue
	}
	return func(text string) (string, error) { return seal(x.Context(), key, text, x.Caller()) }
}

// placeValue escapes a new value for its place, and seals it.
func (a *API) placeValue(x *httpd.Exchange, key catalog.Key, request *opsv1.NewValue, seal func(string) (string, error)) (answer opsv1.SealedValue, err error) {
	if request.Key == "" && request.Range == nil {
		answer.Text, err = seal(request.Value)
		return answer, err
	}
	c, err := a.store.Get(x.Context(), key)
	if err != nil {
		return answer, err
	}
	draft := places.Draft{Type: request.Type, DataID: key.DataID, Content: request.Content, Seal: seal}
	if v := c.Live(""); v != nil && x.Caller().May(auth.Read, resource(key)) {
		draft.Type = cmp.Or(draft.Type, v.Attributes().Type)
		if draft.Content == "" && request.Range == nil {
			draft.Content = v.Content
			audited.Disclose(x, key, v)
		}
	}
	cost := syntax.KeysCost(draft.Type, draft.DataID, draft.Content)
	cost.Memory = 3*cost.Memory + publishMemory(int64(len(draft.Content)+len(request.Value)))
	var content string
	err = budget.Compute(x.Context(), cost, func() (err error) {
		if r := request.Range; r != nil {
			content, answer.Text, err = draft.Replace(sealed.Span{Start: r.Start, End: r.End}, request.Value)
		} else {
			content, answer.Text, err = draft.SetKey(request.Key, request.Value)
		}
		return err
	})
	if request.Content != "" {
		answer.Content = content
	}
	return answer, err
}

// opened answers GET /config/opened.
func (a *API) opened(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	number := p.version("version")
	gray := p.text("gray")
	c, err := a.find(x, p)
	if err != nil {
		return nil, err
	}
	v, err := selected(c, number, gray)
	if err != nil {
		return nil, err
	}
	if err := c.Key.CheckKept(v); err != nil {
		return nil, err
	}
	if v.Op == catalog.Deleted {
		return nil, refuse(404, "version %d of %s is a deletion and has no content", v.Number, c.Key)
	}
	if err := reserveAnswer(x, 2*budget.JSONSize(v.Content)); err != nil {
		return nil, err
	}
	opened, values, err := a.store.OpenValues(c.Key, v, x.Caller())
	if secret, ok := errors.AsType[*configs.SecretError](err); ok {
		if !x.Require(auth.Read, secretOf(secret.For)) {
			return nil, nil
		}
		return a.opened(x) // it was granted just now
	}
	if err != nil {
		return nil, err
	}
	audited.Disclose(x, c.Key, v)
	answer := opsv1.OpenedConfig{ConfigKey: opsv1.ConfigKey(c.Key), Version: v.Number, Content: x.LongText(opened.Content), Values: []opsv1.OpenedValue{}}
	for _, value := range values {
		answer.Values = append(answer.Values, opsv1.OpenedValue{Sealed: v.Content[value.Start:value.End], Text: value.Text, For: opsv1.ConfigKey(value.For)})
	}
	return answer, nil
}
