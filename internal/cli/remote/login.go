package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/cli/settings"
	nacoslogin "github.com/rollcall-registry/rollcall/internal/tools/login"
)

// Login is who a command is.
type Login struct {
	User, Password string
	Token          string // a machine token, or once logged in over the HTTP API
}

// Login returns who the settings say; nil for nobody. A token comes before a user.
func (s *Settings) Login() (*Login, error) {
	token, err := s.token()
	if token != "" || err != nil {
		return &Login{Token: token}, err
	}
	user, file := s.Get(FlagUser), s.Get(FlagPassword)
	switch {
	case user == "" && file == "":
		return nil, nil //nolint:nilnil // nobody is not an error
	case file == "":
		return nil, fmt.Errorf("%s: the password of %s is missing; write it into a file, and name that with --%s", FlagUser, user, FlagPassword)
	case user == "":
		return nil, fmt.Errorf("%s: the user is missing; name it with --%s", FlagPassword, FlagUser)
	}
	password, err := readSecret(FlagPassword, file)
	if err != nil {
		return nil, err
	}
	return &Login{User: user, Password: password}, nil
}

// token returns the machine token of the settings, or "". A user or file of a flag comes
// before a token of the environment.
func (s *Settings) token() (string, error) {
	if f := s.flags.Lookup(FlagUser); f != nil && f.Changed {
		return "", nil
	}
	if text := strings.TrimSpace(s.env(tokenVariable)); text != "" && !s.flags.Changed(FlagToken) {
		return text, nil
	}
	if file := s.Get(FlagToken); file != "" {
		return readSecret(FlagToken, file)
	}
	return "", nil
}

// readSecret reads a file with one secret.
func readSecret(flag, file string) (string, error) {
	content, err := settings.ReadText(file)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	text := strings.TrimRight(string(content), "\r\n")
	if text == "" {
		return "", fmt.Errorf("%s: %s is empty", flag, file)
	}
	return text, nil
}

// Authenticate logs in, if the command has a login and no token yet. Requests carry the
// token in a header, which proxies do not log.
func (c *Client) Authenticate(ctx context.Context) error {
	if c.Login == nil || c.Login.Token != "" {
		return nil
	}
	token, err := c.logIn(ctx)
	if err != nil {
		return fmt.Errorf("log in as %s: %w", c.Login.User, err)
	}
	c.Login.Token = token
	return nil
}

// loginAdvice says what to do when the server refuses a request.
func (c *Client) loginAdvice() string {
	if c.source && c.Login == nil {
		return "log in there with --from-user and --from-password-file"
	}
	return c.Login.advice()
}

// advice says what to do when a server refuses a request of this login; nil is nobody's.
func (l *Login) advice() string {
	switch {
	case l == nil:
		return "log in with --" + FlagUser + " and --" + FlagPassword + ", or with --" + FlagToken
	case l.User == "":
		return "an administrator sees with `rollcall tokens` what the token may do"
	default:
		return "an administrator sees with `rollcall permissions` what " + l.User + " may do"
	}
}

// HasPassword reports whether a new token can be had after a refusal.
func (l *Login) HasPassword() bool { return l != nil && l.User != "" }

// logIn asks for a token.
func (c *Client) logIn(ctx context.Context) (token string, err error) {
	var body io.ReadCloser
	for _, path := range nacoslogin.Paths() {
		body, err = c.tryServers(ctx, func(server *url.URL) (io.ReadCloser, error) {
			req, err := nacoslogin.Request(ctx, server.String(), path, c.Login.User, c.Login.Password)
			if err != nil {
				return nil, err
			}
			return c.exchange(server, req, path)
		})
		if refused, ok := errors.AsType[*StatusError](err); !ok || !refused.UnknownPath() {
			break
		}
	}
	if refused, ok := errors.AsType[*StatusError](err); ok && (refused.Denied() || refused.Status == http.StatusInternalServerError) {
		// Nacos 3.x answers 500 to a wrong password.
		return "", fmt.Errorf("check the user name and the password: %w", err)
	}
	if err != nil {
		return "", err
	}
	defer body.Close()
	answer, err := io.ReadAll(io.LimitReader(body, MaxErrorText))
	if err != nil {
		return "", c.ReadError(ctx, err)
	}
	got, err := nacoslogin.Read(answer)
	if err != nil {
		return "", fmt.Errorf("%s: %w", c.Server(), err)
	}
	return got.Text, nil
}
