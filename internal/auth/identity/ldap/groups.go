package ldap

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"

	"github.com/rollcall-registry/rollcall/internal/auth"
)

// groupDNs returns the DNs of the entries that a search has found.
func groupDNs(found *goldap.SearchResult) (groups []*goldap.DN, err error) {
	for _, group := range found.Entries {
		dn, err := goldap.ParseDN(group.DN)
		if err != nil || len(dn.RDNs) == 0 {
			return nil, fmt.Errorf("the group %q has no valid DN", group.DN)
		}
		groups = append(groups, dn)
	}
	return groups, nil
}

func nameOf(group *goldap.DN) string { return group.RDNs[0].Attributes[0].Value }

// standardGroups has the alternatives of a filter for the groups of the usual schemas, also those without members.
const standardGroups = "(member=*)(uniqueMember=*)(memberUid=*)(objectClass=group)(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)" +
	"(objectClass=groupOfMembers)(objectClass=groupOfURLs)(objectClass=posixGroup)"

// memberTerm matches a term of ldap.group-filter that names the user, and captures its attribute.
var memberTerm = regexp.MustCompile(`\(([\w.;-]+)[^()]*\{(?:dn|user)\}`)

// namesakeFilter returns a filter for the groups with the name of group, which has the given object classes. Users, computers and
// units are often named like groups, and do not count. For other schemas, an entry is also a group if it shares a class with group,
// or has an attribute in which ldap.group-filter looks for the user.
func (d *Directory) namesakeFilter(group *goldap.DN, classes []string) string {
	kinds := []string{standardGroups}
	for _, class := range classes {
		if !strings.EqualFold(class, "top") {
			kinds = append(kinds, "(objectClass="+goldap.EscapeFilter(class)+")")
		}
	}
	for _, match := range memberTerm.FindAllStringSubmatch(d.cfg.GroupFilter, -1) {
		kinds = append(kinds, "("+match[1]+"=*)")
	}
	return fmt.Sprintf("(&(|(cn=%[1]s)(ou=%[1]s)(%[2]s=%[1]s))(|%[3]s))",
		goldap.EscapeFilter(nameOf(group)), goldap.EscapeFilter(group.RDNs[0].Attributes[0].Type), strings.Join(kinds, ""))
}

// namesake returns the DN of a group that has the name of group and is not among a user's groups, or "".
// The setting ldap.roles may mean that one. It does not search for names that have no role.
func (d *Directory) namesake(conn *goldap.Conn, group *goldap.DN, classes []string, ofUser []*goldap.DN) (string, error) {
	name := nameOf(group)
	if len(auth.RoleMap(d.cfg.Roles).Roles(func(mapped string) bool { return strings.EqualFold(mapped, name) })) == 0 {
		return "", nil
	}
	base := cmp.Or(d.cfg.GroupBase, d.cfg.Base)
	filter := d.namesakeFilter(group, classes)
	found, err := conn.Search(&goldap.SearchRequest{BaseDN: base, Scope: goldap.ScopeWholeSubtree, Filter: filter, Attributes: []string{noAttributes}})
	if err != nil {
		return "", fmt.Errorf("search for groups named %q below %q: %w", name, base, err)
	}
	all, err := groupDNs(found)
	for i, other := range all {
		if strings.EqualFold(nameOf(other), name) && !slices.ContainsFunc(ofUser, other.EqualFold) {
			return found.Entries[i].DN, nil
		}
	}
	return "", err
}
