package configops

import (
	"io"
	"strings"
	"unsafe"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// importArchive answers POST /configs/import.
func (a *API) importArchive(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	namespace := keyOf(p.Params).Namespace
	options := p.options()
	policy := strings.ToLower(p.Optional("policy", "abort"))
	if policy != "abort" && policy != "skip" && policy != "overwrite" {
		p.fail("policy: %.64q is none of abort, skip and overwrite", policy)
	}
	if p.err != nil || !requireSomeAccess(x, namespace, options.DryRun) {
		return nil, p.err
	}
	return withBody(x, "the archive", archive.MaxSize, func(body string) (any, error) {
		data := unsafe.Slice(unsafe.StringData(body), len(body)) //nolint:gosec // it is only read, and a copy would not be in the budget
		unpacked, err := archive.ReadContext(x.Context(), data, archive.Limits{Content: a.store.Config().MaxContent})
		if archive.IsInvalid(err) {
			return nil, refuse(400, "%v", err)
		}
		if err != nil {
			return nil, err
		}
		changes := make([]catalog.Change, len(unpacked.Configs))
		for i, c := range unpacked.Configs {
			changes[i] = c.Change(namespace)
			changes[i].KeepExisting = policy == "skip"
			if policy == "abort" {
				changes[i].IfVersion = new(int64(0))
			}
		}
		var leftOut []opsv1.LeftOut
		for _, s := range unpacked.Skipped {
			leftOut = append(leftOut, opsv1.LeftOut(s))
		}
		return a.writeAll(x, options, changes, leftOut)
	})
}

// export answers GET /configs/export.
func (a *API) export(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	q, _ := p.query(x.Caller().Rights())
	q.GrayOnly, q.Deleted = false, false
	if q.AllNamespaces {
		p.fail("namespace: an archive holds one namespace")
	}
	if p.err != nil || !requireSome(x, auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: q.Namespace}) {
		return nil, p.err
	}
	found, err := a.store.Search(x.Context(), q)
	if err != nil {
		return nil, err
	} else if found.Stale { // unlike a list, an archive cannot say so
		return nil, configs.ErrOutdated()
	}
	if err := budget.Reserve(x.Context(), archive.WriteMemory(found.Configs)); err != nil {
		return nil, err
	}
	list, note := archive.FromConfigs(found.Configs)
	if note != "" {
		x.SetHeader("X-Rollcall-Reason", httpd.ErrorText(note))
	}
	now := x.Received()
	x.SetHeader("Content-Disposition", "attachment; filename=configs-"+now.UTC().Format("20060102-150405")+".zip")
	x.StreamLarge("application/zip", func(w io.Writer) error { return archive.Write(w, archive.Current, list, now) })
	return nil, nil
}
