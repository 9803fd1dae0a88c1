package auth

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Remaining names the ways in that a revocation leaves open.
type Remaining struct {
	// Warnings are ways that people expect to be closed. Notes are the others.
	Warnings, Notes []phrase.Phrase
	// LoggedOut is the user whose sessions end, if any.
	LoggedOut string
	// IsPerSite is true if follower sites may have credentials of their own in place of the revoked ones.
	IsPerSite bool
	// EndsOwnSession is true if the user who has made the change is logged out by it.
	EndsOwnSession bool
}

// maxListed limits the names in one sentence.
const maxListed = 10

// ListNames joins the first of some names, sorted and without repeats.
func ListNames(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > maxListed {
		names = append(names[:maxListed], "…")
	}
	return strings.Join(names, ", ")
}

// Remaining returns what a revocation will leave valid. Call it before the change, which forgets whose credential it was.
// The command needs only its names.
func (g *Guard) Remaining(c Command) (r Remaining) {
	doc := g.dir.document()
	switch c := c.(type) {
	case *SetPassword:
		return g.afterLogout(doc, c.Name, c)
	case *RevokeTokens:
		return g.afterLogout(doc, c.Name, c)
	case *RemoveUser:
		return g.afterLogout(doc, c.Name, c)
	case *DropAccessKey:
		key, _ := g.dir.accessKey(c.ID)
		doc.AccessKeys = slices.DeleteFunc(doc.AccessKeys, func(k AccessKey) bool { return k.ID == c.ID })
		r.Notes = append(doc.allWaysOf(key.User), instancesRemain())
	case *MapCertificate:
		user := doc.Certificates[c.Subject]
		delete(doc.Certificates, c.Subject)
		r.Notes = append(doc.allWaysOf(user), instancesRemain())
	case *DropToken:
		doc.Tokens = slices.DeleteFunc(doc.Tokens, func(t MachineToken) bool { return t.Name == c.Name })
		r.Notes = append(g.validTokens(doc), phrase.New("users-remain", "the passwords, access keys and certificates of all users stay valid",
			"所有用户的密码、访问密钥和证书仍然有效。"), instancesRemain())
	case *DropRole:
		r.Notes = doc.afterRole(c)
	case *DropPermission:
		r.Notes = doc.afterPermission(c.Permission)
	case *AddSigningKey:
		r.IsPerSite = true
		r.Notes = append(r.Notes, phrase.New("sessions-remain",
			"sessions that the previous key signed stay valid until the next rotation. Passwords, access keys, tokens and certificates stay valid too",
			"上一个密钥签发的会话在下次轮换前仍然有效。密码、访问密钥、令牌和证书也仍然有效。"))
	}
	return r
}

// afterLogout is [Guard.Remaining] for the commands that end the sessions of a user.
func (g *Guard) afterLogout(doc *document, name string, c Command) Remaining {
	name, _ = UserName(name)
	user, _ := g.dir.namesake(name)
	r := Remaining{LoggedOut: user.Name, IsPerSite: user.Source != "" || g.dir.IsAdmin(user.Name)}
	_, keepsPassword := c.(*RevokeTokens)
	_, isDeleted := c.(*RemoveUser)
	switch {
	case user.Source != "":
		r.Warnings = append(r.Warnings, phrase.New("provider-remains", "user %{user}s can log in again through %{source}s; block the account there",
			"{user} 仍可通过 {source} 重新登录，请在那里停用该账号。", user.Name, user.Source))
	case keepsPassword:
		r.Warnings = append(r.Warnings, phrase.New("password-remains", "the password of %{user}s stays valid; after a leak, change it with `rollcall users password`",
			"{user} 的密码仍然有效。如已泄露，请用 `rollcall users password` 修改。", user.Name))
	}
	if isDeleted {
		r.Notes = append(r.Notes, phrase.New("user-locked-out", "the sessions, access keys and certificates of %{user}s are revoked too",
			"{user} 的会话、访问密钥和证书也已一并吊销。", user.Name))
		r.Notes = append(r.Notes, instancesRemain())
	} else {
		r.Warnings = slices.Concat(r.Warnings, doc.keysAndCertificatesOf(user.Name), g.nacosTokensOf(user))
		created, _ := g.dir.issuedBy(doc, user.Name, g.now())
		if len(created) > 0 {
			r.Warnings = append(r.Warnings, createdStay(user.Name, created))
		}
	}
	if len(r.Warnings)+len(r.Notes) == 0 {
		r.Notes = append(r.Notes, phrase.New("nothing-remains", "the sessions of %{user}s have ended, and the user has no access key or certificate",
			"{user} 的会话已结束，该用户没有访问密钥或证书。", user.Name))
	}
	r.Notes = append(r.Notes, doc.createdBy(user.Name)...)
	return r
}

// instancesRemain is the note for every deleted credential. Persistent instances and those of an open gRPC connection
// need no further request, so they outlive the credential that registered them.
func instancesRemain() phrase.Phrase {
	return phrase.New("instances-remain",
		"instances that are already registered can still get calls. After a leak, run `rollcall drain --keep IP` "+
			"for each address that is not yours, before you restart your applications",
		"已注册的实例仍可能收到调用。如已泄露，请在重启应用之前，对每个不属于你的地址运行 `rollcall drain --keep IP`。")
}

func (g *Guard) nacosTokensOf(user User) []phrase.Phrase {
	if user.Source != "" || !g.nacos.accepted(g.now()) {
		return nil
	}
	return []phrase.Phrase{phrase.New("nacos-tokens-remain",
		"tokens that Nacos has signed for %{user}s may still be accepted; restart without --login-nacos-key-file",
		"Nacos 为 {user} 签发的令牌可能仍被接受，请去掉 --login-nacos-key-file 后重启。", user.Name)}
}

func (g *Guard) validTokens(doc *document) []phrase.Phrase {
	var names []string
	for _, t := range doc.Tokens {
		if !t.expired(g.now()) {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []phrase.Phrase{phrase.New("tokens-remain", "these tokens belong to no user, and stay valid: %{names}s", "以下令牌不属于任何用户，仍然有效：{names}", ListNames(names))}
}

// allWaysOf returns the ways in of a local user whose sessions go on.
func (doc *document) allWaysOf(user string) []phrase.Phrase {
	login := phrase.New("login-remains", "the current password and sessions of %{user}s stay valid; if they have leaked, run `rollcall users password`",
		"{user} 当前的密码和会话仍然有效。如已泄露，请运行 `rollcall users password`。", user)
	return slices.Concat([]phrase.Phrase{login}, doc.keysAndCertificatesOf(user), doc.createdBy(user))
}

func (doc *document) keysAndSubjectsOf(user string) (keys, subjects []string) {
	for _, k := range doc.AccessKeys {
		if k.User == user {
			keys = append(keys, k.ID)
		}
	}
	for subject, owner := range doc.Certificates {
		if owner == user {
			subjects = append(subjects, subject)
		}
	}
	slices.Sort(subjects)
	return keys, subjects
}

func (doc *document) keysAndCertificatesOf(user string) (ways []phrase.Phrase) {
	keys, subjects := doc.keysAndSubjectsOf(user)
	if len(keys) > 0 {
		ways = append(ways, phrase.New("keys-remain", "these access keys of %{user}s stay valid: %{names}s. After a leak, remove them with `rollcall keys delete`",
			"{user} 的以下访问密钥仍然有效：{names}。如已泄露，请用 `rollcall keys delete` 删除。", user, ListNames(keys)))
	}
	if len(subjects) > 0 {
		ways = append(ways, phrase.New("certificates-remain",
			"these client certificates of %{user}s stay valid: %{names}s. After a leak, remove them with `rollcall certificates delete`",
			"{user} 的以下客户端证书仍然有效：{names}。如已泄露，请用 `rollcall certificates delete` 删除。", user, ListNames(subjects)))
	}
	return ways
}

// createdBy reminds of the credentials that an administrator may have made.
func (doc *document) createdBy(user string) []phrase.Phrase {
	if !slices.Contains(doc.Roles, RoleMember{Role: AdminRole, User: user}) {
		return nil
	}
	return []phrase.Phrase{phrase.New("created-remain",
		"other users and certificates that %{user}s has added as an administrator stay valid; see `rollcall history --kind account-changed`",
		"{user} 以管理员身份添加的其他用户和证书仍然有效，参见 `rollcall history --kind account-changed`。", user)}
}

func (doc *document) afterRole(c *DropRole) []phrase.Phrase {
	if c.User == "" {
		return append(doc.otherRolesOfUsers(c.Role), phrase.New("role-users-remain", "the users of the role can still log in", "该角色的用户仍可登录。"))
	}
	user, _ := UserName(c.User)
	var roles []string
	for _, m := range doc.Roles {
		if m.User == user && m.Role != c.Role {
			roles = append(roles, m.Role)
		}
	}
	kept := phrase.New("no-role-remains", "user %{user}s can still log in, but has no role and no permission", "{user} 仍可登录，但已没有任何角色和权限。", user)
	if len(roles) > 0 {
		kept = phrase.New("roles-remain", "user %{user}s keeps all credentials, and the permissions of these roles: %{names}s",
			"{user} 的凭据仍然有效，并保留以下角色的权限：{names}", user, ListNames(roles))
	}
	return append([]phrase.Phrase{kept}, doc.createdBy(user)...)
}

func (doc *document) afterPermission(taken Permission) []phrase.Phrase {
	var others []string
	for _, p := range doc.Permissions {
		if p.Role == taken.Role && p != taken {
			others = append(others, p.Action+" "+p.Resource)
		}
	}
	if taken.Role == AdminRole {
		others = []string{"rw *"}
	}
	kept := phrase.New("no-permission-remains", "the role %{role}s has no permission left", "角色 {role} 已没有任何权限。", taken.Role)
	if len(others) > 0 {
		kept = phrase.New("permissions-remain", "the role %{role}s keeps these permissions: %{names}s", "角色 {role} 保留以下权限：{names}", taken.Role, ListNames(others))
	}
	return append([]phrase.Phrase{kept}, doc.otherRolesOfUsers(taken.Role)...)
}

func (doc *document) otherRolesOfUsers(role string) []phrase.Phrase {
	hasRole := map[string]bool{}
	for _, m := range doc.Roles {
		hasRole[m.User] = hasRole[m.User] || m.Role == role
	}
	var others []string
	for _, m := range doc.Roles {
		if hasRole[m.User] && m.Role != role {
			others = append(others, m.User+" ("+m.Role+")")
		}
	}
	if len(others) == 0 {
		return nil
	}
	return []phrase.Phrase{phrase.New("other-roles-remain", "these users of the role keep the permissions of other roles: %{names}s",
		"该角色的以下用户保留其他角色的权限：{names}", ListNames(others))}
}
