package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

const (
	// shownAdditions limits the listed differences that lose nothing.
	shownAdditions = 20
	// copyWait is how long `sites follow` waits for the copy, and copyCheck how often it asks.
	copyWait  = 10 * time.Minute
	copyCheck = 200 * time.Millisecond
)

func promoteCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "promote",
		Short: "Make this follower the primary site",
		Long: `Promote this site to primary, so that it accepts changes. The site permanently stops following, even
if you restart it with --follow. Configurations that exist only at this site are kept.

The command objects in these cases:
  - The current primary is reachable and has different data.
  - Replication had already stopped before the primary became unreachable.
  - This site has not copied the primary's data yet.`,
		Example: `  rollcall sites promote --dry-run
  rollcall sites promote`,
		Args: program.Args(0, 0),
	}
	dryRun := cmd.Flags().Bool("dry-run", false, "Show how this site differs from the primary, and change nothing.")
	consent := remote.NewConsent(p, cmd, "sites promote")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, _ []string) error {
		return consent.Change(func(accepted confirm.Accepted) error {
			var plan opsv1.SitePlan
			form := consent.AddTo(remote.Query("dryRun", strconv.FormatBool(*dryRun)), "force")
			if err := c.Submit(ctx, http.MethodPost, "/sites/promote", form, &plan); err != nil {
				return err
			}
			found := objectionsOf(&plan)
			refusal := confirm.Check(found, accepted)
			if refusal == nil && !plan.Done && !*dryRun { // a member of v1.4 knows no accept
				refusal = fmt.Errorf("site %s was not promoted, because %s; ask an upgraded member", plan.Site, table.Printable(plan.Refusal))
			}
			if err := c.Show(plan, func(w io.Writer) { writePromotion(w, &plan, refusal == nil && *dryRun) }); err != nil {
				return err
			}
			for _, text := range plan.Access {
				fmt.Fprintln(c.Notes, "note: "+table.Printable(text))
			}
			if *dryRun && refusal != nil { // scripts ask with a dry run whether the promotion is safe
				consent.Preview(found)
				return fmt.Errorf("site %s would not be promoted", plan.Site)
			}
			return refusal
		})
	})
}

// objectionsOf returns the objections of a plan. A member of v1.4 sends only the facts behind them.
func objectionsOf(plan *opsv1.SitePlan) []confirm.Objection {
	isLoss := func(d opsv1.SiteDifference) bool {
		return d.OnlyHere || d.Kind != "configuration" && d.Change != opsv1.SiteAdd
	}
	switch {
	case len(plan.Objections) > 0:
	case plan.Refusal != "":
		return []confirm.Objection{{Kind: confirm.MissingChanges, Why: phrase.Plain(plan.Refusal)}}
	case slices.ContainsFunc(plan.Differences, isLoss):
		return []confirm.Objection{{Kind: confirm.SiteData, Why: phrase.Plain("this site would lose the data that is listed above")}}
	}
	return remote.Objections(plan.Objections)
}

func writePromotion(w io.Writer, plan *opsv1.SitePlan, isAccepted bool) {
	primary := cmp.Or(plan.Primary, plan.URL)
	switch {
	case plan.Unknown != "":
		fmt.Fprintf(w, "Site %s cannot be compared with site %s: %s\n", plan.Site, primary, table.Printable(plan.Unknown))
		writeLack(w, plan)
	case len(plan.Differences) == 0:
		fmt.Fprintf(w, "Site %s has every change of site %s.\n", plan.Site, primary)
	default:
		fmt.Fprintf(w, "Site %s has not copied these changes of site %s:\n", plan.Site, primary)
		writeDifferences(w, plan)
	}
	writeOwn(w, plan)
	switch {
	case plan.Done:
		fmt.Fprintf(w, "Site %s is now the primary. Start site %s and all other sites with --follow set to the address of site %s.\n", plan.Site, primary, plan.Site)
		fmt.Fprintln(w, "If authentication is on, those sites also need --site-token-file. If this site replicated the accounts, they can reuse its token.")
		if plan.Unknown == "" {
			fmt.Fprintf(w, "Until it is restarted with --follow, site %s still accepts changes. Site %s does not receive them.\n", primary, plan.Site)
		}
	case isAccepted:
		fmt.Fprintf(w, "Dry run: site %s would become the primary.\n", plan.Site)
	}
}

// writeLack says what a site lacks that cannot be compared with its primary.
func writeLack(w io.Writer, plan *opsv1.SitePlan) {
	switch {
	case plan.CurrentAt == 0 && plan.Refusal != "":
		fmt.Fprintf(w, "Site %s may never have replicated from the primary, so any of the primary's changes may be missing.\n", plan.Site)
	case plan.Stopped != "":
		fmt.Fprintf(w, "Site %s was last up to date %s, and is missing any later changes.\n", plan.Site, ago(plan.CurrentAt))
	default:
		fmt.Fprintf(w, "The last contact was %s. Site %s is missing any later changes.\n", ago(cmp.Or(plan.CurrentAt, plan.LastContact)), plan.Site)
	}
	if plan.Stopped != "" {
		fmt.Fprintf(w, "Replication had stopped while the primary was still reachable: %s\n", table.Printable(plan.Stopped))
	}
}

// writeOwn says what a promotion does with the configurations that only this site has.
func writeOwn(w io.Writer, plan *opsv1.SitePlan) {
	own := plan.Own
	if own == nil {
		return
	}
	if own.Stay {
		fmt.Fprintf(w, "Site %s keeps %s local:\n", plan.Site, textvalue.Count(own.Count, "configuration"))
	} else {
		fmt.Fprintf(w, "As the primary, site %s will also replicate %s that no other site has:\n", plan.Site, textvalue.Count(own.Count, "configuration"))
	}
	for _, name := range own.Names {
		fmt.Fprintln(w, "  "+table.Printable(name))
	}
	if more := own.Count - len(own.Names); more > 0 {
		fmt.Fprintf(w, "  and %d more; `rollcall config list -n '*' --json` marks them as onlyHere\n", more)
	}
}

// writeRevoked lists what was revoked at this site and is valid at the primary.
func writeRevoked(w io.Writer, plan *opsv1.SitePlan) {
	if len(plan.Revoked) == 0 {
		return
	}
	commands := map[string]string{
		"user": "users delete", "password": "users password", "sessions": "users logout", "role": "roles delete", "permission": "permissions delete",
		"access key": "keys delete", "token": "tokens delete", "certificate": "certificates delete",
	}
	fmt.Fprintf(w, "\nSite %s still accepts these credentials and permissions, which site %s has revoked:\n", plan.Primary, plan.Site)
	table.Row(w, "KIND", "NAME", "AT "+strings.ToUpper(plan.Site), "TO REVOKE IT AT "+strings.ToUpper(plan.Primary))
	for _, r := range plan.Revoked {
		here := "stays revoked"
		if !r.Lasts {
			here = "becomes valid again"
		}
		table.Row(w, r.Kind, strings.Join(r.Names, " "), here, program.CommandLine(commands[r.Kind], []string{"--server", plan.URL}, r.Names...))
	}
	if more := plan.TotalRevoked - len(plan.Revoked); more > 0 {
		fmt.Fprintf(w, "and %d more; revoke these, and run the command again\n", more)
	}
}

func followCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "follow",
		Short: "Preview and confirm replication from the primary site",
		Long: `Show what replication from the primary site (--follow) would change at this site, and begin it.
The command objects to each loss of this site's own data. Replaced and deleted configurations stay
available in the history.

A site pauses replication until you run this command in these cases:
  - The site used to be a primary.
  - The site or its primary was restored from a backup.
  - Another site has become the primary.
  - The initial copy or a changed setting would replace the site's data.

The command compares all content, so you can also use --dry-run to check that two sites are in sync.`,
		Example: `  rollcall sites follow --dry-run
  rollcall sites follow`,
		Args: program.Args(0, 0),
	}
	dryRun := cmd.Flags().Bool("dry-run", false, "Show what would change, and change nothing.")
	consent := remote.NewConsent(p, cmd, "sites follow")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, _ []string) error {
		var plan opsv1.SitePlan
		if err := c.Submit(ctx, http.MethodPost, "/sites/follow", nil, &plan); err != nil {
			return err
		}
		showPlan := func() error {
			return c.Show(plan, func(w io.Writer) {
				writeFollowing(w, &plan)
				writeRevoked(w, &plan)
			})
		}
		found := objectionsOf(&plan)
		if *dryRun || !c.JSON || len(consent.Accepted().Open(found)) > 0 {
			if err := showPlan(); err != nil {
				return err
			}
		}
		if *dryRun {
			consent.Preview(found)
			return nil
		}
		err := consent.Change(func(accepted confirm.Accepted) error {
			if err := confirm.Check(found, accepted); err != nil {
				return err
			}
			form := url.Values{"epoch": {plan.Epoch}, "accept": accepted}
			if !accepted.CoversAll(confirm.SiteData) {
				form.Set("ifPlan", plan.Plan)
			}
			return c.Submit(ctx, http.MethodPost, "/sites/follow", form, new(opsv1.SitePlan))
		})
		if err != nil {
			return err
		}
		if err := awaitCopy(ctx, c); err != nil {
			return fmt.Errorf("site %s follows site %s, but has not copied all data yet: %w", plan.Site, plan.Primary, err)
		}
		plan.Done = true
		return c.Show(plan, func(w io.Writer) {
			fmt.Fprintf(w, "Site %s follows site %s, and has all its changes.\n", plan.Site, plan.Primary)
		})
	})
}

// awaitCopy waits until a follower is current. It gives up if the link has failed for some seconds: a
// shorter failure may be from before the confirmation.
func awaitCopy(ctx context.Context, c *remote.Client) error {
	const patience = 15 * time.Second
	ctx, cancel := context.WithTimeoutCause(ctx, copyWait, errors.New("copying continues; watch it with `rollcall sites`"))
	defer cancel()
	ticker := time.NewTicker(copyCheck)
	defer ticker.Stop()
	worked := time.Now()
	for {
		var status opsv1.Sites
		if err := c.Get(ctx, "/sites", nil, &status); err != nil {
			return err
		}
		l := cmp.Or(status.Primary, &opsv1.SiteLink{State: opsv1.LinkUnknown})
		switch {
		case l.State == opsv1.LinkCurrent:
			return nil
		case l.State == opsv1.LinkBehind:
			worked = time.Now()
		case time.Since(worked) > patience:
			return errors.New(table.Printable(cmp.Or(l.Detail, "the state of the link is "+l.State)))
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func writeFollowing(w io.Writer, plan *opsv1.SitePlan) {
	if len(plan.Differences) == 0 {
		fmt.Fprintf(w, "Following site %s changes nothing at site %s.\n", plan.Primary, plan.Site)
		return
	}
	fmt.Fprintf(w, "Following site %s makes these changes at site %s:\n", plan.Primary, plan.Site)
	writeDifferences(w, plan)
	if plan.OnlyHere > 0 {
		fmt.Fprintf(w, "Content that exists only at site %s is kept in that site's history; see `rollcall config history`.\n", plan.Site)
	}
}

func writeDifferences(w io.Writer, plan *opsv1.SitePlan) {
	table.Row(w, "CHANGE", "KIND", "NAME", "NOTE")
	shown := 0
	additions := 0
	for _, d := range plan.Differences {
		if d.Change == opsv1.SiteAdd && d.Kind == "configuration" {
			additions++
			if additions > shownAdditions {
				break
			}
		}
		note := "-"
		if d.OnlyHere {
			note = "content only at " + plan.Site
		}
		table.Row(w, d.Change, d.Kind, d.Name, note)
		shown++
	}
	if more := plan.Added + plan.Replaced + plan.Removed - shown; more > 0 {
		fmt.Fprintf(w, "and %d more; --json lists up to 1,000\n", more)
	}
	fmt.Fprintf(w, "%d to add, %d to replace, %d to remove\n", plan.Added, plan.Replaced, plan.Removed)
}
