package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const (
	// maxKeyClients limits [opsv1.KeyUse.Clients].
	maxKeyClients = 100
	// maxCountedClients limits the further clients of all keys that a member sends to be counted, so that they fit into maxAnswer.
	maxCountedClients = 20_000
)

// keyUses is what one member knows about the uses of access keys.
type keyUses struct {
	Since int64                   `json:"since"`
	ByKey map[string]opsv1.KeyUse `json:"byKey"`
	// HasTokens is false in the answers of v1.4, which does not record the uses of tokens.
	HasTokens bool `json:"tokens,omitempty"`
}

// Uses returns what all members know about the uses of tokens and access keys; see [auth.Clients].
func (in *Inspector) Uses(ctx context.Context, keys []string) (auth.Uses, error) {
	uses := auth.Uses{ByKey: map[string]*opsv1.KeyUse{}}
	own, err := in.ownKeyUses()
	if err != nil {
		return uses, err
	}
	var sites sync.WaitGroup // a member that hangs delays both questions
	sites.Go(func() { uses.UnknownSites = in.cfg.AccountFollowers(ctx) })
	answers, missing := askOthers[keyUses](ctx, in, &question{KeyUses: true})
	sites.Wait()
	answers = append(answers, memberAnswer[keyUses]{answer: own})
	uses.Unanswered = missing
	var members []map[string]opsv1.KeyUse
	hasTokens := true
	for _, member := range answers {
		uses.KnownSince = max(uses.KnownSince, member.answer.Since)
		hasTokens = hasTokens && member.answer.HasTokens
		members = append(members, member.answer.ByKey)
	}
	for _, key := range keys {
		use := sumUses(key, members)
		doubts := in.doubtsAboutUse(key, &uses)
		if auth.IsTokenUse(key) && !hasTokens {
			doubts = append(doubts, wireWarning(phrase.New("token-uses-unrecorded", "a member runs v1.4, which does not record the uses of tokens",
				"有节点运行的是 v1.4，它不记录令牌的使用情况。")))
		}
		use.Notices = slices.Concat(use.Notices, doubts, []opsv1.Notice{usesKnownSince(uses.KnownSince)})
		use.State = stateOfUse(use, len(doubts) == 0)
		uses.ByKey[key] = use
	}
	return uses, nil
}

// stateOfUse returns [opsv1.KeyUse.State]. isComplete is false if there may be further clients.
func stateOfUse(use *opsv1.KeyUse, isComplete bool) string {
	switch {
	case len(use.Clients) > 0:
		return opsv1.KeyInUse
	case isComplete:
		return opsv1.KeyUnused
	default:
		return opsv1.KeyUseUnknown
	}
}

func usesKnownSince(since int64) opsv1.Notice {
	return wireNote(phrase.New("key-uses-known-since",
		"uses are known since %{moment}s, the latest start of a server, and only at the running servers of this site. A job that last ran before then is not seen",
		"只知道 {moment}（最近一次有节点启动）之后、本站点运行中节点上的使用情况。此后没有运行过的定时任务不会显示。", noticeTime(since)))
}

// doubtsAboutMembers returns why members may have running clients that they have not named.
func doubtsAboutMembers(isYoung bool, missing []opsv1.Unanswered) (doubts []opsv1.Notice) {
	if isYoung {
		doubts = append(doubts, wireWarning(phrase.New("key-uses-young", "a server started less than two minutes ago, and may not have seen all clients yet",
			"有节点启动不足两分钟，可能还没有见到所有客户端。")))
	}
	for _, member := range missing {
		doubts = append(doubts, wireWarning(phrase.New("key-uses-unanswered", "the clients of member %{member}s are unknown, because %s",
			"节点 {member} 没有响应，其客户端未知。", cmp.Or(member.Server, member.ID), member.Problem)))
	}
	return doubts
}

// doubtsAboutUse returns why a key may have running clients that no member has named.
func (in *Inspector) doubtsAboutUse(key string, uses *auth.Uses) []opsv1.Notice {
	doubts := doubtsAboutMembers(!in.cfg.Authorizer.KnowsClients(key, time.UnixMilli(uses.KnownSince)), uses.Unanswered)
	list := "keys"
	if auth.IsTokenUse(key) {
		list = "tokens"
	}
	for _, site := range uses.UnknownSites {
		doubts = append(doubts, wireWarning(phrase.New("key-uses-at-site",
			"the clients at the follower site %{site}s are unknown here; run `rollcall %{command}s` there",
			"这里看不到跟随站点 {site} 的客户端，请在该站点运行 `rollcall {command}`。", site, list)))
	}
	return doubts
}

// sumUses merges what the members know about a key or a namespace.
func sumUses(key string, members []map[string]opsv1.KeyUse) *opsv1.KeyUse {
	sum := &opsv1.KeyUse{}
	for _, uses := range members {
		use := uses[key]
		sum.Last = max(sum.Last, use.Last)
		sum.Clients = append(sum.Clients, use.Clients...)
		sum.MoreClients = sum.MoreClients || use.MoreClients
	}
	if sum.MoreClients {
		sum.Notices = append(sum.Notices, wireNote(phrase.New("key-clients-uncounted", "a key has more clients than a member can count",
			"密钥的客户端数量超出了节点的统计上限。")))
	}
	sum.Applications, sum.Total = countByApplication(sum.Clients)
	mergeKeyClients(sum, maxKeyClients)
	return sum
}

// countByApplication counts a client once, also if it uses both protocols or several members.
func countByApplication(clients []opsv1.KeyClient) (list []opsv1.KeyApplication, total int) {
	seen := map[opsv1.KeyClient]bool{}
	counts := map[string]int{}
	for _, c := range clients {
		c.Protocol = ""
		if !seen[c] {
			seen[c] = true
			counts[c.Application]++
		}
	}
	for name, count := range counts {
		list = append(list, opsv1.KeyApplication{Name: name, Clients: count})
	}
	slices.SortFunc(list, func(a, b opsv1.KeyApplication) int {
		return cmp.Or(cmp.Compare(b.Clients, a.Clients), cmp.Compare(a.Name, b.Name))
	})
	return list, len(seen)
}

func (in *Inspector) ownKeyUses() (keyUses, error) {
	if in.cfg.Authorizer == nil {
		return keyUses{}, errors.New("it does not check access keys, because its authentication is off")
	}
	connections := in.cfg.KeyConnections()
	uses, since := in.cfg.Authorizer.KeyUses()
	return keyUses{Since: since.UnixMilli(), ByKey: in.describeUses(uses, connections), HasTokens: true}, nil
}

// describeUses names the HTTP and gRPC clients of each key or namespace.
func (in *Inspector) describeUses(uses map[string]auth.KeyUse, connections map[string][]naming.Connection) map[string]opsv1.KeyUse {
	described := map[string]opsv1.KeyUse{}
	room := maxCountedClients
	for key, use := range uses {
		out := opsv1.KeyUse{Last: use.Last.UnixMilli(), MoreClients: len(use.Clients) == auth.MaxKeyClients}
		for _, c := range use.Clients {
			client := opsv1.KeyClient{Address: c.Address.String(), Protocol: string(naming.ProtocolHTTP)}
			client.Application, _ = application.OfClient(application.Client{Named: c.App})
			out.Clients = append(out.Clients, client)
		}
		for i := range connections[key] {
			out.Clients = append(out.Clients, in.keyClientOf(&connections[key][i]))
		}
		mergeKeyClients(&out, max(room, maxKeyClients))
		room -= len(out.Clients)
		described[key] = out
	}
	return described
}

func (in *Inspector) keyClientOf(conn *naming.Connection) opsv1.KeyClient {
	c := opsv1.Client{ID: string(conn.ID), Protocol: string(registry.ProtocolGRPC), IP: conn.IP, App: conn.App}
	in.nameClient(&c, listened{})
	return opsv1.KeyClient{Address: conn.Peer.Addr().String(), Application: c.Application, Protocol: c.Protocol}
}

// mergeKeyClients sorts the clients of a key, removes repeats, and cuts the list.
func mergeKeyClients(use *opsv1.KeyUse, limit int) {
	slices.SortFunc(use.Clients, func(a, b opsv1.KeyClient) int {
		return cmp.Or(cmp.Compare(a.Address, b.Address), cmp.Compare(a.Application, b.Application), cmp.Compare(a.Protocol, b.Protocol))
	})
	use.Clients = slices.Compact(use.Clients)
	if len(use.Clients) > limit {
		use.Clients = use.Clients[:limit]
		use.MoreClients = true
	}
}
