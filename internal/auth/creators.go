package auth

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Administrators have seen the secrets of the tokens and access keys that they have created. So a user does not leave
// before somebody has decided what becomes of these. An unknown creator may be any administrator.

// Fate says what becomes of the tokens and access keys that a leaving user has created.
type Fate string

// The fates. Without one, each of these credentials is an objection, and accepting it keeps the credential.
const (
	// FateKeep leaves them valid. The administrator who decides so counts as their creator from then on.
	FateKeep Fate = "keep"
	// FateDelete revokes them. Those with an unknown creator stay, because another site may depend on them.
	FateDelete Fate = "delete"
)

func (f Fate) check() error {
	if f != "" && f != FateKeep && f != FateDelete {
		return invalid("credentials", string(f), phrase.New("fate-invalid", `it must be "keep" or "delete"`, "应为 keep 或 delete。"))
	}
	return nil
}

// issued is a valid machine token or access key.
type issued struct {
	Name        string // for people
	id          string // token:NAME, or the ID of a key
	useKey      string // see [MachineToken.UseKey]
	created     int64  // in milliseconds, or 0 if it is unknown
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
			id := machineIdentity + t.Name
			all = append(all, issued{
				Name: id, id: id, useKey: t.UseKey(), created: t.Created, creator: t.Creator, fingerprint: t.fingerprint(), drop: &DropToken{Name: t.Name},
			})
		}
	}
	for _, k := range doc.AccessKeys {
		all = append(all, issued{
			Name: k.ID + " (" + k.User + ")", id: k.ID, useKey: k.ID, created: k.created, creator: k.Creator, user: k.User,
			fingerprint: k.fingerprint(), drop: &DropAccessKey{ID: k.ID},
		})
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
	Accepted     confirm.Accepted
	// IsUnasked is true if the caller cannot decide, as on Nacos's routes. A refusal would leave more access than either
	// decision, so the user leaves. The credentials stay, and still name that user as their creator.
	IsUnasked bool
}

func (order Dismissal) command(name string) Command {
	if order.KeepsAccount {
		return &LeaveRole{Role: AdminRole, User: name}
	}
	return &RemoveUser{Name: name}
}

// dismissible returns the stored name of the user, or the reason for which the order fails whatever is accepted.
func (a *Accounts) dismissible(order Dismissal) (string, error) {
	name, err := a.known(order.User)
	if err != nil {
		return "", err
	}
	return name, a.Try(order.command(name))
}

// Try returns the error with which a change would fail now, and changes nothing.
func (a *Accounts) Try(c Command) error {
	if err := a.checkExpected(c); err != nil {
		return err
	}
	trial := NewDirectory()
	trial.replace(*a.document(), nil)
	if a.onlyHere(c) == nil {
		a.mu.RLock()
		trial.following = a.following
		a.mu.RUnlock()
	}
	return trial.Apply(c)
}

func objectToIssued(user string, known []issued) (found []confirm.Objection) {
	for _, c := range known {
		found = append(found, confirm.Objection{Kind: confirm.CreatedCredential, Subject: c.id, Why: phrase.New("created-by",
			"%{name}s stays valid, although %{user}s has created it and may still know its secret", "{name} 仍然有效，而它由 {user} 创建，该用户可能仍知道其内容。", c.Name, user)})
	}
	return found
}

// Dismiss carries out a [Dismissal], and says what has become of the credentials that the user has created.
func (a *Accounts) Dismiss(ctx context.Context, cause command.Cause, order Dismissal) (outcome Remaining, err error) {
	if err := order.Credentials.check(); err != nil {
		return outcome, err
	}
	if err := a.CatchUp(ctx); err != nil {
		return outcome, err
	}
	name, err := a.dismissible(order) // before any credential is touched
	if err != nil {
		return outcome, err
	}
	known, unknown := a.issuedBy(a.document(), name, a.now())
	heir := cause.Actor
	switch {
	case order.IsUnasked:
		heir = ""
		cause = Despite(cause, objectToIssued(name, known))
	case order.Credentials == "":
		err = confirm.Check(objectToIssued(name, known), order.Accepted)
	case order.Credentials == FateDelete: // they go first, so that the order can be repeated after an interruption
		err = a.dropIssued(ctx, cause, known)
	}
	if err != nil {
		return outcome, err
	}
	leave := func(name string) error { return a.revoking(ctx, cause, order.command(name)) }
	if order.KeepsAccount {
		err = leave(name)
	} else {
		err = a.forEachName(name, leave)
	}
	if err != nil {
		return outcome, err
	}
	return describeFate(name, order.Credentials, known, unknown), a.settleIssued(ctx, cause, name, heir, known)
}

func (a *Accounts) dropIssued(ctx context.Context, cause command.Cause, list []issued) error {
	for _, c := range list {
		if err := a.revoking(ctx, cause, c.drop); err != nil && !errors.Is(err, &Error{Reason: NotFound}) {
			return err
		}
	}
	return nil
}

// settleIssued passes the kept credentials of a user who has left to heir, unless that is empty. It revokes those
// that the user has created after the decision.
func (a *Accounts) settleIssued(ctx context.Context, cause command.Cause, name, heir string, decided []issued) error {
	kept := &Record{Creators: map[string]string{}}
	var late []issued
	for _, c := range a.document().validIssued(a.now()) {
		switch {
		case c.creator != name, c.user == name:
		case !slices.ContainsFunc(decided, func(d issued) bool { return d.fingerprint == c.fingerprint }):
			late = append(late, c)
		case heir != "":
			kept.Creators[c.fingerprint] = heir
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
