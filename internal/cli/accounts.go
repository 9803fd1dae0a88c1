package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/settings"
)

// submit sends parameters in the body of a request, because proxies log URLs, and decodes
// the answer into v.
func (c *client) submit(ctx context.Context, method, path string, form url.Values, v any) error {
	if err := c.authenticate(ctx); err != nil {
		return err
	}
	body, err := c.first(ctx, func(server *url.URL) (io.ReadCloser, error) {
		u := server.JoinPath(operatorAPI + path)
		req, err := http.NewRequestWithContext(ctx, method, u.String(), strings.NewReader(form.Encode()))
		if err != nil {
			return nil, err
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		return c.exchange(server, req, operatorAPI+path)
	})
	if err != nil {
		return err
	}
	defer body.Close()
	if err := json.NewDecoder(body).Decode(v); err != nil {
		return c.broken(ctx, err)
	}
	return nil
}

// change submits a change and prints a confirmation.
func (c *client) change(ctx context.Context, method, path string, form url.Values, done string) error {
	var answer opsv1.Done
	if err := c.submit(ctx, method, path, form, &answer); err != nil {
		return err
	}
	return c.show(answer, func(w io.Writer) {
		fmt.Fprintln(w, done)
		if answer.Warning != "" {
			fmt.Fprintf(w, "warning: the password is weak: %s\n", answer.Warning)
		}
	})
}

// verbs checks the arguments of a command with subcommands. table maps each subcommand to
// its number of arguments; "" is the command without arguments.
func verbs(cmd *cobra.Command, table map[string]int) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		verb, rest := "", 0
		if len(args) > 0 {
			verb, rest = args[0], len(args)-1
		}
		if n, ok := table[verb]; ok && n == rest {
			return nil
		}
		return fmt.Errorf("%s: invalid arguments; write `rollcall %s`", cmd.Name(), cmd.Use)
	}
}

func (a *app) usersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "users [add|password|logout|delete NAME]",
		Short: "List users, add one, change a password",
		Long: `List the users of a server with authentication, add or delete one, change a
password, or end the sessions of a user. A new password is asked for on the
terminal, or read from --new-password-file.`,
		Example: `  rollcall users
  rollcall users add alice
  rollcall users password alice --new-password-file secret
  rollcall roles add ROLE_ADMIN alice`,
	}
	cmd.Args = verbs(cmd, map[string]int{"": 0, "add": 1, "password": 1, "logout": 1, "delete": 1})
	file := cmd.Flags().String("new-password-file", "", "`File` with the new password; - is standard input.")
	return a.clientCommand(cmd, func(ctx context.Context, c *client, args []string) error {
		if len(args) == 0 {
			return c.listUsers(ctx)
		}
		name := args[1]
		path := "/users/" + url.PathEscape(name)
		switch args[0] {
		case "logout":
			return c.change(ctx, http.MethodDelete, path+"/sessions", nil, "ended the sessions of "+name)
		case "delete":
			return c.change(ctx, http.MethodDelete, path, nil, "deleted user "+name)
		}
		password, err := a.newPassword(*file, name)
		if err != nil {
			return err
		}
		if args[0] == "add" {
			return c.change(ctx, http.MethodPost, "/users", url.Values{"name": {name}, "password": {password}}, "added user "+name)
		}
		return c.change(ctx, http.MethodPut, path+"/password", url.Values{"password": {password}}, "changed the password of "+name)
	})
}

// newPassword reads a password from a file, from standard input, or twice from the
// terminal.
func (a *app) newPassword(file, user string) (string, error) {
	switch file {
	case "":
		return a.askPassword(user)
	case "-":
		text, err := io.ReadAll(io.LimitReader(a.process.Stdin, 4096))
		return strings.TrimRight(string(text), "\r\n"), err
	}
	text, err := settings.ReadText(file)
	if err != nil {
		return "", fmt.Errorf("new-password-file: %w", err)
	}
	return strings.TrimRight(string(text), "\r\n"), nil
}

func (a *app) askPassword(user string) (string, error) {
	in, ok := a.process.Stdin.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return "", errors.New("standard input is not a terminal; pass the password with --new-password-file")
	}
	var typed [2]string
	for i, question := range []string{"New password for " + user + ": ", "The same again: "} {
		fmt.Fprint(a.process.Stderr, question)
		text, err := term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(a.process.Stderr)
		if err != nil {
			return "", fmt.Errorf("read the password: %w", err)
		}
		typed[i] = string(text)
	}
	if typed[0] != typed[1] {
		return "", errors.New("the two passwords differ")
	}
	return typed[0], nil
}

func (c *client) listUsers(ctx context.Context) error {
	var list opsv1.Users
	if err := c.get(ctx, "/users", nil, &list); err != nil {
		return err
	}
	return c.show(list, func(w io.Writer) {
		row(w, "USER", "ROLES")
		for _, u := range list.Users {
			row(w, u.Name, strings.Join(u.Roles, ", "))
		}
	})
}

func (a *app) rolesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "roles [add|remove ROLE USER]",
		Short: "List the roles of users, add or remove one",
		Long: `List the roles of all users, or add or remove a role of a user. ROLE_ADMIN has all
permissions; ` + "`rollcall permissions`" + ` lists those of the other roles.`,
		Example: `  rollcall roles add ROLE_ADMIN alice
  rollcall roles remove dev bob`,
	}
	cmd.Args = verbs(cmd, map[string]int{"": 0, "add": 2, "remove": 2})
	return a.clientCommand(cmd, func(ctx context.Context, c *client, args []string) error {
		if len(args) == 0 {
			return c.listUsers(ctx)
		}
		role, user := args[1], args[2]
		form := url.Values{"role": {role}, "user": {user}}
		if args[0] == "add" {
			return c.change(ctx, http.MethodPost, "/roles", form, "gave "+user+" the role "+role)
		}
		return c.change(ctx, http.MethodDelete, "/roles", form, "took the role "+role+" from "+user)
	})
}

func (a *app) permissionsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "permissions [add|remove ROLE r|w|rw RESOURCE]",
		Short: "List the permissions of roles, add or remove one",
		Long: `List the permissions of roles, or add or remove one. A resource is
NAMESPACE:GROUP:naming/SERVICE, with * for any characters.`,
		Example: `  rollcall permissions add dev rw 'dev:*:*'
  rollcall permissions add billing r 'public:DEFAULT_GROUP:naming/orders'`,
	}
	cmd.Args = verbs(cmd, map[string]int{"": 0, "add": 3, "remove": 3})
	return a.clientCommand(cmd, func(ctx context.Context, c *client, args []string) error {
		if len(args) == 0 {
			return c.listPermissions(ctx)
		}
		form := url.Values{"role": {args[1]}, "action": {args[2]}, "resource": {args[3]}}
		text := fmt.Sprintf("%s %s on %s", args[1], args[2], args[3])
		if args[0] == "add" {
			return c.change(ctx, http.MethodPost, "/permissions", form, "allowed "+text)
		}
		return c.change(ctx, http.MethodDelete, "/permissions", form, "no longer allowed: "+text)
	})
}

func (c *client) listPermissions(ctx context.Context) error {
	var list opsv1.Permissions
	if err := c.get(ctx, "/permissions", nil, &list); err != nil {
		return err
	}
	return c.show(list, func(w io.Writer) {
		row(w, "ROLE", "ACTION", "RESOURCE")
		for _, p := range list.Permissions {
			row(w, p.Role, p.Action, p.Resource)
		}
	})
}

func (a *app) tokensCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tokens [add|delete NAME]",
		Short: "List tokens for programs, add or delete one",
		Long: `List the tokens of programs, create or delete one. A token has permissions of its
own and is shown once, when it is created. Programs send it as accessToken or in
the header "Authorization: Bearer TOKEN".`,
		Example: `  rollcall tokens add ci --allow 'r public:*:*' --ttl 720h
  rollcall tokens delete ci`,
	}
	cmd.Args = verbs(cmd, map[string]int{"": 0, "add": 1, "delete": 1})
	allow := cmd.Flags().StringArray("allow", nil, "A permission of the token: `'ACTION RESOURCE'`, such as 'rw dev:*:*'. May be given several times.")
	ttl := cmd.Flags().Duration("ttl", 0, "How long the token is valid; 0 means forever.")
	return a.clientCommand(cmd, func(ctx context.Context, c *client, args []string) error {
		switch {
		case len(args) == 0:
			return c.listTokens(ctx)
		case args[0] == "delete":
			return c.change(ctx, http.MethodDelete, "/tokens/"+url.PathEscape(args[1]), nil, "deleted token "+args[1])
		}
		form := url.Values{"name": {args[1]}, "grant": *allow}
		if *ttl != 0 {
			form.Set("ttl", ttl.String())
		}
		var token opsv1.Token
		if err := c.submit(ctx, http.MethodPost, "/tokens", form, &token); err != nil {
			return err
		}
		return c.show(token, func(w io.Writer) { fmt.Fprintln(w, token.Token) })
	})
}

func (c *client) listTokens(ctx context.Context) error {
	var list opsv1.Tokens
	if err := c.get(ctx, "/tokens", nil, &list); err != nil {
		return err
	}
	return c.show(list, func(w io.Writer) {
		row(w, "TOKEN", "EXPIRES", "MAY")
		for _, t := range list.Tokens {
			expires := "never"
			if t.Expires != 0 {
				expires = time.UnixMilli(t.Expires).UTC().Format(time.RFC3339)
			}
			var may []string
			for _, g := range t.Grants {
				may = append(may, g.Action+" "+g.Resource)
			}
			row(w, t.Name, expires, strings.Join(may, ", "))
		}
	})
}

func (a *app) keysCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys [add USER|delete ID|rotate]",
		Short: "List access keys, add or delete one; renew the signing key",
		Long: `List the access keys with which clients sign their requests, create one for a user,
or delete one. The secret is shown once. "rotate" creates a new key for signing
the sessions of users. Sessions signed with the previous key stay valid until the next
rotation.`,
		Example: `  rollcall keys add billing
  rollcall keys rotate`,
	}
	cmd.Args = verbs(cmd, map[string]int{"": 0, "add": 1, "delete": 1, "rotate": 0})
	region := cmd.Flags().String("region", "", "The region ID in the configuration of the clients that use the new key, if any.")
	return a.clientCommand(cmd, func(ctx context.Context, c *client, args []string) error {
		switch {
		case len(args) == 0:
			return c.listKeys(ctx)
		case args[0] == "rotate":
			return c.change(ctx, http.MethodPost, "/signing-keys", nil, "renewed the signing key")
		case args[0] == "delete":
			return c.change(ctx, http.MethodDelete, "/access-keys/"+url.PathEscape(args[1]), nil, "deleted access key "+args[1])
		}
		var key opsv1.AccessKey
		if err := c.submit(ctx, http.MethodPost, "/access-keys", url.Values{"user": {args[1]}, "region": {*region}}, &key); err != nil {
			return err
		}
		return c.show(key, func(w io.Writer) { fmt.Fprintf(w, "accessKey=%s\nsecretKey=%s\n", key.ID, key.Secret) })
	})
}

func (c *client) listKeys(ctx context.Context) error {
	var list opsv1.AccessKeys
	if err := c.get(ctx, "/access-keys", nil, &list); err != nil {
		return err
	}
	return c.show(list, func(w io.Writer) {
		row(w, "ACCESS KEY", "USER", "REGION")
		for _, k := range list.AccessKeys {
			row(w, k.ID, k.User, k.Region)
		}
	})
}
