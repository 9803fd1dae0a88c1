package auth

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Administrators have seen the secrets of the tokens and access keys that they have created. So a user does not leave
// before somebody has decided what becomes of these. An unknown creator may be any administrator.

// Fate says what becomes of the tokens and access keys that a leaving user has created.
type Fate string

// The fates. Without one, a user who has created credentials cannot leave.
const (
	// FateKeep leaves them valid. The administrator who decides so counts as their creator from then on.
	FateKeep Fate = "keep"
	// FateDelete revokes them. Those with an unknown creator stay, because another site may depend on them.
	FateDelete Fate = "delete"
)

// issued is a valid machine token or access key.
type issued struct {
	Name        string // with its kind
	creator     string // empty if it is unknown
	user        string // of a key
	fingerprint string
	drop        Command
}

// creators returns the known creators of the tokens and access keys, by fingerprint.
func (doc *document) creators() map[string]string {
	all := map[string]string{}
	for _, t := range doc.Tokens {
		all[t.fingerprint()] = t.Creator
	}
	for _, k := range doc.AccessKeys {
		all[k.fingerprint()] = k.Creator
	}
	maps.DeleteFunc(all, func(_, creator string) bool { return creator == "" })
	return all
}

// validIssued returns the tokens and access keys of doc that have not expired.
func (doc *document) validIssued(now time.Time) (all []issued) {
	doc = doc.converted()
	for _, t := range doc.Tokens {
		if !t.expired(now) {
			all = append(all, issued{Name: machineIdentity + t.Name, creator: t.Creator, fingerprint: t.fingerprint(), drop: &DropToken{Name: t.Name}})
		}
	}
	for _, k := range doc.AccessKeys {
		all = append(all, issued{Name: k.ID + " (" + k.User + ")", creator: k.Creator, user: k.User, fingerprint: k.fingerprint(), drop: &DropAccessKey{ID: k.ID}})
	}
	return all
}

// issuedBy returns the credentials that a user has created, and those that an administrator may have created. It leaves
// out the user's own access keys, which never allow more than the user may do.
func (d *Directory) issuedBy(doc *document, name string, now time.Time) (known, unknown []issued) {
	user, _ := d.user(name)
	names := d.namesOf(user)
	for _, c := range doc.validIssued(now) {
		switch {
		case c.user == name:
		case slices.Contains(names, c.creator):
			known = append(known, c)
		case d.IsAdmin(name) && !slices.ContainsFunc(doc.Users, func(u User) bool { return u.Name == c.creator }):
			unknown = append(unknown, c)
		}
	}
	return known, unknown
}

func listIssued(list []issued) string {
	names := make([]string, len(list))
	for i, c := range list {
		names[i] = c.Name
	}
	return ListNames(names)
}

// issue adds a credential. creator is that field of add.
func (a *Accounts) issue(ctx context.Context, cause command.Cause, fingerprint string, creator *string, add, drop Command) error {
	if cause.Actor == "" || a.isReadOnly(add) || a.checkExpected(add) != nil {
		return a.propose(ctx, cause, add)
	}
	a.convert(ctx)
	record := &Record{Creators: map[string]string{fingerprint: cause.Actor}}
	var err error
	if a.hasConverted() {
		*creator = cause.Actor
	} else { // a member runs v1.4. The creator comes first, so that an interruption leaves no credential without one
		err = a.commit(ctx, cause, &Revoke{Fingerprints: record.entries()})
	}
	if err == nil {
		err = a.propose(ctx, cause, add)
	}
	if err == nil && *creator == "" && a.hasConverted() { // the conversion may have come between the two commands
		_ = a.commit(ctx, cause, record) // otherwise the creator is unknown, which is safe
	}
	if err != nil || a.IsAdmin(cause.Actor) {
		return err
	}
	// The creator has left since the request was authorized, perhaps at a member that was behind. Nobody learns the secret.
	_ = a.revoking(ctx, cause, drop)
	return missingPermission(Identity{Name: cause.Actor}, Resource{Kind: KindAdmin}, Write)
}

// Dismissal is an order to delete a user, or to end its work as an administrator.
type Dismissal struct {
	User string
	// KeepsAccount takes only [AdminRole] from the user.
	KeepsAccount bool
	Credentials  Fate
}

// Dismiss carries out a [Dismissal], and says what has become of the credentials that the user has created.
func (a *Accounts) Dismiss(ctx context.Context, cause command.Cause, order Dismissal) (outcome Remaining, err error) {
	if !slices.Contains([]Fate{"", FateKeep, FateDelete}, order.Credentials) {
		return outcome, invalid("credentials", string(order.Credentials), phrase.New("fate-invalid", `it must be "keep" or "delete"`, "应为 keep 或 delete。"))
	}
	if err := a.CatchUp(ctx); err != nil {
		return outcome, err
	}
	name, err := a.known(order.User)
	if err != nil {
		return outcome, err
	}
	var last Command = &RemoveUser{Name: name}
	leave := func() error {
		return a.forEachName(name, func(name string) error { return a.revoking(ctx, cause, &RemoveUser{Name: name}) })
	}
	if order.KeepsAccount {
		last = &LeaveRole{Role: AdminRole, User: name}
		leave = func() error { return a.revoking(ctx, cause, last) }
	}
	if a.wouldRefuse(last) {
		return outcome, leave() // for its error, before any credential is touched
	}
	known, unknown := a.issuedBy(a.document(), name, a.now())
	if order.Credentials == "" && len(known)+len(unknown) > 0 {
		return outcome, Refuse(Exists, phrase.New("credentials-undecided",
			"nothing was changed, because %{user}s may know the secrets of these tokens and access keys: %{names}s. "+
				"Run `rollcall users delete` or `rollcall roles delete` with --credentials=delete or --credentials=keep",
			"没有做任何修改，因为 {user} 可能知道以下令牌和访问密钥的内容：{names}。请选择删除还是保留它们。", name, listIssued(slices.Concat(known, unknown))))
	}
	// The credentials go first, so that the order can be repeated after an interruption.
	if order.Credentials == FateDelete {
		if err := a.dropIssued(ctx, cause, known); err != nil {
			return outcome, err
		}
	}
	if err := leave(); err != nil {
		return outcome, err
	}
	return describeFate(name, order.Credentials, known, unknown), a.settleIssued(ctx, cause, name, known)
}

// wouldRefuse reports whether a command that removes a user or its role is bound to fail.
func (a *Accounts) wouldRefuse(c Command) bool {
	trial := NewDirectory()
	trial.replace(*a.document(), nil)
	return trial.Apply(c) != nil || a.onlyHere(c) == nil && a.isReadOnly(c) || a.checkExpected(c) != nil
}

func (a *Accounts) dropIssued(ctx context.Context, cause command.Cause, list []issued) error {
	for _, c := range list {
		if err := a.revoking(ctx, cause, c.drop); err != nil && !errors.Is(err, &Error{Reason: NotFound}) {
			return err
		}
	}
	return nil
}

// settleIssued passes the kept credentials of a user who has left to the administrator who has kept them. It revokes those
// that the user has created after the decision.
func (a *Accounts) settleIssued(ctx context.Context, cause command.Cause, name string, decided []issued) error {
	kept := &Record{Creators: map[string]string{}}
	var late []issued
	for _, c := range a.document().validIssued(a.now()) {
		switch {
		case c.creator != name, c.user == name:
		case !slices.ContainsFunc(decided, func(d issued) bool { return d.fingerprint == c.fingerprint }):
			late = append(late, c)
		case cause.Actor != "":
			kept.Creators[c.fingerprint] = cause.Actor
		}
	}
	if len(kept.Creators) > 0 {
		_ = a.commit(ctx, cause, a.recording(kept)) // otherwise the creator is unknown, which is safe
	}
	return a.dropIssued(ctx, cause, late)
}

func describeFate(user string, fate Fate, known, unknown []issued) (r Remaining) {
	switch {
	case len(known) == 0:
	case fate == FateDelete:
		r.Notes = append(r.Notes, phrase.New("created-deleted", "deleted the tokens and access keys that %{user}s has created: %{names}s",
			"已删除 {user} 创建的令牌和访问密钥：{names}", user, listIssued(known)))
	default:
		r.Warnings = append(r.Warnings, createdStay(user, known))
	}
	if len(unknown) > 0 {
		r.Warnings = append(r.Warnings, unknownStay(user, unknown))
	}
	return r
}

func createdStay(user string, list []issued) phrase.Phrase {
	return phrase.New("created-stay", "%{user}s has created these tokens and access keys, which stay valid: %{names}s",
		"{user} 创建的以下令牌和访问密钥仍然有效：{names}", user, listIssued(list))
}

func unknownStay(user string, list []issued) phrase.Phrase {
	return phrase.New("creator-unknown",
		"these tokens and access keys stay valid, because their creator is unknown: %{names}s. Replace those that %{user}s may know",
		"以下令牌和访问密钥的创建者未知，因此仍然有效：{names}。请更换 {user} 可能知道的那些。", listIssued(list), user)
}
