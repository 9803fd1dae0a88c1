// Package sites connects the clusters of several data centres. One site is the primary. The others
// follow it: they copy its namespaces, configurations and accounts, and serve them read-only.
//
//   - [State] is the replicated record of a site: its role, and how far it has copied. Its commands
//     also apply the copied data to the other domains, so both change together.
//   - [Site] answers followers ([Site.Admit], [Site.Await], [Site.Changes]), pulls from the primary
//     while its server is the leader ([Site.Run]), and has the operations of administrators.
//   - [Client] sends requests to other sites.
//
// Package fallback copies instances. Permissions and HTTP routes are left to the front-end. All types
// are safe for concurrent use. docs/decisions/0032-sites.md has the reasons for the design.
package sites
