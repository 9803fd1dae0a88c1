// Package cluster has the commands about servers: their health, members and switches.
package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/server"
)

func MembersCommand(p *program.Process) *cobra.Command {
	list := remote.Command(p, &cobra.Command{
		Use:   "members",
		Short: "List the servers of a cluster, remove or drain one",
		Long: `List the servers of a cluster as one of them sees it: who leads, who votes, and how
many entries of the log each has yet to apply.`,
		Example: `  rollcall members
  rollcall members drain 3f2a91
  rollcall members remove 3f2a91`,
		Args: program.Args(0, 0),
	}, func(ctx context.Context, c *remote.Client, _ []string) error { return listMembers(ctx, c) })
	remove := remote.Command(p, &cobra.Command{
		Use:   "remove ID",
		Short: "Take a member out of the cluster for good",
		Long: `Take a member out of the cluster for good: it cannot come back with its data. The
beginning of its ID is enough. The call is refused when the other members would have no
majority.`,
		Args: program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		return changeMember(ctx, c, args[0], http.MethodDelete, "", "removed")
	})
	drain := remote.Command(p, &cobra.Command{
		Use:   "drain [ID]",
		Short: "Hand the clients and the leadership of a member over, before it is restarted",
		Long: `Ask the gRPC clients of a member to connect to others, close the connections of those
that do not, and let another member lead. The command ends when the clients have gone. The
beginning of the ID is enough. Without an ID, it drains the server that is asked.`,
		Args: program.Args(0, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		return changeMember(ctx, c, strings.Join(args, ""), http.MethodPost, "/drain", "drained")
	})
	list.AddCommand(remove, drain, recoverCommand(p))
	return list
}

// recoverCommand works on the data directory of a stopped server.
func recoverCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover --data-dir DIRECTORY --voters ID,...",
		Short: "Go on with the members that are left, after most of them are lost for good",
		Long: `Go on with the members that are left, after most voters of a cluster are lost for good.
Stop all servers, run this for the data directory of each that is left, with the same
list, and start them again.

Changes that only the lost members had are gone. Never start a lost member with its old
data again: it could form a second cluster with other lost ones.`,
		Example: `  rollcall members recover --data-dir rollcall-data --voters 3f2a...,91c0...`,
		Args:    program.Args(0, 0),
	}
	dir := cmd.Flags().String("data-dir", server.DefaultConfig().DataDir, "The data directory of the stopped server.")
	voters := cmd.Flags().StringSlice("voters", nil, "The whole IDs of all members that are left. `rollcall members` and the log name them.")
	cmd.RunE = func(*cobra.Command, []string) error {
		if len(*voters) == 0 {
			return program.Usagef("members recover: --voters names nobody")
		}
		cfg := server.DefaultConfig()
		cfg.DataDir = *dir
		if err := server.RecoverMembers(cfg, *voters, slog.New(slog.NewTextHandler(p.Stderr, nil))); err != nil {
			return err
		}
		_, err := fmt.Fprintf(p.Stdout, "%s: the voters are now %s; start the servers when this is done for all of them\n", *dir, strings.Join(*voters, ", "))
		return err
	}
	return cmd
}

func listMembers(ctx context.Context, c *remote.Client) error {
	var all opsv1.Members
	if err := c.Get(ctx, "/members", nil, &all); err != nil {
		return err
	}
	return c.Show(all, func(w io.Writer) {
		table.Row(w, "ID", "SERVER", "ADDRESS", "ROLE", "STATE", "LAG", "SEEN")
		for _, m := range all.Members {
			seen := "never"
			if m.Seen > 0 {
				seen = time.Since(time.UnixMilli(m.Seen)).Round(time.Second).String() + " ago"
			}
			state := m.State
			if m.Drained && state == "up" {
				state = "drained"
			}
			table.Row(w, cmp.Or(m.ID, "-"), m.Server, cmp.Or(m.Address, "-"), m.Role, state, fmt.Sprint(m.Lag), seen)
		}
		if all.Leader == "" && len(all.Members) > 0 && all.Members[0].Role != "standalone" {
			fmt.Fprintln(c.Notes, "this member has no contact with a leader, and gets no changes of the others")
		}
		if all.Provisional > 0 {
			fmt.Fprintf(c.Notes, "%d changes are on this member only, and are proposed to the others again\n", all.Provisional)
		}
	})
}

// findMember returns the whole ID of the member whose ID begins with text, or that of the asked
// server if text is empty.
func findMember(ctx context.Context, c *remote.Client, text string) (string, error) {
	var all opsv1.Members
	if err := c.Get(ctx, "/members", nil, &all); err != nil {
		return "", err
	}
	var found []string
	for _, m := range all.Members {
		if m.ID != "" && strings.HasPrefix(m.ID, text) && (text != "" || m.Self) {
			found = append(found, m.ID)
		}
	}
	if text == "" && len(found) == 0 {
		return "", errors.New("the server is not a member of a cluster")
	}
	if len(found) != 1 {
		return "", fmt.Errorf("%d members have an ID that begins with %q; `rollcall members` lists them", len(found), text)
	}
	return found[0], nil
}

func changeMember(ctx context.Context, c *remote.Client, text, method, call, done string) error {
	id, err := findMember(ctx, c, text)
	if err != nil {
		return err
	}
	body, err := c.Do(ctx, method, remote.OperatorAPI+"/members/"+url.PathEscape(id)+call, nil)
	if err != nil {
		return err
	}
	defer body.Close()
	var drained opsv1.MemberDrained
	if err := json.NewDecoder(body).Decode(&drained); err != nil {
		return c.ReadError(ctx, err)
	}
	return c.Show(map[string]any{"done": done, "member": id, "clients": drained.Clients}, func(w io.Writer) {
		fmt.Fprintf(w, "%s member %s", done, id)
		if drained.Clients > 0 {
			fmt.Fprintf(w, ", %d clients were asked to go to others", drained.Clients)
		}
		fmt.Fprintln(w)
	})
}
