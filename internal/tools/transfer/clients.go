package transfer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// kindClient is the kind of the items that say which clients could not be listed.
const kindClient = "clients of"

// Client is a host that still uses the source.
type Client struct {
	Address string `json:"address"`
	// Programs are the applications and SDKs, as far as the server knows them.
	Programs []string `json:"programs,omitempty"`
	// Uses has the names of services and configurations under "registers", "subscribes to" and
	// "listens to". It is empty for a host that is only connected.
	Uses map[string][]string `json:"uses,omitempty"`
}

// noteClient records that a client uses the source. verb may be empty.
func (r *run) noteClient(c admin.Client, verb, name string) {
	if c.App == r.OwnApp && c.App != "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	host := r.clients[c.IP]
	if host == nil {
		host = &Client{Address: c.IP, Uses: make(map[string][]string)}
		r.clients[c.IP] = host
	}
	for _, program := range []string{c.App, c.Agent} {
		if program != "" && program != "unknown" && program != "-" && !slices.Contains(host.Programs, program) {
			host.Programs = append(host.Programs, program)
		}
	}
	if verb != "" {
		host.Uses[verb] = append(host.Uses[verb], name)
	}
}

func (r *run) sortedClients() (all []Client) {
	for _, address := range slices.Sorted(maps.Keys(r.clients)) {
		c := r.clients[address]
		slices.Sort(c.Programs)
		for verb, names := range c.Uses {
			slices.Sort(names)
			c.Uses[verb] = slices.Compact(names)
		}
		all = append(all, *c)
	}
	return all
}

func (r *run) subscribers(ctx context.Context, name rollcall.Service) error {
	clients, err := r.from.Subscribers(ctx, name)
	for _, c := range clients {
		r.noteClient(c, "subscribes to", name.String())
	}
	return r.tolerate(kindClient, name.String(), err)
}

func (r *run) listeners(ctx context.Context, keys []admin.Listed) error {
	const limit = 64 // Nacos waits 200 ms in each call
	var first sync.Once
	return each(ctx, r, "listeners of configurations", limit, keys, func(ctx context.Context, key admin.Listed) error {
		addresses, err := r.from.Listeners(ctx, key.Key)
		for _, address := range addresses {
			r.noteClient(admin.Client{IP: address}, "listens to", key.String())
		}
		if admin.Refused(err) { // it is usually the same for all keys
			first.Do(func() { r.leaveOut(kindClient, key.String()+" and perhaps others", err.Error()) })
			return nil
		}
		return cmp.Or(err, context.Cause(ctx))
	})
}

func (r *run) connections(ctx context.Context) error {
	clients, err := r.from.Connections(ctx)
	for _, c := range clients {
		r.noteClient(c, "", "")
	}
	return r.tolerate(kindClient, r.from.Name, err)
}
