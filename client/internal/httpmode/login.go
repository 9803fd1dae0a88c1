package httpmode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/auth"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// NewLogin returns a function that logs in over HTTP. The gRPC transport uses it, too.
func NewLogin(cfg CallerConfig) auth.Login {
	c := newCaller(cfg)
	return func(ctx context.Context, username, password string) (string, time.Duration, error) {
		defer c.close() // logins are rare
		var err error
		for _, path := range []string{"/v1/auth/users/login", "/v3/auth/user/login", "/v1/auth/login"} {
			var a answer
			a, err = c.do(ctx, &request{
				method: http.MethodPost, path: path, bare: true,
				query: url.Values{"username": {username}}, body: url.Values{"password": {password}},
			})
			if err == nil {
				return readLogin(a.body)
			}
			if kind := wire.KindOf(err); kind != wire.NotFound && kind != wire.Unsupported {
				break
			}
		}
		return "", 0, wrongPassword(err)
	}
}

// wrongPassword converts the error of a refused login to Unauthorized, with a clear text.
// For a wrong user name or password, Nacos answers 400, 403 or 500, depending on the
// version, with a text such as "user not found!" or "Internal Server Error".
func wrongPassword(err error) error {
	e, ok := errors.AsType[*wire.Error](err)
	if !ok {
		return err
	}
	switch e.HTTPStatus {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusInternalServerError:
		refused := *e
		refused.Kind = wire.Unauthorized
		refused.Message = message("login failed, check the user name and password; the server says: " + e.Message)
		if e.Message == "" {
			refused.Message = "login failed, check the user name and password"
		}
		return &refused
	}
	return err
}

func readLogin(body []byte) (string, time.Duration, error) {
	var a struct {
		AccessToken string
		TokenTTL    int64 `json:"tokenTtl"` // seconds
		Code        int
		Message     string
		Data        json.RawMessage
	}
	if err := json.Unmarshal(body, &a); err != nil {
		return "", 0, fmt.Errorf("read the login response: %w", err)
	}
	if a.AccessToken == "" && len(a.Data) > 0 && a.Data[0] == '{' { // 3.x wraps the answer in an envelope
		if err := json.Unmarshal(a.Data, &a); err != nil {
			return "", 0, fmt.Errorf("read the login response: %w", err)
		}
	}
	if a.AccessToken == "" {
		return "", 0, &wire.Error{Kind: wire.Unauthorized, ErrorCode: a.Code, Message: message(a.Message), Err: errors.New("the login response has no token")}
	}
	return a.AccessToken, time.Duration(a.TokenTTL) * time.Second, nil
}
