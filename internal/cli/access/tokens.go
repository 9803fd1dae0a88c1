package access

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// TokensCommand returns `rollcall tokens`.
func TokensCommand(p *program.Process) *cobra.Command {
	var consent *remote.Consent
	remove := remote.Command(p, &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a token",
		Long: `Delete a token. If clients use the token, or its use is unknown, the command asks first on a terminal.
In a script it only warns, because after a leak the thief is such a client.`,
		Example: `  rollcall tokens delete ci`,
		Args:    program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		return change{
			method: http.MethodDelete, path: "/tokens", form: url.Values{"name": {args[0]}},
			preview: remote.Query("of", "delete-token", "name", args[0]), done: "deleted token " + args[0],
		}.revoke(ctx, p, c, consent)
	})
	consent = remote.NewConsent(p, remove, "tokens delete")
	remote.Guard(remove)
	return listing(p, &cobra.Command{
		Use:   "tokens",
		Short: "List, add and delete tokens for programs",
		Example: `  rollcall tokens
  rollcall tokens add --allow 'r public:*:*' ci`,
	}, "List the tokens and their permissions", listTokens, addTokenCommand(p), remove)
}

func addTokenCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Create a token and print it",
		Long: `Create a token with its own permissions, and print it. The token is shown only once. Programs send
it in the parameter accessToken or in the header "Authorization: Bearer TOKEN".`,
		Example: `  rollcall tokens add --allow 'r public:*:*' --ttl 720h ci > token`,
		Args:    program.Args(1, 1),
	}
	allow := cmd.Flags().StringArray("allow", nil, "A permission of the token: `'ACTION RESOURCE'`, such as 'rw dev:*:*'. May be repeated.")
	ttl := new(time.Duration)
	cmd.Flags().Var((*lifetime)(ttl), "ttl", "How long the token is valid, such as 12h or 30d; 0 means forever.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		form := url.Values{"name": {args[0]}, "grant": *allow}
		if *ttl != 0 {
			form.Set("ttl", ttl.String())
		}
		var token opsv1.Token
		p.ProtectOutput()
		if err := c.Submit(ctx, http.MethodPost, "/tokens", form, &token); err != nil {
			return err
		}
		for _, grant := range token.Grants {
			warnOfUnknownNamespace(ctx, c, grant.Resource)
		}
		return c.Show(token, func(w io.Writer) { fmt.Fprintln(w, token.Token) })
	})
}

func listTokens(ctx context.Context, c *remote.Client) error {
	var list opsv1.Tokens
	if err := c.Get(ctx, "/tokens", nil, &list); err != nil {
		return err
	}
	if c.JSON {
		c.NoteUnanswered(list.Unanswered)
	} else {
		var uses []*opsv1.KeyUse
		for _, t := range list.Tokens {
			uses = append(uses, t.Use)
		}
		noteKnowledge(c, uses)
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "TOKEN", "EXPIRES", "PERMISSIONS", "CREATOR", "LAST USE", "CLIENTS")
		for _, t := range list.Tokens {
			expires := "never"
			if t.Expires != 0 {
				expires = time.UnixMilli(t.Expires).UTC().Format(time.RFC3339)
			}
			table.Row(w, t.Name, expires, listGrants(t.Grants), cmp.Or(t.Creator, "unknown"), describeUse(c, t.Use), nameKeyClients(t.Use, maxNamed))
		}
	})
}

// lifetime is a flag for a duration that may also be given in days.
type lifetime time.Duration

func (l *lifetime) Set(text string) error {
	d, err := textvalue.ParseDuration(text)
	*l = lifetime(d)
	return err
}

func (l *lifetime) String() string { return time.Duration(*l).String() }

func (*lifetime) Type() string { return "duration" }
