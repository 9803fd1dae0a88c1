package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textfile"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// UsersCommand returns `rollcall users`.
func UsersCommand(p *program.Process) *cobra.Command {
	add := passwordCommand(p, &cobra.Command{
		Use:   "add NAME",
		Short: "Add a user",
		Long: `Add a user. The command prompts for the password, or reads it from --new-password-file. A new user
has no permissions; see "rollcall roles add".`,
		Example: `  rollcall users add alice
  rollcall users add --new-password-file secret billing`,
		Args: program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, name, password string) error {
		return submitChange(ctx, c, http.MethodPost, "/users", url.Values{"name": {name}, "password": {password}}, "added user "+name)
	})
	password := passwordCommand(p, &cobra.Command{
		Use:   "password NAME",
		Short: "Change the password of a user",
		Long: `Change the password of a user. The command prompts for the new password, or reads it from
--new-password-file. Administrators can change any password, and other users only their own. For
your own, you must enter the current password, or log in with --password-file.

The change ends the user's sessions, whose clients get no updates until they log in again. The user's
access keys and certificates stay valid.

To rotate the credentials of applications without an interruption, add a second user, switch the
applications to that user, and then delete the old user.`,
		Example: `  rollcall users password alice`,
		Args:    program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, name, password string) error {
		form := url.Values{"name": {name}, "password": {password}}
		if c.Login != nil && (c.Login.User == name || c.Login.SessionUser == name) {
			old := c.Login.Password
			if old == "" { // a saved session
				var err error
				if old, err = p.AskSecret("Current password: "); errors.Is(err, program.ErrNoTerminal) {
					return fmt.Errorf("%w; pass the current password with --%s and --%s", err, remote.FlagUser, remote.FlagPassword)
				} else if err != nil {
					return err
				}
			}
			form.Set("oldPassword", old)
		}
		return submitRevocation(ctx, c, http.MethodPut, "/passwords", form, "changed the password of "+name)
	})
	logout := remote.Command(p, &cobra.Command{
		Use:     "logout NAME",
		Short:   "End all sessions of a user",
		Long:    `End all sessions of a user. The password, access keys and certificates stay valid.`,
		Example: `  rollcall users logout alice`,
		Args:    program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		return submitRevocation(ctx, c, http.MethodDelete, "/sessions", url.Values{"name": {args[0]}}, "ended the sessions of "+args[0])
	})
	var credentials *string
	var consent *remote.Consent
	remove := remote.Command(p, &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a user",
		Long: `Delete a user with its sessions, access keys and certificates. If the user has created tokens, or
access keys of others, the command objects. Accept that they stay valid, or add --credentials=delete.`,
		Example: `  rollcall users delete alice`,
		Args:    program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		ch := change{method: http.MethodDelete, path: "/users", form: url.Values{"name": {args[0]}}, done: "deleted user " + args[0]}
		return ch.withFate(*credentials, "of", "delete-user", "user", args[0]).revoke(ctx, p, c, consent)
	})
	consent = remote.NewConsent(p, remove, "users delete")
	credentials = credentialsFlag(remove)
	remote.Guard(remove)
	return listing(p, &cobra.Command{
		Use:   "users",
		Short: "List, add and delete users; change passwords",
		Example: `  rollcall users
  rollcall users add alice
  rollcall roles add ROLE_ADMIN alice`,
	}, "List the users and their roles", listUsers, add, password, logout, remove)
}

// passwordCommand completes a command that sets the password of the user in its argument.
func passwordCommand(p *program.Process, cmd *cobra.Command, set func(ctx context.Context, c *remote.Client, name, password string) error) *cobra.Command {
	file := cmd.Flags().String("new-password-file", "", "The `file` with the new password; - is standard input.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		password, err := readPassword(p, "new-password-file", *file, "New password for "+args[0]+": ")
		if err != nil {
			return err
		}
		if *file == "" {
			again, err := p.AskSecret("Repeat the password: ")
			if err != nil {
				return err
			}
			if again != password {
				return errors.New("the passwords do not match")
			}
		}
		return set(ctx, c, args[0], password)
	})
}

// readPassword reads a password from the file of a flag, or from standard input if that is "-".
// Without a file it asks on the terminal.
func readPassword(p *program.Process, flag, file, question string) (password string, err error) {
	switch file {
	case "":
		if password, err = p.AskSecret(question); errors.Is(err, program.ErrNoTerminal) {
			return "", fmt.Errorf("%w; pass the password with --%s", err, flag)
		}
		return password, err
	case "-":
		password, err = textfile.ReadSecretFrom(p.Stdin, "standard input")
	default:
		password, err = textfile.ReadSecret(file)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	return password, nil
}

func listUsers(ctx context.Context, c *remote.Client) error {
	var list opsv1.Users
	if err := c.Get(ctx, "/users", nil, &list); err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) {
		columns := 2
		if slices.ContainsFunc(list.Users, func(u opsv1.User) bool { return u.Source != "" }) {
			columns = 3
		}
		table.Row(w, []string{"USER", "ROLES", "SOURCE"}[:columns]...)
		for _, u := range list.Users {
			table.Row(w, []string{u.Name, strings.Join(u.Roles, ", "), cmp.Or(u.Source, "local")}[:columns]...)
		}
	})
}
