package auth

import (
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Describe returns the text for a command in the history, which is empty if it has no entry there. The text
// contains no secrets.
func Describe(c Command) phrase.Phrase {
	switch c := c.(type) {
	case *CreateUser:
		if c.Admin {
			return phrase.New("administrator-created", "administrator %{user}q created", "创建管理员 {user}", c.Name)
		}
		return phrase.New("user-created", "user %{user}q created", "创建用户 {user}", c.Name)
	case *SetPassword:
		return phrase.New("password-changed", "password of user %{user}q changed", "修改 {user} 的密码", c.Name)
	case *RevokeTokens:
		return phrase.New("sessions-ended", "sessions of user %{user}q ended", "结束 {user} 的会话", c.Name)
	case *AddLogout:
		return phrase.New("logged-out", "user %{user}q logged out", "{user} 退出登录", c.User)
	case *DeleteUser:
		return phrase.New("user-deleted", "user %{user}q deleted", "删除用户 {user}", c.Name)
	case *RemoveUser:
		return Describe((*DeleteUser)(c))
	case *LeaveRole:
		return Describe(&DropRole{c.Role, c.User})
	case *SyncUser:
		if len(c.Roles) == 0 {
			return phrase.New("user-roles-lost", "user %{user}q of %{source}s lost all roles and sessions",
				"{user}（{source}）失去全部角色和会话", c.Name, c.Source)
		}
		return phrase.New("user-roles-set", "user %{user}q of %{source}s has the roles %{roles}q",
			"{user}（{source}）的角色：{roles}", c.Name, c.Source, c.Roles)
	case *DefineRole:
		return Describe((*AddPermission)(c))
	case *RevokeHere:
		return phrase.New("only-at-this-site", "%{cause}v, only at this site", "{cause}（仅限本站点）", Describe(c.plain()))
	case *Revoke, *Record, *Convert, *GrantAccess, *ExtendSessions, *DropExpiredLogouts, *KeepLogouts:
		return phrase.Phrase{}
	case *AddRole:
		return phrase.New("role-given", "role %{role}q given to user %{user}q", "授予 {user} 角色 {role}", c.Role, c.User)
	case *DropRole:
		if c.User == "" {
			return phrase.New("role-deleted", "role %{role}q deleted", "删除角色 {role}", c.Role)
		}
		return phrase.New("role-taken", "role %{role}q taken from user %{user}q", "收回 {user} 的角色 {role}", c.Role, c.User)
	case *AddPermission:
		return phrase.New("permission-given", "permission %{action}s on %{resource}q given to role %{role}q",
			"授予角色 {role} 权限 {action} {resource}", c.Action, c.Resource, c.Role)
	case *DropPermission:
		return phrase.New("permission-taken", "permission %{action}s on %{resource}q taken from role %{role}q",
			"收回角色 {role} 的权限 {action} {resource}", c.Action, c.Resource, c.Role)
	case *AddAccessKey:
		return phrase.New("access-key-created", "access key %{key}q created for user %{user}q", "为 {user} 创建访问密钥 {key}", c.ID, c.User)
	case *DropAccessKey:
		return phrase.New("access-key-deleted", "access key %{key}q deleted", "删除访问密钥 {key}", c.ID)
	case *AddToken:
		return phrase.New("token-created", "token %{name}q created", "创建令牌 {name}", c.Name)
	case *DropToken:
		return phrase.New("token-deleted", "token %{name}q deleted", "删除令牌 {name}", c.Name)
	case *NarrowToken:
		return phrase.New("token-narrowed", "permissions in namespace %{namespace}q taken from token %{name}q",
			"收回令牌 {name} 在命名空间 {namespace} 的权限", c.Namespace, c.Name)
	case *DropExpiredTokens:
		return phrase.New("expired-tokens-deleted", "tokens that expired before %{date}s deleted",
			"删除 {date} 之前过期的令牌", time.UnixMilli(c.Before).UTC().Format(time.DateOnly))
	case *MapCertificate:
		if c.User == "" {
			return phrase.New("certificate-unmapped", "certificate %{subject}q is no longer assigned to a user",
				"证书 {subject} 不再对应用户", c.Subject)
		}
		return phrase.New("certificate-mapped", "certificate %{subject}q is assigned to user %{user}q",
			"证书 {subject} 对应用户 {user}", c.Subject, c.User)
	case *AddSigningKey:
		return phrase.New("signing-key-created", "signing key %{key}q created", "创建签名密钥 {key}", c.ID)
	}
	return phrase.Plain(fmt.Sprintf("%T", c))
}
