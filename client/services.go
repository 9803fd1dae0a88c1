package rollcall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// ServiceQuery selects the services to list. Empty fields mean the defaults of the client.
type ServiceQuery struct {
	Namespace, Group string
	// PageSize is how many services are requested at once, 1 to 100,000. 0 means 200.
	PageSize int
}

// The bounds of lists of services.
const (
	defaultPage = 200
	mostPage    = 100_000
	// maxPages limits the number of requests, in case a server never reports the end.
	maxPages = 10000
)

var errEndless = fmt.Errorf("the list of services did not end after %d pages", maxPages)

// Services yields the services of a group. It requests page after page and ends with the first
// error.
func (c *Client) Services(ctx context.Context, q ServiceQuery) iter.Seq2[Service, error] {
	return func(yield func(Service, error) bool) {
		ns := cmp.Or(q.Namespace, c.cfg.namespace)
		group := cmp.Or(q.Group, c.cfg.group)
		size := cmp.Or(q.PageSize, defaultPage)
		if err := q.check(); err != nil {
			yield(Service{}, opError("services", Service{Namespace: ns, Group: group}, err))
			return
		}
		for s, err := range c.list(ctx, ns, group, size) {
			if err != nil {
				err = opError("services", Service{Namespace: ns, Group: group}, err)
			}
			if !yield(s, err) {
				return
			}
		}
	}
}

// list yields the services of a group, or of all groups if it is empty. Its errors are those of
// the transport.
func (c *Client) list(ctx context.Context, ns, group string, size int) iter.Seq2[Service, error] {
	return func(yield func(Service, error) bool) {
		seen := 0
		for page := 1; ; page++ {
			found, err := c.page(ctx, ns, group, page, size)
			if err == nil && page > maxPages {
				err = errEndless
			}
			if err != nil {
				yield(Service{}, err)
				return
			}
			for _, s := range found.Services {
				if !yield(Service(s), nil) {
					return
				}
			}
			seen += found.Entries
			if found.Entries == 0 || seen >= found.Total {
				return
			}
		}
	}
}

// check returns everything that is wrong with a query.
func (q ServiceQuery) check() error {
	var fault error
	if q.PageSize < 0 || q.PageSize > mostPage {
		fault = invalid("ServiceQuery.PageSize %d: give 1 to %d, or 0 for %d", q.PageSize, mostPage, defaultPage)
	}
	return errors.Join(fault, checkNames("ServiceQuery", q.Namespace, q.Group, ""))
}

// page waits for a connection and returns a page of services.
func (c *Client) page(ctx context.Context, ns, group string, page, size int) (wire.ServicePage, error) {
	l, err := c.linked(ctx)
	if err != nil {
		if ctx.Err() != nil && !errors.Is(err, ErrClosed) {
			err = contextError(ctx, *c.lastError.Load())
		}
		return wire.ServicePage{}, err
	}
	t := l.transport
	if group == "" && l.session.Protocol == wire.GRPC {
		t = c.plain // only HTTP lists all groups
	}
	started := time.Now()
	found, err := t.Services(ctx, ns, group, page, size)
	c.done("services", wire.Service{Namespace: ns, Group: group}, started, err)
	return found, err
}
