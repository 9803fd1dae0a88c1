// Package upgrade checks that Rollcall can open the data directories of earlier versions.
//
// testdata/format-N has the durable data of format N, and testdata/format-N.ndjson the expected
// export. These directories are never edited. A change that can no longer read one of them needs a
// new format with a migration, and a directory for it:
//
//	go test -tags integration ./test/upgrade -update
//
// creates the directory of the current format.
//
// testdata/released-N is the complete data directory of a released server of format N that was
// killed: durable data in a snapshot and in the log, ephemeral instances, the history, and
// overrides by operators. The released program wrote it. TestReleasedDirectoriesOpen lists its
// content.
//
// testdata/released-N-accounts.zip has what the released program wrote with authentication on: the
// directories of a standalone server and of members of a cluster, each stopped and killed, a backup,
// and the tokens and keys that belong to them. The members' history is left out. From format 2 on, the
// data includes configurations.
//
// testdata/released-2-sites.zip has what an earlier record.sh made the last release of format 2 write: the
// directories and backups of a primary site, its follower and a cluster, and encrypted scheduled
// backups. The primary and the cluster have a notification that is still to be sent.
//
// testdata/released-3.zip has the same from v0.4.0, which wrote format 3, and also silences, settings in
// force, ephemeral instances, overrides, a drained host, and the directory that wrote the scheduled
// backups. Its primary site is the standalone server of the tests with accounts.
//
// testdata/released-4.zip has the same from v0.5.0, which wrote format 4, and also a machine in maintenance
// and an application that must run.
//
// testdata/released-5.zip has the same from v0.6.0, which wrote format 5. Its scheduled backups have nacos-generation 2.
//
// testdata/released-6.zip has the same from v0.7.0, which wrote format 6, and also an erased version, a port with two
// entries, the audit trail and compressed files of the history.
//
// testdata/released-7.zip has the same from v0.8.0, which wrote format 7.
//
// testdata/released-8.zip has the same from v1.1.0-rc.1, which wrote format 8, and also a network in maintenance,
// a past problem, and two sessions of the console, one of which has logged out.
//
// testdata/released-8-facts.zip has what record-facts.sh made v1.4.0 write: the facts for which format 9 has fields, in
// a log, in a snapshot and in a backup.
//
// testdata/released-9.zip has the same as released-8.zip from v1.5.0, which wrote format 9, and also a sealed value
// and the base of an applied configuration.
package upgrade
