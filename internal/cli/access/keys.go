package access

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// KeysCommand returns `rollcall keys`.
func KeysCommand(p *program.Process) *cobra.Command {
	rotate := remote.Command(p, &cobra.Command{
		Use:   "rotate",
		Short: "Rotate the keys that sign sessions and seal values",
		Long: `Create a new key for signing the sessions of users. Sessions signed with the previous key
stay valid until the next rotation.

If values are sealed, also create the key that seals from now on. The older sealing keys stay, because
stored versions and files in git need them.`,
		Example: `  rollcall keys rotate`,
		Args:    program.Args(0, 0),
	}, func(ctx context.Context, c *remote.Client, _ []string) error {
		return submitChange(ctx, c, http.MethodPost, "/signing-keys", nil, "renewed the signing key, and the sealing key if there is one")
	})
	remote.Guard(rotate)
	return listing(p, &cobra.Command{
		Use:   "keys",
		Short: "List, add and delete access keys; rotate the signing key",
		Long: `List the access keys with their last use on any member. A key is in use while a gRPC connection that
signed with it is open, and for two minutes after an HTTP request. Members forget the uses when they stop.
The use is unknown for two minutes after a member's start, while a member does not answer, and if a
follower site accepts the key too.`,
		Example: `  rollcall keys
  rollcall keys add billing`,
	}, "List the access keys", listKeys, addKeyCommand(p), deleteKeyCommand(p), rotate)
}

func addKeyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add USER",
		Short: "Create an access key for a user and print it",
		Long: `Create an access key for a user, and print it. Clients use the key to sign their requests. The
secret is shown only once.`,
		Example: `  rollcall keys add billing`,
		Args:    program.Args(1, 1),
	}
	region := cmd.Flags().String("region", "", "The region ID that clients use with this key, if any.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		p.ProtectOutput()
		var key opsv1.AccessKey
		if err := c.Submit(ctx, http.MethodPost, "/access-keys", url.Values{"user": {args[0]}, "region": {*region}}, &key); err != nil {
			return err
		}
		return c.Show(key, func(w io.Writer) { fmt.Fprintf(w, "accessKey=%s\nsecretKey=%s\n", key.ID, key.Secret) })
	})
}

func deleteKeyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete ID",
		Short: "Delete an access key",
		Long: `Delete an access key. If clients use the key, or its use is unknown, the command asks first on a
terminal. In a script it only warns, because after a leak the thief is such a client. The command also
says which credentials of the user stay valid.

Instances that were registered with the key can still get calls. After a leak, take the thief's
instances out of traffic with "rollcall drain --keep IP".`,
		Example: `  rollcall keys delete ID`,
		Args:    program.Args(1, 1),
	}
	consent := remote.NewConsent(p, cmd, "keys delete")
	return remote.Guard(remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		id := args[0]
		return change{
			method: http.MethodDelete, path: "/access-keys/" + url.PathEscape(id), form: url.Values{},
			preview: remote.Query("of", "delete-key", "id", id), done: "deleted access key " + id,
		}.revoke(ctx, p, c, consent)
	}))
}

func listKeys(ctx context.Context, c *remote.Client) error {
	var list opsv1.AccessKeys
	if err := c.Get(ctx, "/access-keys", nil, &list); err != nil {
		return err
	}
	if c.JSON {
		c.NoteUnanswered(list.Unanswered)
	} else {
		var uses []*opsv1.KeyUse
		for _, k := range list.AccessKeys {
			uses = append(uses, k.Use)
		}
		noteKnowledge(c, uses)
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "ACCESS KEY", "USER", "REGION", "LAST USE", "CLIENTS")
		for _, k := range list.AccessKeys {
			table.Row(w, k.ID, k.User, k.Region, describeUse(c, k.Use), nameKeyClients(k.Use, maxNamed))
		}
	})
}
