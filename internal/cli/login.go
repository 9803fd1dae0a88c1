package cli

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

// login is who a command is.
type login struct {
	user, password string
	token          string // a machine token, or once logged in over the HTTP API
}

// login returns who the settings say; nil for nobody. A token comes before a user.
func (s *clientSettings) login() (*login, error) {
	token, err := s.token()
	if token != "" || err != nil {
		return &login{token: token}, err
	}
	user, file := s.get(flagUser), s.get(flagPassword)
	switch {
	case user == "" && file == "":
		return nil, nil //nolint:nilnil // nobody is not an error
	case file == "":
		return nil, fmt.Errorf("%s: the password of %s is missing; write it into a file, and name that with --%s", flagUser, user, flagPassword)
	case user == "":
		return nil, fmt.Errorf("%s: the user is missing; name it with --%s", flagPassword, flagUser)
	}
	password, err := readSecret(flagPassword, file)
	if err != nil {
		return nil, err
	}
	return &login{user: user, password: password}, nil
}

// token returns the machine token of the settings, or "". A user or file of a flag comes
// before a token of the environment.
func (s *clientSettings) token() (string, error) {
	if f := s.flags.Lookup(flagUser); f != nil && f.Changed {
		return "", nil
	}
	if text := strings.TrimSpace(s.env(tokenVariable)); text != "" && !s.flags.Changed(flagToken) {
		return text, nil
	}
	if file := s.get(flagToken); file != "" {
		return readSecret(flagToken, file)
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

// authenticate logs in, if the command has a login and no token yet. Requests carry the
// token in a header, which proxies do not log.
func (c *client) authenticate(ctx context.Context) error {
	if c.login == nil || c.login.token != "" {
		return nil
	}
	token, err := c.logIn(ctx)
	if err != nil {
		return fmt.Errorf("log in as %s: %w", c.login.user, err)
	}
	c.login.token = token
	return nil
}

// advice says what to do when the server refuses a request.
func (c *client) advice() string {
	if c.other && c.login == nil {
		return "log in there with --from-user and --from-password-file"
	}
	return c.login.advice()
}

// advice says what to do when a server refuses a request of this login; nil is nobody's.
func (l *login) advice() string {
	switch {
	case l == nil:
		return "log in with --" + flagUser + " and --" + flagPassword + ", or with --" + flagToken
	case l.user == "":
		return "an administrator sees with `rollcall tokens` what the token may do"
	default:
		return "an administrator sees with `rollcall permissions` what " + l.user + " may do"
	}
}

// renewable reports whether a new token can be had after a refusal.
func (l *login) renewable() bool { return l != nil && l.user != "" }

// logIn asks for a token.
func (c *client) logIn(ctx context.Context) (token string, err error) {
	var body io.ReadCloser
	for _, path := range nacoslogin.Paths() {
		body, err = c.first(ctx, func(server *url.URL) (io.ReadCloser, error) {
			req, err := nacoslogin.Request(ctx, server.String(), path, c.login.user, c.login.password)
			if err != nil {
				return nil, err
			}
			return c.exchange(server, req, path)
		})
		if refused, ok := errors.AsType[*refusedError](err); !ok || !refused.unknownPath() {
			break
		}
	}
	if refused, ok := errors.AsType[*refusedError](err); ok && (refused.forbids() || refused.status == http.StatusInternalServerError) {
		// Nacos 3.x answers 500 to a wrong password.
		return "", fmt.Errorf("check the user name and the password: %w", err)
	}
	if err != nil {
		return "", err
	}
	defer body.Close()
	answer, err := io.ReadAll(io.LimitReader(body, maxErrorText))
	if err != nil {
		return "", c.broken(ctx, err)
	}
	got, err := nacoslogin.Read(answer)
	if err != nil {
		return "", fmt.Errorf("%s: %w", c.server(), err)
	}
	return got.Text, nil
}
