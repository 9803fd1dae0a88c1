package auth

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// Equal refusals are recorded once in refusalWindow, and at most maxRefusals in all.
	refusalWindow = time.Minute
	maxRefusals   = 1000
	// noticeTime is how long a refusal that its client does not report causes a warning.
	noticeTime = 5 * time.Minute
)

// Record writes a refusal to the history. Equal ones, with the same address, operation, user and
// reason, are recorded once a minute.
func (a *Authorizer) Record(cause command.Cause, refusal *Error) {
	now := a.guard.now()
	if refusal.Reason == Unavailable || !a.recorded.first(cause, refusal.Text, now) {
		return
	}
	a.audit(cause, refusal.namespace, refusal.Phrase())
	if refusal.unknownKey && a.unknownKeys.note(cause.From, "", now) {
		a.log.Warn(unknownKeyProblem+"; "+unknownKeyAdvice, "client", cause.From.String())
	}
}

const (
	unknownKeyProblem = "clients are refused because another server, such as Nacos, has signed their tokens"
	unknownKeyAdvice  = "restart them, or set login.nacos-key-file and login.nacos-key-until; otherwise they cannot connect until their tokens expire"
)

// Problems returns the problems with logins. It is a [problem.Source].
func (a *Authorizer) Problems() (list []problem.Problem) {
	if a == nil {
		return nil
	}
	now := a.guard.now()
	if from, _ := a.unknownKeys.recent(now); from.EN != "" {
		summary := problem.Textf("Clients (%s) are refused because their tokens are from another server.", "有客户端（%s）因令牌由其他服务端签发而被拒绝。", from)
		list = append(list, loginProblem("clients-are-refused", summary, problem.Textf(unknownKeyProblem+" (%s); "+unknownKeyAdvice,
			"有客户端（%s）被拒绝，因为它们的令牌由 Nacos 等其他服务端签发。请重启这些客户端，或设置 login.nacos-key-file 和 login.nacos-key-until；"+
				"否则它们要等到令牌过期才能连上。", from)))
	}
	if from, example := a.unreported.recent(now); from.EN != "" {
		summary := problem.Textf("Clients (%s) may not read what they subscribe to.", "有客户端（%s）无权读取所订阅的内容。", from)
		list = append(list, loginProblem("clients-get-no", summary, problem.Textf(
			"clients lack a read permission, so they silently miss updates (%s): %s; add the permission, or restart clients whose sessions were ended",
			"有客户端（%s）无权读取所订阅的内容，因此收不到变更，也不会报错。请添加权限，或重启会话已被终止的客户端。原始信息：%s", from, example)))
	}
	if from, example := a.refusedDrains.recent(now); from.EN != "" {
		summary := problem.Textf("Drain requests (%s) are refused.", "有摘流请求（%s）被拒绝。", from)
		list = append(list, loginProblem("drains-are-refused", summary, problem.Textf(
			"drains are refused (%s), so processes may stop while they get calls: %s; give the hook a valid token with the permission, and check its namespace",
			"有摘流请求（%s）被拒绝，进程可能在仍有调用时停止。请为钩子配置有权限的有效令牌，并检查其命名空间。原始信息：%s", from, example)))
	}
	if clients := a.refusedClients.persistent(now); len(clients) > 0 {
		summary := problem.Textf("Clients keep being refused, such as the one at %s.", "有客户端持续被拒绝，例如位于 %s 的客户端。", clients[0].from)
		list = append(list, loginProblem("clients-keep-being-refused", summary, describeRefused(clients)))
	}
	if a.guard.nacos.accepted(now) {
		summary := problem.Textf("Tokens that are signed with the key of Nacos are still accepted.", "仍在接受用 Nacos 密钥签名的令牌。")
		list = append(list, loginProblem("whoever-knows-the", summary, problem.Textf(
			"whoever knows the signing key of Nacos can use the permissions of any user until %s; remove login.nacos-key-file when all clients have logged in here",
			"在 %s 之前，知道 Nacos 签名密钥的人可以使用任何用户的权限。所有客户端都在此登录后，请删除 login.nacos-key-file。",
			a.guard.nacos.until.UTC().Format(time.RFC3339))))
		list[len(list)-1].Local = true // the key is a setting of this member
	}
	return list
}

// loginProblem returns a problem whose cause includes the advice. Pagers know a problem by its subject,
// so subjects must not be reworded.
func loginProblem(subject string, summary, cause problem.Text) problem.Problem {
	return problem.Problem{
		Kind: opsv1.KindLogin, Subject: subject, Severity: problem.Warning, AdminOnly: true,
		Summary: summary,
		Cause:   problem.Text{EN: problem.Sentence(cause.EN), ZH: cause.ZH},
		Brief:   problem.Brief{Text: cause.EN},
	}
}

// recorded remembers the refusals of one window.
type recorded struct {
	mu    sync.Mutex
	began time.Time
	seen  map[string]bool
}

// first reports whether a refusal is to be recorded.
func (r *recorded) first(cause command.Cause, why string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if age := now.Sub(r.began); r.seen == nil || age < 0 || age >= refusalWindow {
		r.began = now
		r.seen = make(map[string]bool)
	}
	key := cause.From.String() + " " + cause.Op + " " + cause.Actor + " " + why
	if r.seen[key] || len(r.seen) >= maxRefusals {
		return false
	}
	r.seen[key] = true
	return true
}

// notice collects the clients that have had one kind of problem within noticeTime.
type notice struct {
	mu      sync.Mutex
	last    map[netip.Addr]time.Time
	example string
	logged  time.Time
}

// note adds a client. It returns true once in noticeTime, when the problem is to be logged.
func (n *notice) note(from netip.Addr, example string, now time.Time) (log bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.last == nil {
		n.last = make(map[netip.Addr]time.Time)
	}
	log = now.Sub(n.logged) >= noticeTime
	if log {
		n.logged = now
		n.forget(now)
	}
	if _, known := n.last[from]; known || len(n.last) < maxRefusals {
		n.last[from] = now
	}
	n.example = example
	return log
}

// recent describes the addresses of the clients, and returns the latest example. from is empty if
// there are none.
func (n *notice) recent(now time.Time) (from problem.Text, example string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.forget(now)
	switch addrs := slices.SortedFunc(maps.Keys(n.last), netip.Addr.Compare); len(addrs) {
	case 0:
		return problem.Text{}, ""
	case 1:
		return problem.Textf("from %s", "来自 %s", addrs[0]), n.example
	default:
		return problem.Textf("from %d addresses, such as %s", "来自 %d 个地址，例如 %s", len(addrs), addrs[0]), n.example
	}
}

func (n *notice) forget(now time.Time) {
	maps.DeleteFunc(n.last, func(_ netip.Addr, at time.Time) bool { return now.Sub(at) >= noticeTime })
}
