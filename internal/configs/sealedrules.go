package configs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file has the rules for writes with sealed values. None looks at an opened text, because its result would test guesses.

// Accounts knows who may open sealed values. A user can also be a token.
type Accounts interface {
	// LacksSecret reports whether a user exists, and may not open the values that were sealed for a configuration.
	LacksSecret(user, namespace, group, dataID string) bool
	// SecretGrant returns the command that gives a user this permission.
	SecretGrant(user, namespace, group, dataID string) string
}

// checkSealedValues refuses a publish with a value that applications could not get opened.
func (s *Store) checkSealedValues(ctx context.Context, c *catalog.Change, isDryRun bool) error {
	for i := range c.Past {
		past := c.Past[i]
		past.Key = c.Key
		if err := s.checkSealedValues(ctx, &past, isDryRun); err != nil {
			return err
		}
	}
	if !strings.Contains(c.Content, sealed.Prefix) {
		return nil
	}
	if v := s.catalog.Get(c.Key).Live(c.Gray.Name()); v != nil && (c.KeepExisting || v.Content == c.Content) {
		return nil
	}
	if c.Key.IsMCP() {
		return errSealedMCP()
	}
	err := s.ring().Check(c.Content)
	if errors.Is(err, sealed.ErrUnknownKey) { // another member may just have made it
		if err := s.CheckCurrent(ctx); err != nil {
			return err
		}
		ring := s.ring()
		if isDryRun {
			ring, _ = ring.With(sealed.PreviewKey()) // the key is valid
		}
		err = ring.Check(c.Content)
	}
	if err != nil {
		return command.Refusal(command.InvalidArgument, "content", "", whyUnopened(err))
	}
	return nil
}

func errSealedMCP() error {
	return command.Refusal(command.InvalidArgument, "content", "", phrase.New("sealed-in-mcp",
		"the configuration of an MCP server cannot have sealed values, because its routes would answer with the sealed text", "MCP 服务的配置不能包含密封值。"))
}

// whyUnopened describes a [*sealed.Error].
func whyUnopened(err error) phrase.Phrase {
	failure, ok := errors.AsType[*sealed.Error](err)
	switch {
	case !ok:
		return phrase.Of(err)
	case errors.Is(failure, sealed.ErrUnknownKey):
		return phrase.New("sealed-key-unknown",
			"line %{line}d has a value that was sealed with a key that this server does not have; seal it anew here, or restore a backup that has the key",
			"第 {line} 行的值是用本服务端没有的密钥密封的。请在这里重新密封，或恢复包含该密钥的备份。", failure.Line)
	}
	return phrase.New("sealed-damaged", "line %{line}d has a damaged sealed value; copy the whole SEALED(…) again, or seal the value anew",
		"第 {line} 行的密封值已损坏。请重新复制完整的 SEALED(…)，或重新密封该值。", failure.Line)
}

// concernsSealed reports whether a change brings or replaces a sealed value.
func (s *Store) concernsSealed(change *catalog.Change) bool {
	ring := s.ring()
	switch {
	case change.Action == catalog.Delete:
		return false
	case ring == nil: // a dry run may have a stand-in
		return sealed.Has(change.Content)
	}
	c := s.catalog.Get(change.Key)
	return sealed.Has(change.Content) || c != nil && slices.ContainsFunc(c.Versions, func(v *catalog.Version) bool { return v.Opening(ring) != nil })
}

// sealedObjections returns the objections [confirm.Unseals] and [confirm.CannotOpen] to a request, and notes the state for which they hold.
func (s *Store) sealedObjections(ctx context.Context, r *Request) (found []objection, err error) {
	r.seen = new(s.catalog.LastID())
	if !slices.ContainsFunc(r.Changes, func(c catalog.Change) bool { return s.concernsSealed(&c) }) {
		return nil, nil
	}
	if err := s.CheckCurrent(ctx); err != nil {
		return nil, err
	}
	*r.seen = s.catalog.LastID()
	outcomes, err := s.catalog.Plan(&catalog.Write{Author: r.Author, Changes: r.Changes})
	if err != nil {
		return nil, err
	}
	var arrivals []arrival
	for i, o := range outcomes {
		change := &r.Changes[i]
		if o.Op != catalog.Created && o.Op != catalog.Updated || !s.concernsSealed(change) {
			continue
		}
		c := s.catalog.Get(o.Key)
		before := cmp.Or(o.Before, c.Live("")) // a new gray release replaces the normal version
		if release := c.Version(o.Version.CopyOf); change.Action == catalog.Promote && release != nil && release.Gray.Percent > 0 {
			before = release // it was checked for all clients
		}
		if names := newNames(before, o.Version.Content); len(names) > 0 {
			arrivals = append(arrivals, arrival{audience{o.Key, o.Version.Gray}, names})
		}
		if change.Action != catalog.Publish || before == nil { // a rollback or a promotion exposes nothing that is not stored already
			continue
		}
		unsealed, err := s.unsealed(ctx, o.Key, SubjectAt(o.Key, before.Number), before, o.Version)
		if err != nil {
			return nil, err
		}
		for _, u := range unsealed {
			found = append(found, objection{Objection: u, key: o.Key})
		}
	}
	if len(arrivals) == 0 || s.opts.Accounts == nil {
		return found, nil
	}
	clients, silent := s.clientsOf(ctx, arrivals)
	if r.UnknownReaders != nil {
		for _, key := range s.unknownReaders(arrivals, clients) {
			r.UnknownReaders[key] = true
		}
	}
	return append(found, s.cannotOpen(arrivals, clients, silent)...), nil
}

// refuseSealedObjections is for a request whose author can accept no objection, such as an SDK.
func (s *Store) refuseSealedObjections(ctx context.Context, r *Request) error {
	if r.seen != nil {
		return nil
	}
	found, err := s.sealedObjections(ctx, r)
	if err != nil {
		return err
	}
	if _, err := checkObjections(found, nil); err != nil {
		return &InvalidChange{Key: found[0].key, Refusal: command.Refusal(command.InvalidArgument, "content", "", phrase.Of(err))}
	}
	return nil
}

// unsealed returns an objection for each key that is sealed in one version, and not in the next.
func (s *Store) unsealed(ctx context.Context, key catalog.Key, subject string, before, after *catalog.Version) (found []confirm.Objection, err error) {
	count := sealed.Count(before.Content)
	if count == 0 {
		return nil, nil
	}
	var names []string
	hasKeys := false
	if typ := after.Attributes().Type; s.opts.Unsealed != nil {
		first, second := s.opts.KeysCost(typ, key.DataID, before.Content), s.opts.KeysCost(typ, key.DataID, after.Content)
		err := budget.Compute(ctx, budget.Cost{Memory: max(first.Memory, second.Memory), Input: first.Input + second.Input}, func() error {
			names, hasKeys = s.opts.Unsealed(typ, key.DataID, before.Content, after.Content)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if left := sealed.Count(after.Content); !hasKeys && left < count {
		return []confirm.Objection{{Kind: confirm.Unseals, Subject: subject, Why: phrase.New("unseals-content",
			"version %{version}d of %{name}s has %{before}d sealed values, and the new content has %{after}d, so every reader might see a password. "+
				"Keep each SEALED(…), or seal the new value",
			"{name} 的 v{version} 有 {before} 个密封值，新内容只有 {after} 个，所有读者都可能看到密码。请保留每个 SEALED(…)，或密封新值。", before.Number, key, count, left)}}, nil
	}
	for _, name := range names {
		found = append(found, confirm.Objection{Kind: confirm.Unseals, Subject: subject + ":" + name, Why: phrase.New("unseals-key",
			"the key %{key}.300q is sealed in version %{version}d of %{name}s, and not in the new content, so every reader would see its value. "+
				"Keep its SEALED(…), or seal the new value",
			"键“{key}”在 {name} 的 v{version} 中是密封的，在新内容中却不是，所有读者都会看到它的值。请保留 SEALED(…)，或密封新值。", name, before.Number, key)})
	}
	return found, nil
}

// arrival is a new version whose clients need the permission for further names.
type arrival struct {
	audience
	names []sealed.Name
}

// newNames returns the names of the sealed values in a content, without those that a version has. before may be nil.
func newNames(before *catalog.Version, content string) (names []sealed.Name) {
	seen := map[sealed.Name]bool{}
	if before != nil {
		for v := range sealed.Values(before.Content) {
			seen[v.For] = true
		}
	}
	for v := range sealed.Values(content) {
		if !seen[v.For] {
			seen[v.For] = true
			names = append(names, v.For)
		}
	}
	return names
}

// cannotOpen returns an objection for each user whose clients would lose a configuration.
func (s *Store) cannotOpen(arrivals []arrival, clients []dependents, silent []members.Reply) (found []objection) {
	if s.opts.Accounts == nil || !slices.ContainsFunc(arrivals, func(a arrival) bool { return len(a.names) > 0 }) {
		return nil
	}
	add := func(key catalog.Key, subject string, why phrase.Phrase) {
		found = append(found, objection{Objection: confirm.Objection{Kind: confirm.CannotOpen, Subject: subject, Why: why}, key: key})
	}
	for i, a := range arrivals {
		for _, user := range clients[i].Users {
			lacks := func(n sealed.Name) bool { return s.opts.Accounts.LacksSecret(user, n.Namespace, n.Group, n.DataID) }
			if at := slices.IndexFunc(a.names, lacks); at >= 0 {
				add(a.Key, a.Key.String()+" "+user, s.whyCannotOpen(a.Key, user, catalog.Key(a.names[at])))
			}
		}
	}
	for _, reply := range silent {
		add(arrivals[0].Key, "member "+reply.Server, phrase.New("cannot-open-unknown",
			"member %{member}s did not answer, so it is unknown whether its clients may open the sealed values",
			"节点 {member} 没有响应，无法确定它的客户端能否打开密封值。", reply.Server))
	}
	return found
}

func (s *Store) whyCannotOpen(key catalog.Key, user string, name catalog.Key) phrase.Phrase {
	switch {
	case user == s.opts.AnonymousUser:
		return phrase.New("cannot-open-anonymous",
			"clients without a login use %{name}s, and would be refused, because they can never open sealed values. Give them a login first",
			"未登录的客户端正在使用 {name}，它们不能打开密封值，将被拒绝。请先为它们配置登录账号。", key)
	case name != key:
		return phrase.New("cannot-open-foreign",
			"the clients of %{user}q use %{name}s, and would be refused, because it would have a value that was sealed for %{other}s. "+
				"Seal a value of its own in that place",
			"{user} 的客户端正在使用 {name}，其中将包含为 {other} 密封的值，这些客户端将被拒绝。请在该位置密封一个属于此配置的值。", user, key, name)
	}
	return phrase.New("cannot-open", "the clients of %{user}q use %{name}s, and would be refused, because they may not open its sealed values. "+
		"An administrator allows that with `%{command}s`",
		"{user} 的客户端正在使用 {name}，但无权打开其中的密封值，将被拒绝。管理员可以这样授权：`{command}`",
		user, key, s.opts.Accounts.SecretGrant(user, name.Namespace, name.Group, name.DataID))
}

// unknownReaders returns the configurations whose clients may lack a permission, although [Store.cannotOpen] does not name them.
func (s *Store) unknownReaders(arrivals []arrival, clients []dependents) (keys []catalog.Key) {
	for i, a := range arrivals {
		if s.opts.Accounts != nil && len(a.names) > 0 && clients[i].IsPartial {
			keys = append(keys, a.Key)
		}
	}
	return keys
}

// UnknownReadersNotice says that the objection [confirm.CannotOpen] may have missed clients.
func UnknownReadersNotice() phrase.Phrase {
	return phrase.New("readers-unknown",
		"a server does not know all readers of the last day, as after a restart, so an application that reads the configuration without listening "+
			"may lack the permission secret/. Check that each has it",
		"有服务端不掌握最近一天的全部读取者（例如重启之后），因此只读取而不监听该配置的应用可能缺少 secret/ 权限。请确认每个应用都有这项权限。")
}
