package configops

import (
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/paging"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// resourceErase is administrative.
const resourceErase httpd.Resource = "rollcall/erase"

const (
	// maxErased limits the versions in a request, and maxDuplicates the duplicates in an answer.
	maxErased     = 1000
	maxDuplicates = 200
)

// erase answers POST /config/erase.
func (a *API) erase(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	options := p.options()
	request := catalog.Erase{Key: p.key(), Versions: p.versions(), Message: options.Message, Author: authorOf(x, options)}
	if _, err := a.find(x, p); err != nil {
		return nil, err
	}
	erase := a.store.Erase
	if options.DryRun {
		erase = a.store.PlanErase
	}
	erasure, err := erase(x.Context(), request)
	if err != nil {
		return nil, err
	}
	answer := opsv1.ConfigErasure{
		ConfigKey: opsv1.ConfigKey(request.Key), DryRun: options.DryRun, TotalDuplicates: len(erasure.Duplicates), Sites: a.deps.Reach().Upstream(),
		Duplicates: wireDuplicates(erasure.Duplicates),
	}
	if !options.DryRun {
		answer.Remains = wireRemains(a.store.AwaitPurges(x.Context()))
	}
	for _, v := range erasure.Versions {
		answer.Versions = append(answer.Versions, opsv1.ConfigVersion{
			Version: v.Number, Time: v.At, Change: string(v.Op), Gray: wireGray(v.Gray), Erased: v.IsErased(), Size: len(v.Content),
			Author: wireAuthor(v.Author()), Message: v.Message, CopyOf: v.CopyOf,
		})
	}
	return answer, nil
}

func wireDuplicates(all []catalog.Duplicate) (list []opsv1.ConfigDuplicate) {
	for _, d := range paging.Slice(all, 0, maxDuplicates) {
		list = append(list, opsv1.ConfigDuplicate{
			ConfigKey: opsv1.ConfigKey(d.Config.Key), Version: d.Version.Number, Live: d.Config.Live(d.Version.GrayName()) == d.Version,
		})
	}
	return list
}

func wireRemains(all []configs.Remains) (list []opsv1.ContentRemains) {
	for _, r := range all {
		list = append(list, opsv1.ContentRemains{Server: r.Server, Unpurged: r.Unpurged, UnpurgedCode: phrase.Decode[opsv1.Phrase](r.UnpurgedCode), Copies: r.Copies})
	}
	return list
}

// versions reads the parameter versions, which may be repeated.
func (p *params) versions() (numbers []int64) {
	for name, list := range p.All() {
		if name != "versions" {
			continue
		}
		for text := range strings.SplitSeq(list, ",") {
			n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
			if err != nil || len(numbers) == maxErased {
				p.fail("versions: %.64q is not a list of up to %d version numbers, such as 2,5", list, maxErased)
				return nil
			}
			numbers = append(numbers, n)
		}
	}
	return numbers
}
