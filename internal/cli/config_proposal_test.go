package cli

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
)

func TestCopyUndoesNoHotfix(t *testing.T) {
	t.Parallel()
	// "dev=A" publishes a content, "dev-" deletes, and "dev>prod" copies. The last copy is from dev to prod.
	for _, tt := range []struct {
		name, steps string
		undoes      bool
	}{
		{"a proposal", "prod=A prod>dev dev=B", false},
		{"a hotfix since the proposal", "prod=A prod>dev dev=B prod=H", true},
		{"a hotfix that was taken back", "prod=A prod>dev dev=B prod=H prod=A", false},
		{"a proposal that was begun again", "prod=A prod>dev dev=B prod=H dev- prod>dev dev=C", false},
		{"another proposal came first", "prod=A prod>dev prod>test dev=B test=C test>prod", true},
		{"a rollback since the second proposal", "prod=A prod>dev dev=B dev>prod dev- prod>dev dev=C prod=A", true},
		{"a first copy", "prod=A prod=B dev=C", false},
		{"daily promotions", "dev=A dev>prod dev=B dev=C dev>prod dev>prod dev=A dev>prod dev=D", false},
		{"promotions by way of test", "dev=A dev>prod dev=B dev>test test>prod dev=C", false},
		{"a hotfix between promotions", "dev=A dev>prod dev=B prod=H", true},
		{"a hotfix that dev has too", "dev=A dev>prod prod=H dev=H dev=B", false},
		{"an equal hotfix", "dev=A dev>prod prod=H dev=H", false},
		{"a hotfix that dev had long ago", "dev=H dev=A dev>prod prod=H dev=B", true},
		{"a promotion beyond dev's history", "dev=A dev>prod dev=B dev>prod dev=1 dev=2 dev=3 dev=4 dev=5 dev=6 dev=7 dev=8", false},
		{"a hotfix beyond dev's history", "dev=A dev>prod prod=H dev=1 dev=2 dev=3 dev=4 dev=5 dev=6 dev=7 dev=8", true},
		{"a proposal beyond prod's history", "prod=A prod>dev dev=B prod=1 prod=2 prod=3 prod=4 prod=5 prod=6 prod=7 prod=8", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w := newWorkplace(t, func(c *server.Config) { c.Configs.HistoryVersions = 6 }).with("ROLLCALL_NAMESPACE=")
			for step := range strings.FieldsSeq(tt.steps) {
				if group, content, ok := strings.Cut(step, "="); ok {
					w.pipe(content, "config publish "+group+"/o", exitOK)
				} else if from, to, ok := strings.Cut(step, ">"); ok {
					w.run("config copy --overwrite "+from+"/o "+to+"/o", exitOK)
				} else {
					w.run("config delete "+strings.TrimSuffix(step, "-")+"/o", exitOK)
				}
			}
			last := "config copy dev/o prod/o --overwrite"
			if tt.undoes {
				hotfix := w.run("config get prod/o", exitOK).stdout
				w.run(last, exitFailed, "would undo", "was published by", "--overwrite-newer")
				w.run(last+" --dry-run", exitFailed, "-"+hotfix, "would undo")
				w.wantContent("prod/o", hotfix)
				last += "-newer"
			}
			w.run(last, exitOK)
			w.wantContent("prod/o", w.run("config get dev/o", exitOK).stdout)
		})
	}
}

func TestCopyTakesOnlyTheReviewedProposal(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, "the-first-password" })
	w.write("password", "the-first-password")
	as := func(user string) *workplace {
		return w.with("ROLLCALL_USER="+user, "ROLLCALL_PASSWORD_FILE="+w.words("@password")[0])
	}
	bob, alice := as("nacos"), as("alice")
	for _, line := range []string{
		"namespaces add prod", "namespaces add review", "users add alice --new-password-file @password", "roles add proposers alice",
		"permissions add proposers r prod:*:config/*", "permissions add proposers rw review:*:config/*",
	} {
		bob.run(line, exitOK)
	}
	const accept = "config copy -n review o.yaml --to-namespace prod --overwrite"
	bob.pipe("ttl: 30\n", "config publish o.yaml", exitOK)
	alice.run("config copy o.yaml --to-namespace review", exitOK)
	alice.run("config set-key -n review o.yaml ttl=60", exitOK)
	bob.run(accept+" --dry-run", exitDiffers, "+ttl: 60", "--overwrite --if-version 2 o.yaml prod/DEFAULT_GROUP/o.yaml")

	alice.run("config set-key -n review o.yaml ttl=0", exitOK)
	bob.run(accept, exitFailed, `proposal by "alice"`, "--dry-run")
	bob.run(accept+"-newer", exitFailed, `proposal by "alice"`)
	bob.run(accept+" --if-version 2", exitFailed, "is at version 3")
	bob.run(accept+" --if-version 0", exitUsage, "--if-version")
	bob.run("config copy -n review o.yaml --to-namespace prod --key ttl --if-version 2", exitFailed, "is at version 3")
	bob.wantContent("o.yaml", "ttl: 30\n")
	bob.run("config copy -n review --overwrite --if-version 3 o.yaml prod/DEFAULT_GROUP/o.yaml", exitOK, "updated")
	bob.wantContent("o.yaml", "ttl: 0\n")

	// A source that stays and is copied again is an environment, which a pipeline promotes without a review.
	alice.run("config set-key -n review o.yaml ttl=90", exitOK)
	bob.run(accept, exitOK, "updated")
}

func TestDryRunPrintsTheCommandWithItsFlags(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	before := moment(t)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.run("config copy o.yaml p.yaml --dry-run -m it's --force -w --observe 1s --skip-sites=false", exitDiffers,
		`config copy --force --message 'it'\''s' --observe 1s --wait --if-version 1 o.yaml prod/DEFAULT_GROUP/p.yaml`)
	w.run("config copy o.yaml p.yaml --dry-run", exitDiffers, "config copy --if-version 1 o.yaml")
	w.run("config rollback --dry-run -m why --wait --to "+before, exitDiffers, "config rollback --message why --wait --yes --to 20")
	w.run("config rollback -m why --to "+before, exitFailed, "config rollback --message why --yes --to 20")
	w.run("config rollback -m why --yes --to "+before, exitOK, "to undo this: rollcall config rollback --to 20")
}
