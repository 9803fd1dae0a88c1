package configops

import (
	"io"
	"strconv"
	"strings"
	"unsafe"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// importArchive answers POST /configs/import.
func (a *API) importArchive(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	namespace := keyOf(p.Params).Namespace
	options := p.options()
	policy := strings.ToLower(p.Optional("policy", "abort"))
	if policy != "abort" && policy != "skip" && policy != "overwrite" {
		p.fail("policy: %.64q must be abort, skip or overwrite", policy)
	}
	if p.err != nil || !requireSomeAccess(x, namespace, options.DryRun) {
		return nil, p.err
	}
	return withBody(x, "the archive", archive.MaxSize, func(body string) (any, error) {
		data := unsafe.Slice(unsafe.StringData(body), len(body)) //nolint:gosec // it is only read, and a copy would not be in the budget
		unpacked, err := archive.ReadContext(x.Context(), data, archive.Limits{Content: a.store.Config().MaxContent})
		if archive.IsInvalid(err) {
			return nil, opswire.NewRefusal(400, err)
		}
		if err != nil {
			return nil, err
		}
		changes := make([]catalog.Change, len(unpacked.Configs))
		for i, c := range unpacked.Configs {
			changes[i] = c.Change(namespace)
			changes[i].KeepExisting = policy == "skip"
			changes[i].Provenance = c.Exported.Provenance(false)
		}
		var leftOut []opsv1.LeftOut
		for _, s := range unpacked.Skipped {
			leftOut = append(leftOut, opsv1.LeftOut{Name: s.Name, Reason: s.Reason, ReasonCode: phrase.Decode[opsv1.Phrase](s.ReasonCode), Harmless: s.Harmless})
		}
		return a.writeAll(x, options, leftOut, func() configs.Submission {
			sub := submission(x, options, changes)
			sub.StopsAtExisting = policy == "abort"
			return sub
		})
	})
}

// export answers GET /configs/export.
func (a *API) export(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	q, _ := p.query(x.Caller().Rights())
	q.GrayOnly, q.Deleted = false, false
	if q.AllNamespaces {
		p.fail("namespace: an archive can contain only one namespace")
	}
	if p.err != nil || !requireSome(x, auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: q.Namespace}) {
		return nil, p.err
	}
	found, err := a.store.SearchCurrent(x.Context(), q)
	if err != nil {
		return nil, err
	}
	return nil, sendArchive(x, found)
}

// exportNamed answers POST /configs/export. The names are in the body, because a URL is too short
// for a large selection.
func (a *API) exportNamed(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	namespace := p.scope()
	if namespace == "" {
		p.fail("namespace: an archive can contain only one namespace")
	}
	if p.err != nil || !requireSome(x, auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: namespace}) {
		return nil, p.err
	}
	keys := p.namedKeys("names", namespace)
	if p.err != nil {
		return nil, p.err
	}
	missing := make(map[catalog.Key]bool, len(keys))
	for _, key := range keys {
		missing[key] = true
	}
	rights := x.Caller().Rights()
	found, err := a.store.SearchCurrent(x.Context(), configs.Query{Namespace: namespace, Filter: func(c *catalog.Config) bool {
		return missing[c.Key] && rights.Allow(auth.Read, resource(c.Key))
	}})
	if err != nil {
		return nil, err
	}
	for _, c := range found {
		delete(missing, c.Key)
	}
	for _, key := range keys {
		if missing[key] {
			return nil, opswire.NewRefusal(404,
				phrase.New("config-not-found", "there is no configuration %{name}s in group %{group}s of namespace %{namespace}s, or you may not read it",
					"命名空间 {namespace} 的分组 {group} 中没有配置 {name}。", key.DataID, key.Group, namespace))
		}
	}
	return nil, sendArchive(x, found)
}

// maxNamedKeys is the largest number of names in one parameter.
const maxNamedKeys = 10_000

// namedKeys returns the keys in a parameter that lists GROUP/DATAID with commas.
func (p *params) namedKeys(param, namespace string) (keys []catalog.Key) {
	names := p.text(param)
	if strings.Count(names, ",") >= maxNamedKeys {
		p.fail("%s: there are more than %d; split the request, or select a group or the namespace", param, maxNamedKeys)
		return nil
	}
	for name := range strings.SplitSeq(names, ",") {
		group, dataID, _ := strings.Cut(name, "/")
		key := catalog.Key{Namespace: namespace, Group: group, DataID: dataID}
		if configs.CheckKey(key) != nil {
			p.fail("%s: %.64q is not of the form GROUP/DATAID", param, name)
			return nil
		}
		keys = append(keys, key)
	}
	return keys
}

// sendArchive answers with a ZIP archive of the normal versions.
func sendArchive(x *httpd.Exchange, found []*catalog.Config) error {
	if err := budget.Reserve(x.Context(), archive.WriteMemory(found)); err != nil {
		return err
	}
	audited.DiscloseCurrent(x, found)
	list, note := archive.FromConfigs(found, archive.NewExportID())
	if note != "" {
		x.SetHeader("X-Rollcall-Reason", httpd.ErrorText(note))
	}
	exported := 0
	for _, c := range found {
		if archive.CanHave(c.Key.Group, c.Key.DataID) {
			exported++
		}
	}
	x.SetHeader("X-Rollcall-Exported", strconv.Itoa(exported))
	x.SetHeader("X-Rollcall-Left-Out", strconv.Itoa(len(found)-exported))
	now := x.Received()
	x.SetHeader("Content-Disposition", "attachment; filename=configs-"+now.UTC().Format("20060102-150405")+".zip")
	x.StreamLarge("application/zip", func(w io.Writer) error { return archive.Write(w, archive.Current, list, now) })
	return nil
}
