package sqldump

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Nacos 3 serves the default namespace only from the tenant_id "public". For a return to Nacos 2, it
// keeps a copy of each row under the empty tenant_id. Nacos 3.3, or a setting, ends the updates of these
// copies. They are then outdated, or belong to deleted configurations.

// copyAuthor is the src_user of the rows that Nacos 3 has copied, in either direction.
const copyAuthor = "nacos_namespace_migrate"

func (r *row) isCopy() bool { return r.values["src_user"] == copyAuthor }

// servedByNacos3 reports whether Nacos 3 has taken over a table. The author of a copy alone does not show that: a table
// without rows of "public" was edited or exported since, and Nacos 3 copies all its rows again when it starts.
func servedByNacos3(rows []*row) bool {
	isPublic := func(r *row) bool { return r.values["tenant_id"] == "public" }
	return slices.ContainsFunc(rows, (*row).isCopy) && slices.ContainsFunc(rows, isPublic)
}

// mayBeNewerThan reports whether the dump shows that r was changed after other, or states times that cannot be compared.
func (r *row) mayBeNewerThan(other *row) bool {
	ours, theirs := r.values["gmt_modified"], other.values["gmt_modified"]
	if ours == "" || theirs == "" || ours == theirs {
		return false
	}
	return r.modified().IsZero() || r.modified().After(other.modified())
}

// modified returns the time of the last change, or the zero time if the dump does not state it in a known form.
func (r *row) modified() time.Time {
	text := strings.NewReplacer("/", "-", "T", " ", "Z", "").Replace(r.values["gmt_modified"])
	for _, layout := range []string{"2006-1-2 15:4:5", "2006-1-2 15:4", "2006-1-2"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at
		}
	}
	return time.Time{}
}

// withoutDeadRows removes the rows with an empty tenant_id that are out of use in a database of Nacos 3.
// It leaves the pairs that need a choice to [Dump.withoutTwins].
func (d *Dump) withoutDeadRows(rows []*row, prefer Side) []*row {
	served := map[catalog.Key]*row{}
	for _, r := range rows {
		if r.side() == PublicSide {
			served[r.key()] = r
		}
	}
	dead := map[*row]bool{}
	leaveOut := func(r *row, reason string) {
		dead[r] = true
		d.Skipped = append(d.Skipped, Skipped{r.name(), "Nacos 3 does not serve this row with an empty tenant_id, and " + reason})
	}
	equalCopies := 0
	for _, r := range rows {
		switch partner := served[r.key()]; {
		case r.side() == PublicSide:
		case partner == nil && (prefer == PublicSide || prefer == "" && r.isCopy()):
			leaveOut(r, "the configuration no longer exists in \"public\"; `rollcall config import --prefer empty` takes it")
		case partner == nil:
			d.Notes = append(d.Notes, r.name()+" has only a row with an empty tenant_id, which Nacos 3 does not serve. "+
				"The configuration may have been deleted; `rollcall config import --prefer public` leaves it out")
		case partner.values["content"] == r.values["content"]:
			equalCopies++
			if partner.isCopy() && !r.isCopy() { // a copy can lack the attributes of its original
				dead[partner] = true
			} else {
				dead[r] = true
			}
		case prefer == EmptySide:
			d.Notes = append(d.Notes, r.name()+` may be outdated: Nacos 3 has used this database, and serves the row with the tenant_id "public" instead`)
		case r.isCopy() || !r.mayBeNewerThan(partner): // a newer row may come from a return to Nacos 2
			leaveOut(r, fmt.Sprintf(`the row of "public" in line %d replaces it`, partner.line))
		}
	}
	if equalCopies > 0 {
		name := fmt.Sprintf("the duplicate rows of Nacos 3 (%d)", equalCopies)
		d.Skipped = append(d.Skipped, Skipped{name, `their content is the same under the tenant_id "" and "public"`})
	}
	return slices.DeleteFunc(rows, func(r *row) bool { return dead[r] })
}
