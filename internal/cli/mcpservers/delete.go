package mcpservers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/mcp"
)

func deleteCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete NAME [VERSION]",
		Short: "Delete an MCP server or one of its versions",
		Long: `Delete one version of an MCP server, or all versions, with their tools and fixed addresses. If you
delete the latest version, the one that was added last becomes the latest. A provider that starts
releases its version again.

The command objects to each version that it would delete.`,
		Example: `  rollcall mcp delete weather 1.0.0
  rollcall mcp delete --accept 'mcp-deletion public/weather@*' weather`,
		Args:              program.NonEmptyArgs(1, 2),
		ValidArgsFunction: completeName(p),
	}
	consent := remote.NewConsent(p, cmd, "mcp delete")
	return remote.Guard(command(p, cmd, func(ctx context.Context, s session, args []string) error {
		version := versionIn(args)
		server, err := s.find(ctx, args[0])
		if isNotFound(err) {
			return s.deleteRemains(ctx, consent, args, err)
		} else if err != nil {
			return err
		}
		// The route accepts an unknown version. An imported server can have versions that it does not list.
		if version != "" && !slices.Contains(server.versions, version) {
			if _, err := s.get(ctx, server.id, server.name, version); isNotFound(err) {
				return s.deleteRemains(ctx, consent, args, err)
			} else if err != nil {
				return err
			}
		}
		what := describeDeletion(server, version)
		query := remote.Query("mcpId", server.id, "mcpName", server.name, "version", version)
		versions := server.versions
		if version != "" {
			versions = []string{version}
		}
		found := mcp.DeletionObjections(s.NamespaceID(), s.ShownNames().Of(s.NamespaceID()), server.name, server.latest, versions)
		if err := acceptAll(consent, found); err != nil {
			return err
		}
		if !consent.Accepted().CoversAll(confirm.MCPDeletion) {
			query.Set("ifPlan", mcp.PlanOf(server.id, server.versions))
		}
		if _, err := s.call(ctx, http.MethodDelete, route, query); err != nil {
			return err
		}
		done := outcome{Done: "deleted", Name: server.name, Version: version}
		switch rest, err := s.find(ctx, server.name); {
		case err != nil: // no version is left
		case rest.id == server.id:
			done.Latest = rest.latest
		default:
			s.note("another MCP server has the name %s, and clients now get that one; see `%s`", server.name, s.Hint("mcp show", nil, server.name))
		}
		if done.Latest != "" && done.Latest != server.latest {
			return s.report(done, "deleted %s; the latest version is now %s", what, done.Latest)
		}
		return s.report(done, "deleted %s", what)
	}), remote.FlagNamespace)
}

// deleteRemains deletes the fixed addresses that a failed publish or deletion has left of a server or version.
// It returns notFound if there are none.
func (s session) deleteRemains(ctx context.Context, consent *remote.Consent, args []string, notFound error) error {
	name, version := args[0], versionIn(args)
	remains := func() (found []string) {
		all, _ := s.Services(ctx, mcp.EndpointGroup)
		for i := range all.Services {
			rest, ok := strings.CutPrefix(all.Services[i].Service.Service, name+"::")
			if ok && (rest == version || version == "" && !strings.Contains(rest, "::")) {
				found = append(found, rest)
			}
		}
		return found
	}
	before := remains()
	if len(before) == 0 {
		return notFound
	}
	found := mcp.DeletionObjections(s.NamespaceID(), "", name, "", before)
	for i := range found {
		found[i].Why = phrase.Plain("the fixed addresses that remain of " + found[i].Subject + " would be deleted")
	}
	if err := acceptAll(consent, found); err != nil {
		return err
	}
	if _, err := s.get(ctx, "", name, version); !isNotFound(err) {
		return cmp.Or(err, errors.New("nothing was deleted, because somebody has just published it"))
	}
	if _, err := s.call(ctx, http.MethodDelete, route, remote.Query("mcpName", name, "version", version)); err != nil {
		return err
	}
	deleted := len(before) - len(remains())
	if deleted <= 0 { // providers have registered there
		return notFound
	}
	return s.report(outcome{Done: "deleted", Name: name, Version: version}, "deleted the fixed addresses that remained of %s of %s",
		textvalue.Count(deleted, "version"), name)
}

func describeDeletion(server summary, version string) string {
	switch {
	case version == "" || slices.Equal(server.versions, []string{version}):
		return fmt.Sprintf("the MCP server %s with %s", server.name, textvalue.Count(len(server.versions), "version"))
	case version == server.latest:
		return fmt.Sprintf("version %s, the latest, of the MCP server %s", version, server.name)
	}
	return fmt.Sprintf("version %s of the MCP server %s", version, server.name)
}

// acceptAll returns nil once the user has accepted some objections.
func acceptAll(consent *remote.Consent, found []confirm.Objection) error {
	return consent.Change(func(accepted confirm.Accepted) error { return confirm.Check(found, accepted) })
}
