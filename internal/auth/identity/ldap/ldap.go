// Package ldap verifies passwords and finds groups in an LDAP directory, such as OpenLDAP or Active
// Directory. Each login has a connection of its own, always with TLS; package auth caches the
// results. The package is safe for concurrent use.
package ldap

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	goldap "github.com/go-ldap/ldap/v3"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/textfile"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

const (
	maxConnections = 8
	// maxLogins limits the logins, including the ones that wait for a connection. Further logins are
	// refused.
	maxLogins = 256
	// retryPause is how long logins are refused at once after no server could be reached.
	retryPause = 3 * time.Second
)

// Directory is the client of a directory. It implements [auth.PasswordVerifier].
type Directory struct {
	cfg     Config
	servers []*url.URL
	trust   *certs.Files
	log     *slog.Logger

	logins      atomic.Int32
	connections chan struct{} // holds a token for each connection
	preferred   atomic.Int32  // the index of the server that answered last
	failedAt    atomic.Pointer[time.Time]
}

// New returns a client for valid settings. It does not connect.
func New(cfg Config, certificates *certs.Set, logger *slog.Logger) (d *Directory, err error) {
	d = &Directory{cfg: cfg, log: logger.With("component", "auth"), connections: make(chan struct{}, maxConnections)}
	for _, text := range cfg.URLs {
		server, err := parseURL(text)
		if err != nil {
			return nil, fmt.Errorf("ldap.url: %w", err)
		}
		d.servers = append(d.servers, server)
	}
	if d.trust, err = certificates.Load(certs.Source{CA: certs.File{Setting: "ldap.ca", Path: cfg.CA}}); err != nil {
		return nil, err
	}
	return d, nil
}

// Verify implements [auth.PasswordVerifier]. Its errors are for anonymous callers, so they tell
// nothing about the directory and its users.
func (d *Directory) Verify(ctx context.Context, name, password string) (person auth.Person, err error) {
	wrong := auth.Refusal(auth.BadCredentials, phrase.New("bad-credentials", "unknown user or wrong password", "用户不存在或密码错误"))
	if password == "" {
		return person, wrong // many directories accept it as an anonymous bind
	}
	defer d.logins.Add(-1)
	if d.logins.Add(1) > maxLogins {
		return person, errBusy()
	}
	select {
	case d.connections <- struct{}{}:
		defer func() { <-d.connections }()
	case <-time.After(d.cfg.Timeout):
		return person, errBusy()
	}
	unavailable := auth.Refusal(auth.Unavailable, phrase.New("ldap-unavailable",
		"the LDAP directory cannot be used now: try again. Administrators can see the cause with `rollcall doctor`", "LDAP 暂时不可用，请稍后重试。"))
	if at := d.failedAt.Load(); at != nil && time.Since(*at) < retryPause {
		return person, unavailable
	}
	err = d.useAny(ctx, func(conn *goldap.Conn) error {
		entry, err := d.findUser(conn, name)
		if err != nil {
			return err
		}
		if err := conn.Bind(entry.DN, password); err != nil {
			// Besides the first, directories use these for locked and disabled accounts.
			if goldap.IsErrorAnyOf(err, goldap.LDAPResultInvalidCredentials, goldap.LDAPResultInappropriateAuthentication,
				goldap.LDAPResultConstraintViolation, goldap.LDAPResultUnwillingToPerform) {
				return wrong
			}
			return fmt.Errorf("check the password of %q: %w", entry.DN, err)
		}
		if err := d.bind(conn); err != nil {
			return err
		}
		person, err = d.describe(conn, entry, name)
		return err
	})
	if _, refused := errors.AsType[*auth.Error](err); refused {
		return auth.Person{}, wrong
	}
	if err != nil {
		d.log.Warn("the LDAP directory cannot be used", "err", err)
		return auth.Person{}, unavailable
	}
	return person, nil
}

func errBusy() error {
	return auth.Refusal(auth.Unavailable, phrase.New("ldap-unavailable", "too many logins are waiting for the LDAP directory: try again",
		"LDAP 暂时不可用，请稍后重试。"))
}

// Lookup returns a person without checking a password. Its errors are for administrators.
func (d *Directory) Lookup(ctx context.Context, name string) (person auth.Person, err error) {
	err = d.useAny(ctx, func(conn *goldap.Conn) error {
		entry, err := d.findUser(conn, name)
		if err == nil {
			person, err = d.describe(conn, entry, name)
		}
		return err
	})
	return person, err
}

// URLs returns the servers of the directory.
func (d *Directory) URLs() []string { return d.cfg.URLs }

// Check connects to the server with an index in [Directory.URLs], and reads the bases of the searches.
func (d *Directory) Check(ctx context.Context, server int) error {
	_, err := d.use(ctx, d.servers[server], func(conn *goldap.Conn) error {
		for _, base := range []string{d.cfg.Base, cmp.Or(d.cfg.GroupBase, d.cfg.Base)} {
			request := &goldap.SearchRequest{BaseDN: base, Scope: goldap.ScopeBaseObject, Filter: "(objectClass=*)", Attributes: []string{noAttributes}}
			if _, err := conn.Search(request); err != nil {
				return fmt.Errorf("read %q (check ldap.base, ldap.group-base and the rights of ldap.bind-dn): %w", base, err)
			}
		}
		return nil
	})
	return err
}

// useAny calls f with one server after another, until it returns nil or an [auth.Error].
func (d *Directory) useAny(ctx context.Context, f func(*goldap.Conn) error) error {
	var errs []error
	var reachedAny bool
	first := int(d.preferred.Load())
	for i := range d.servers {
		at := (first + i) % len(d.servers)
		reached, err := d.use(ctx, d.servers[at], f)
		if _, refused := errors.AsType[*auth.Error](err); err == nil || refused {
			d.preferred.Store(int32(at))
			return err
		}
		reachedAny = reachedAny || reached
		errs = append(errs, fmt.Errorf("%s: %w", d.servers[at], err))
	}
	if !reachedAny { // other failures may be particular to one user
		d.failedAt.Store(new(time.Now()))
	}
	return errors.Join(errs...)
}

// use calls f with an encrypted connection that is bound to the account of the server. reached
// reports whether it came that far.
func (d *Directory) use(ctx context.Context, server *url.URL, f func(*goldap.Conn) error) (reached bool, err error) {
	deadline := time.Now().Add(d.cfg.Timeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	defer func() {
		if _, refused := errors.AsType[*auth.Error](err); err != nil && !refused && !time.Now().Before(deadline) {
			err = fmt.Errorf("no answer within %s (ldap.timeout)", d.cfg.Timeout)
		}
	}()
	secure := server.Scheme == "ldaps"
	port := goldap.DefaultLdapPort
	if secure {
		port = goldap.DefaultLdapsPort
	}
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(server.Hostname(), cmp.Or(server.Port(), port)))
	if err != nil {
		return false, err
	}
	context.AfterFunc(ctx, func() { _ = raw.Close() }) // the library takes no context
	settings := d.trust.ClientTLS(server.Hostname())
	const tlsFailed = "start TLS (check the scheme and port of ldap.url, and ldap.ca): %w"
	stream := raw
	if secure {
		encrypted := tls.Client(raw, settings)
		if err := encrypted.HandshakeContext(ctx); err != nil {
			return false, fmt.Errorf(tlsFailed, err)
		}
		stream = encrypted
	}
	conn := goldap.NewConn(stream, secure)
	conn.SetTimeout(d.cfg.Timeout)
	conn.Start()
	defer conn.Close()
	if !secure {
		if err := conn.StartTLS(settings); err != nil {
			return false, fmt.Errorf(tlsFailed, err)
		}
	}
	if err := d.bind(conn); err != nil {
		return false, err
	}
	return true, f(conn)
}

// bind logs in with the account of the server, if there is one.
func (d *Directory) bind(conn *goldap.Conn) error {
	if d.cfg.BindDN == "" {
		return nil
	}
	password, err := textfile.ReadSecret(d.cfg.BindPasswordFile)
	if err == nil {
		err = conn.Bind(d.cfg.BindDN, password)
	}
	if err != nil {
		return fmt.Errorf("log in as %q (check ldap.bind-dn and ldap.bind-password-file): %w", d.cfg.BindDN, err)
	}
	return nil
}

// noAttributes requests entries without attributes (RFC 4511).
const noAttributes = "1.1"

// findUser returns the only entry for a name.
func (d *Directory) findUser(conn *goldap.Conn, name string) (*goldap.Entry, error) {
	filter := fill(d.cfg.userFilter(), name, "")
	found, err := conn.Search(&goldap.SearchRequest{
		BaseDN: d.cfg.Base, Scope: goldap.ScopeWholeSubtree, Filter: filter, SizeLimit: 2,
		Attributes: []string{d.cfg.UserAttribute, standardID, activeDirectoryID},
	})
	switch {
	case goldap.IsErrorWithCode(err, goldap.LDAPResultSizeLimitExceeded), err == nil && len(found.Entries) > 1:
		return nil, auth.Refuse(auth.BadCredentials, "several entries below %q match %s; narrow ldap.base or ldap.user-filter", d.cfg.Base, filter)
	case err != nil:
		return nil, fmt.Errorf("search for users below %q: %w", d.cfg.Base, err)
	case len(found.Entries) == 0:
		return nil, auth.Refuse(auth.BadCredentials, "no entry below %q matches %s", d.cfg.Base, filter)
	}
	return found.Entries[0], nil
}

// The attributes that identify an entry, also after it was moved or renamed.
const (
	standardID        = "entryUUID" // RFC 4530
	activeDirectoryID = "objectGUID"
)

// subject returns the ID of an entry, or its DN if the directory shows no ID.
func subject(entry *goldap.Entry) string {
	return strings.ToLower(cmp.Or(
		entry.GetEqualFoldAttributeValue(standardID), hex.EncodeToString(entry.GetEqualFoldRawAttributeValue(activeDirectoryID)), entry.DN))
}

// describe returns the person of an entry, with its groups. The name is spelled as in the
// directory, not as in the login.
func (d *Directory) describe(conn *goldap.Conn, entry *goldap.Entry, login string) (auth.Person, error) {
	names := entry.GetEqualFoldAttributeValues(d.cfg.UserAttribute)
	if len(names) == 0 {
		return auth.Person{}, fmt.Errorf("%q has no readable attribute %s (ldap.user-attribute)", entry.DN, d.cfg.UserAttribute)
	}
	name := names[max(0, slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, login) }))]
	base := cmp.Or(d.cfg.GroupBase, d.cfg.Base)
	found, err := conn.Search(&goldap.SearchRequest{
		BaseDN: base, Scope: goldap.ScopeWholeSubtree, Filter: fill(d.cfg.GroupFilter, name, entry.DN), Attributes: []string{"objectClass"},
	})
	if err != nil {
		return auth.Person{}, fmt.Errorf("search for groups below %q: %w", base, err)
	}
	person := auth.Person{Source: auth.SourceLDAP, Subject: subject(entry), Name: name}
	for _, alias := range names {
		if alias != name {
			person.Aliases = append(person.Aliases, alias)
		}
	}
	groups, err := groupDNs(found)
	if err != nil {
		return auth.Person{}, err
	}
	var usable []string // the names that may grant roles
	for i, group := range groups {
		shown := nameOf(group)
		other, err := d.namesake(conn, group, found.Entries[i].GetEqualFoldAttributeValues("objectClass"), groups)
		switch {
		case err != nil:
			return auth.Person{}, err
		case other == "":
			usable = append(usable, shown)
		default:
			shown = found.Entries[i].DN
			d.log.Warn("a name in ldap.roles belongs to several groups, so it grants no role; replace it with the DN", "user", name, "group", shown, "other", other)
		}
		person.Groups = append(person.Groups, shown)
	}
	person.Roles = auth.RoleMap(d.cfg.Roles).Roles(func(group string) bool {
		if dn, err := goldap.ParseDN(group); err == nil { // never by name: anybody may name a group like this DN
			return slices.ContainsFunc(groups, dn.EqualFold)
		}
		return slices.ContainsFunc(usable, func(name string) bool { return strings.EqualFold(name, group) })
	})
	return person, nil
}
