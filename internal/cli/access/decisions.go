package access

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// credentialsFlag adds the flag of the commands with which an administrator leaves.
func credentialsFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("credentials", "", "What becomes of the tokens and access keys that the user has created: `delete` or keep.")
}

// change is a request that may meet objections.
type change struct {
	method, path string
	form         url.Values
	// preview has the parameters of /consequences/accounts if the change deletes tokens or access keys.
	preview url.Values
	done    string
}

// submit makes the change with the user's consent. The server lets scripts delete credentials that are in use, so only a
// person gets those objections, from the preview.
func (ch change) submit(ctx context.Context, p *program.Process, c *remote.Client, consent *remote.Consent) error {
	return consent.Change(func(accepted confirm.Accepted) error {
		var preview opsv1.Consequences
		if ch.preview != nil && p.CanAsk() && c.Get(ctx, "/consequences/accounts", ch.preview, &preview) == nil { // the change fails for the same reason
			if err := confirm.Check(remote.Objections(preview.Objections), accepted); err != nil {
				return err
			}
		}
		ch.form["accept"] = accepted
		err := submitChange(ctx, c, ch.method, ch.path, ch.form, ch.done)
		if slices.ContainsFunc(remote.ObjectionsOf(err), func(o confirm.Objection) bool { return o.Kind == confirm.CreatedCredential }) {
			fmt.Fprintln(c.Notes, "note: to delete the tokens and access keys that the user has created, add --credentials=delete")
		}
		return err
	})
}

// revoke is like submit, and then names the sites at which the change does not hold.
func (ch change) revoke(ctx context.Context, p *program.Process, c *remote.Client, consent *remote.Consent) error {
	if err := ch.submit(ctx, p, c, consent); err != nil {
		return err
	}
	noteSites(ctx, c)
	return nil
}

// withFate adds the value of [credentialsFlag] to a change, whose preview has the parameters query.
func (ch change) withFate(fate string, query ...string) change {
	if fate != "" {
		ch.form.Set("credentials", fate)
	}
	if fate == "delete" {
		ch.preview = remote.Query(append(query, "credentials", fate)...)
	}
	return ch
}
