// Package inforce keeps the settings that are in force for the tasks of the leader, so that an election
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
package inforce
