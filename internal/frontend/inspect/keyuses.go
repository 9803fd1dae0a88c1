package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// maxKeyClients limits [opsv1.KeyUse.Clients]. Members remember more, so they know when the list is cut.
const maxKeyClients = min(100, auth.MaxKeyClients-1)

// keyUses is what one member knows about the uses of access keys.
type keyUses struct {
	Since int64                   `json:"since"`
	ByKey map[string]opsv1.KeyUse `json:"byKey"`
}

// AddKeyUses adds to a list of access keys what all members know about their uses.
func (in *Inspector) AddKeyUses(ctx context.Context, list *opsv1.AccessKeys) error {
	own, err := in.ownKeyUses()
	if err != nil {
		return err
	}
	answers, missing := askOthers[keyUses](ctx, in, &question{KeyUses: true})
	answers = append(answers, memberAnswer[keyUses]{answer: own})
	list.Unanswered = missing
	for _, member := range answers {
		list.UsesKnownSince = max(list.UsesKnownSince, member.answer.Since)
	}
	for i := range list.AccessKeys {
		key := &list.AccessKeys[i]
		key.Use = &opsv1.KeyUse{}
		for _, member := range answers {
			use := member.answer.ByKey[key.ID]
			key.Use.Last = max(key.Use.Last, use.Last)
			key.Use.Clients = append(key.Use.Clients, use.Clients...)
			key.Use.MoreClients = key.Use.MoreClients || use.MoreClients
		}
		mergeKeyClients(key.Use)
		switch {
		case len(key.Use.Clients) > 0:
			key.Use.State = opsv1.KeyInUse
		case len(missing) > 0:
			key.Use.State = opsv1.KeyUseUnknown
		default:
			key.Use.State = opsv1.KeyUnused
		}
	}
	return nil
}

func (in *Inspector) ownKeyUses() (keyUses, error) {
	if in.cfg.Authorizer == nil {
		return keyUses{}, errors.New("it does not check access keys, because its authentication is off")
	}
	connections := in.cfg.KeyConnections()
	uses, since := in.cfg.Authorizer.KeyUses()
	own := keyUses{Since: since.UnixMilli(), ByKey: map[string]opsv1.KeyUse{}}
	for key, use := range uses {
		out := opsv1.KeyUse{Last: use.Last.UnixMilli()}
		for _, c := range use.Clients {
			client := opsv1.KeyClient{Address: c.Address.String(), Protocol: string(naming.ProtocolHTTP)}
			client.Application, _ = application.OfClient(application.Client{Named: c.App})
			out.Clients = append(out.Clients, client)
		}
		for i := range connections[key] {
			out.Clients = append(out.Clients, in.keyClientOf(&connections[key][i]))
		}
		mergeKeyClients(&out)
		own.ByKey[key] = out
	}
	return own, nil
}

func (in *Inspector) keyClientOf(conn *naming.Connection) opsv1.KeyClient {
	c := opsv1.Client{ID: string(conn.ID), Protocol: string(registry.ProtocolGRPC), IP: conn.IP, App: conn.App}
	in.nameClient(&c, listened{})
	return opsv1.KeyClient{Address: conn.Peer.Addr().String(), Application: c.Application, Protocol: c.Protocol}
}

// mergeKeyClients sorts the clients of a key, removes repeats, and cuts the list.
func mergeKeyClients(use *opsv1.KeyUse) {
	slices.SortFunc(use.Clients, func(a, b opsv1.KeyClient) int {
		return cmp.Or(cmp.Compare(a.Address, b.Address), cmp.Compare(a.Application, b.Application), cmp.Compare(a.Protocol, b.Protocol))
	})
	use.Clients = slices.Compact(use.Clients)
	if len(use.Clients) > maxKeyClients {
		use.Clients = use.Clients[:maxKeyClients]
		use.MoreClients = true
	}
}
