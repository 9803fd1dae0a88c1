package server

import (
	"net/netip"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// recordClearText returns a function that writes requests without TLS to the history. An SDK whose
// login is refused goes on over gRPC without credentials, so its later refusals hide the cause.
func recordClearText(authorizer *auth.Authorizer) func(from netip.Addr, path string) {
	return func(from netip.Addr, path string) {
		cause := command.Cause{Kind: command.CauseRequest, From: from}
		why := phrase.New("tls-required", "the request was sent without TLS, which this server requires: turn on TLS in the client",
			"请求未使用 TLS，而服务端要求 TLS。请在客户端启用 TLS。")
		if strings.HasSuffix(path, "/login") {
			cause.Op = "login"
			why = phrase.New("login-without-tls",
				"the login was sent without TLS, which this server requires: give the application an access key instead of a password, or use https://",
				"登录请求未使用 TLS，而服务端要求 TLS。请让应用改用 AccessKey 代替密码，或使用 https://。")
		}
		authorizer.Record(cause, auth.Refusal(auth.NoCredentials, why))
	}
}
