package v3

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// page is the part of a list that a request asks for.
type page struct{ number, size int }

// defaultPageSize is the size of a page if the request has none. Source: Nacos PageForm.
const defaultPageSize = 100

// readPage returns the page of a list, the first being 1.
func readPage(x *httpd.Exchange) (page, error) {
	f := modern.NewForm(x)
	p := page{f.Int("pageNo", 1), f.Int("pageSize", defaultPageSize)}
	for _, field := range []struct {
		name string
		n    int
	}{{"pageNo", p.number}, {"pageSize", p.size}} {
		if field.n < 1 {
			f.Refuse(modern.InvalidParameter("Required parameter '" + field.name + "' should be positive integer, current is " + strconv.Itoa(field.n)))
		}
	}
	return p, f.Err()
}

type pageJSON struct {
	Total  int `json:"totalCount"`
	Number int `json:"pageNumber"`
	Pages  int `json:"pagesAvailable"`
	Items  any `json:"pageItems"`
}

// with returns the page with its items, of a list with total items. When the last page is full, the
// number of pages is one too high, as in Nacos (live 3.0.3).
func (p page) with(items any, total int) pageJSON {
	pages := 0
	if total > 0 {
		pages = total/max(p.size, 1) + 1
	}
	return pageJSON{Total: total, Number: p.number, Pages: pages, Items: items}
}
