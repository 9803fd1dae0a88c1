// Package access has the commands for logins, users, roles, permissions and credentials.
package access

import (
	"context"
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
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/settings"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// submitChange submits a change and prints a confirmation.
func submitChange(ctx context.Context, c *remote.Client, method, path string, form url.Values, done string) error {
	var answer opsv1.Done
	if err := c.Submit(ctx, method, path, form, &answer); err != nil {
		return err
	}
	return c.Show(answer, func(w io.Writer) {
		fmt.Fprintln(w, done)
		if answer.Warning != "" {
			fmt.Fprintf(w, "warning: the password is weak: %s\n", answer.Warning)
		}
	})
}

// verbs checks the arguments of a command with subcommands. counts maps each subcommand to
// its number of arguments; "" is the command without arguments.
func verbs(cmd *cobra.Command, counts map[string]int) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		verb, rest := "", 0
		if len(args) > 0 {
			verb, rest = args[0], len(args)-1
		}
		if n, ok := counts[verb]; ok && n == rest {
			return nil
		}
		return fmt.Errorf("%s: invalid arguments; write `rollcall %s`", cmd.Name(), cmd.Use)
	}
}

func UsersCommand(p *program.Process) *cobra.Command {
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
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		if len(args) == 0 {
			return listUsers(ctx, c)
		}
		name := args[1]
		path := "/users/" + url.PathEscape(name)
		switch args[0] {
		case "logout":
			return submitChange(ctx, c, http.MethodDelete, path+"/sessions", nil, "ended the sessions of "+name)
		case "delete":
			return submitChange(ctx, c, http.MethodDelete, path, nil, "deleted user "+name)
		}
		password, err := newPassword(p, *file, name)
		if err != nil {
			return err
		}
		if args[0] == "add" {
			return submitChange(ctx, c, http.MethodPost, "/users", url.Values{"name": {name}, "password": {password}}, "added user "+name)
		}
		return submitChange(ctx, c, http.MethodPut, path+"/password", url.Values{"password": {password}}, "changed the password of "+name)
	})
}

// newPassword reads a password from a file, from standard input, or twice from the
// terminal.
func newPassword(p *program.Process, file, user string) (string, error) {
	switch file {
	case "":
		return askPassword(p, user)
	case "-":
		text, err := io.ReadAll(io.LimitReader(p.Stdin, 4096))
		return strings.TrimRight(string(text), "\r\n"), err
	}
	text, err := settings.ReadText(file)
	if err != nil {
		return "", fmt.Errorf("new-password-file: %w", err)
	}
	return strings.TrimRight(string(text), "\r\n"), nil
}

func askPassword(p *program.Process, user string) (string, error) {
	in, ok := p.Stdin.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return "", errors.New("standard input is not a terminal; pass the password with --new-password-file")
	}
	var typed [2]string
	for i, question := range []string{"New password for " + user + ": ", "The same again: "} {
		fmt.Fprint(p.Stderr, question)
		text, err := term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(p.Stderr)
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

func listUsers(ctx context.Context, c *remote.Client) error {
	var list opsv1.Users
	if err := c.Get(ctx, "/users", nil, &list); err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "USER", "ROLES")
		for _, u := range list.Users {
			table.Row(w, u.Name, strings.Join(u.Roles, ", "))
		}
	})
}

func RolesCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "roles [add|remove ROLE USER]",
		Short: "List the roles of users, add or remove one",
		Long: `List the roles of all users, or add or remove a role of a user. ROLE_ADMIN has all
permissions; ` + "`rollcall permissions`" + ` lists those of the other roles.`,
		Example: `  rollcall roles add ROLE_ADMIN alice
  rollcall roles remove dev bob`,
	}
	cmd.Args = verbs(cmd, map[string]int{"": 0, "add": 2, "remove": 2})
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		if len(args) == 0 {
			return listUsers(ctx, c)
		}
		role, user := args[1], args[2]
		form := url.Values{"role": {role}, "user": {user}}
		if args[0] == "add" {
			return submitChange(ctx, c, http.MethodPost, "/roles", form, "gave "+user+" the role "+role)
		}
		return submitChange(ctx, c, http.MethodDelete, "/roles", form, "took the role "+role+" from "+user)
	})
}

func PermissionsCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "permissions [add|remove ROLE r|w|rw RESOURCE]",
		Short: "List the permissions of roles, add or remove one",
		Long: `List the permissions of roles, or add or remove one. A resource is
NAMESPACE:GROUP:naming/SERVICE, with * for any characters.`,
		Example: `  rollcall permissions add dev rw 'dev:*:*'
  rollcall permissions add billing r 'public:DEFAULT_GROUP:naming/orders'`,
	}
	cmd.Args = verbs(cmd, map[string]int{"": 0, "add": 3, "remove": 3})
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		if len(args) == 0 {
			return listPermissions(ctx, c)
		}
		form := url.Values{"role": {args[1]}, "action": {args[2]}, "resource": {args[3]}}
		text := fmt.Sprintf("%s %s on %s", args[1], args[2], args[3])
		if args[0] == "add" {
			return submitChange(ctx, c, http.MethodPost, "/permissions", form, "allowed "+text)
		}
		return submitChange(ctx, c, http.MethodDelete, "/permissions", form, "no longer allowed: "+text)
	})
}

func listPermissions(ctx context.Context, c *remote.Client) error {
	var list opsv1.Permissions
	if err := c.Get(ctx, "/permissions", nil, &list); err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "ROLE", "ACTION", "RESOURCE")
		for _, p := range list.Permissions {
			table.Row(w, p.Role, p.Action, p.Resource)
		}
	})
}

func TokensCommand(p *program.Process) *cobra.Command {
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
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		switch {
		case len(args) == 0:
			return listTokens(ctx, c)
		case args[0] == "delete":
			return submitChange(ctx, c, http.MethodDelete, "/tokens/"+url.PathEscape(args[1]), nil, "deleted token "+args[1])
		}
		form := url.Values{"name": {args[1]}, "grant": *allow}
		if *ttl != 0 {
			form.Set("ttl", ttl.String())
		}
		var token opsv1.Token
		if err := c.Submit(ctx, http.MethodPost, "/tokens", form, &token); err != nil {
			return err
		}
		return c.Show(token, func(w io.Writer) { fmt.Fprintln(w, token.Token) })
	})
}

func listTokens(ctx context.Context, c *remote.Client) error {
	var list opsv1.Tokens
	if err := c.Get(ctx, "/tokens", nil, &list); err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "TOKEN", "EXPIRES", "MAY")
		for _, t := range list.Tokens {
			expires := "never"
			if t.Expires != 0 {
				expires = time.UnixMilli(t.Expires).UTC().Format(time.RFC3339)
			}
			var may []string
			for _, g := range t.Grants {
				may = append(may, g.Action+" "+g.Resource)
			}
			table.Row(w, t.Name, expires, strings.Join(may, ", "))
		}
	})
}

func KeysCommand(p *program.Process) *cobra.Command {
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
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		switch {
		case len(args) == 0:
			return listKeys(ctx, c)
		case args[0] == "rotate":
			return submitChange(ctx, c, http.MethodPost, "/signing-keys", nil, "renewed the signing key")
		case args[0] == "delete":
			return submitChange(ctx, c, http.MethodDelete, "/access-keys/"+url.PathEscape(args[1]), nil, "deleted access key "+args[1])
		}
		var key opsv1.AccessKey
		if err := c.Submit(ctx, http.MethodPost, "/access-keys", url.Values{"user": {args[1]}, "region": {*region}}, &key); err != nil {
			return err
		}
		return c.Show(key, func(w io.Writer) { fmt.Fprintf(w, "accessKey=%s\nsecretKey=%s\n", key.ID, key.Secret) })
	})
}

func listKeys(ctx context.Context, c *remote.Client) error {
	var list opsv1.AccessKeys
	if err := c.Get(ctx, "/access-keys", nil, &list); err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "ACCESS KEY", "USER", "REGION")
		for _, k := range list.AccessKeys {
			table.Row(w, k.ID, k.User, k.Region)
		}
	})
}
