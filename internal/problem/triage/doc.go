// Package triage keeps what people have decided about problems: silences and resolutions.
//
// Both are commands of the log, so all members know them and a restart keeps them. They belong to one
// site and are in no backup, because they describe the present.
//
// [State] and [Desk] are safe for concurrent use.
//
// # Design
//
//   - A silence needs write permission for all open problems that it selects. Unless its author may write the
//     whole scope, it stores the author's permissions and covers only what they allow. Otherwise a user could
//     hide another team's outage in advance. Revoking those permissions does not end the silence.
//   - A silence of one problem covers its incident, until that gets more severe. Its namespace only says who sees the silence.
//   - A silence for a host covers a problem only if all lost instances were on that host.
//   - The end of a problem that was sent is always sent too, because a pager must close its incident.
//   - A drained member is silenced by the flag that it publishes, which needs neither the log nor a login. A
//     member that starts meanwhile counts the 10 minutes anew.
//   - The binary embeds the time zones (450 KB) for images without them. A silence also stores its zone's
//     offset, for members that do not know the zone.
package triage
