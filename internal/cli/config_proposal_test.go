package cli

import (
	"testing"

	"github.com/rollcall-registry/rollcall/server"
)

func TestCopyUndoesNoHotfix(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, func(c *server.Config) { c.Configs.HistoryVersions = 2 })
	const promote = "config copy dev/o.yaml prod/o.yaml --overwrite"
	w.pipe("pool: 10\n", "config publish dev/o.yaml", exitOK)
	w.run(promote+" -m release-41", exitOK)
	w.run("config copy prod/o.yaml review/o.yaml", exitOK)
	w.run("config set-key review/o.yaml pool=99", exitOK)
	w.run("config copy review/o.yaml prod/o.yaml --overwrite", exitOK)
	for _, ttl := range []string{"1", "2", "3", "4"} {
		w.run("config set-key dev/o.yaml --add ttl="+ttl, exitOK)
	}
	w.run(promote, exitFailed, "would undo prod/prod/o.yaml v2", "has changed pool", "--accept 'hotfix prod/prod/o.yaml@2'")
	w.run(promote+" --dry-run", exitFailed, "-pool: 99", "would undo", "--overwrite --if-version 5 --accept")
	w.run(promote+" --accept hotfix --dry-run", exitDiffers, "--accept hotfix --overwrite --if-version 5")

	// A key that was carried before is no hotfix.
	w.run("config copy dev/o.yaml prod/o.yaml --key ttl", exitOK)
	w.run("config set-key dev/o.yaml pool=99 ttl=5", exitOK)
	w.run(promote, exitOK, "updated")

	w.run("config rollback prod/o.yaml", exitOK)
	w.run(promote, exitFailed, "has rolled back version 4")
	w.run(promote+"-newer", exitOK)
	w.wantContent("prod/o.yaml", "pool: 99\nttl: 5\n")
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
	bob.run(accept+" --if-version 2", exitFailed, "is at version 3")
	bob.run(accept+" --if-version 0", exitUsage, "--if-version")
	bob.run("config copy -n review o.yaml --to-namespace prod --key ttl --if-version 2", exitFailed, "is at version 3")
	bob.wantContent("o.yaml", "ttl: 30\n")
	bob.run("config copy -n review --overwrite --if-version 3 o.yaml prod/DEFAULT_GROUP/o.yaml", exitOK, "updated")
	bob.wantContent("o.yaml", "ttl: 0\n")
}

func TestDryRunPrintsTheCommandWithItsFlags(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	before := moment(t)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.run("config copy o.yaml p.yaml --dry-run -m it's --force -w --observe 1s --skip-sites=false", exitDiffers,
		`config copy --force --message 'it'\''s' --observe 1s --wait --if-version 1 o.yaml prod/DEFAULT_GROUP/p.yaml`)
	w.run("config copy o.yaml p.yaml --dry-run", exitDiffers, "config copy --if-version 1 o.yaml")
	w.run("config rollback --dry-run -m why --wait --to "+before, exitDiffers, "config rollback --message why --wait --accept 'emptied-namespace prod@")
	w.run("config rollback -m why --to "+before, exitFailed, "config rollback -m why --to 20", "--accept 'emptied-namespace prod@")
	w.run("config rollback -m why --yes --to "+before, exitOK, "to undo this: rollcall config rollback --to 20")
}
