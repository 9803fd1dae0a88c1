package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// maxAskedUsers limits the users whose clients one question asks for.
const maxAskedUsers = 1000

// Consequences converts a forecast, and adds the running clients of the users who would lose access. It leaves out the objections.
func (in *Inspector) Consequences(ctx context.Context, f auth.Forecast) opsv1.Consequences {
	out := opsv1.Consequences{Notices: []opsv1.Notice{}, Plan: f.Plan}
	for _, text := range f.Warnings {
		out.Notices = append(out.Notices, wireWarning(text))
	}
	if len(f.Losers) > 0 {
		out.Notices = append(out.Notices, in.describeClientsOf(ctx, f.Losers[:min(len(f.Losers), maxAskedUsers)], len(f.Cautions)+len(f.Objections) == 0)...)
	}
	for _, text := range f.Notes {
		out.Notices = append(out.Notices, wireNote(text))
	}
	return out
}

// userUses is what one member knows about the running clients of some users.
type userUses struct {
	ByUser  map[string]opsv1.KeyUse `json:"byUser"`
	IsYoung bool                    `json:"young,omitempty"`
}

func (in *Inspector) ownUserUses(users []string) userUses {
	if in.cfg.Authorizer == nil {
		return userUses{}
	}
	uses, isYoung := in.cfg.Authorizer.UserUses(users)
	return userUses{ByUser: in.describeUses(uses, in.cfg.UserConnections(users)), IsYoung: isYoung}
}

// describeClientsOf names the running clients of users. isAll is false if others may be affected too.
func (in *Inspector) describeClientsOf(ctx context.Context, users []string, isAll bool) (notices []opsv1.Notice) {
	answers, missing := askOthers[userUses](ctx, in, &question{ClientsOf: users})
	var names []string
	isYoung := false
	for _, member := range append(answers, memberAnswer[userUses]{answer: in.ownUserUses(users)}) {
		isYoung = isYoung || member.answer.IsYoung
		for _, use := range member.answer.ByUser {
			for _, c := range use.Clients {
				names = append(names, nameAt(c.Application, c.Address))
			}
		}
	}
	doubts := doubtsAboutMembers(isYoung, missing)
	sites := in.cfg.AccountFollowers(ctx)
	if len(sites) > 0 {
		doubts = append(doubts, wireWarning(phrase.New("clients-at-sites", "the clients at these follower sites are unknown here: %{sites}s",
			"这里看不到以下跟随站点的客户端：{sites}", auth.ListNames(sites))))
	}
	switch {
	case len(names) > 0:
		notices = append(notices, wireWarning(phrase.New("clients-lose-access", "these running clients may lose their access (%{n}d): %{names}s",
			"以下 {n} 个运行中的客户端可能失去访问权限：{names}", countDistinct(names), auth.ListNames(names))))
	case len(doubts) == 0 && isAll:
		notices = append(notices, wireNote(phrase.New("no-client-loses-access", "no running client is affected", "没有运行中的客户端受到影响。")))
	}
	return append(notices, doubts...)
}

// ClientsOfNamespace names the clients that subscribe to a service of a namespace, or listen to a configuration there.
func (in *Inspector) ClientsOfNamespace(ctx context.Context, namespace string) (notices []opsv1.Notice, err error) {
	list, err := in.Clients(ctx, naming.ClientFilter{Namespace: namespace}, 0, maxKeyClients)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, c := range list.Clients {
		names = append(names, nameAt(c.Application, cmp.Or(c.IP, c.Address)))
	}
	if in.cfg.Configs != nil {
		report := in.cfg.Configs.Report(ctx, configs.ListenQuery{Key: catalog.Key{Namespace: namespace}, Limit: maxCountedClients})
		for _, listens := range byListener(report.ListenStatuses) {
			names = append(names, nameAt(listens[0].App, listens[0].Address))
		}
	}
	if len(names) > 0 {
		notices = append(notices, wireWarning(phrase.New("clients-in-namespace", "these clients still use the namespace, and can go on doing so: %{names}s",
			"以下客户端仍在使用该命名空间，删除后也可以继续使用：{names}", auth.ListNames(names))))
	}
	return append(notices, doubtsAboutMembers(false, list.Unanswered)...), nil
}

func nameAt(application, address string) string {
	return strings.TrimSpace(application + " " + address)
}

func countDistinct(names []string) int {
	return len(slices.Compact(slices.Sorted(slices.Values(names))))
}
