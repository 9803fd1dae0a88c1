// Package activesettings keeps the settings that are in force for the tasks of the leader, so that an election
// never changes what a cluster does.
//
// Each member has its own values, from its flags and file. The log has one record of the values in
// force, and the leader acts on these. The leader asks all members for their own values, and changes a
// setting in the record when all voters have the same new value. For example, while three members are
// restarted with a new backup-to:
//
//	own values     in force
//	old old old    old
//	new old old    old, even if the first member leads
//	new new new    new
//
// Two changes may be the result of a forgotten flag, and wait for an operator: the end of the
// encryption of backups, and the return to the default name of the site. The record is in no backup.
//
// [State] is the record, and [Keeper] changes it. Both are safe for concurrent use.
//
// # Design
//
// Refusing members with other settings would make every change need a full stop. Settings that exist only in
// the log would escape the review of files and charts. A majority's value would depend on which members run.
// The cost of unanimity is that a change needs "rollcall settings apply" while a voter is down.
//
//   - The first record does not wait for agreement, which might never come. It prefers a value to the
//     default, because the default is more likely a forgotten flag. Backups, site replication and
//     notifications wait up to 10 s for this record.
//   - Credentials and target URLs stay out of the log, so a leader that lacks a target hands over.
//   - A restored server has no record, so the backup scheduler also refuses to end encryption without a
//     confirmation.
//   - Package sites guards follow-except and follow-accounts, because only a comparison with the primary
//     shows what a change removes.
package activesettings
