package sqldump

import (
	"cmp"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Side chooses between the rows with an empty tenant_id and those with the tenant_id "public". Nacos 2
// keeps them apart, Nacos 3 has each row twice, and Rollcall has one namespace for both.
type Side string

// The values of a [Side].
const (
	EmptySide  Side = "empty"
	PublicSide Side = "public"
)

// TwinsError is returned for a dump that has two contents for some names, if no [Side] is chosen.
type TwinsError struct {
	// Pairs describes the two rows of each name.
	Pairs []string
}

func (e *TwinsError) Error() string {
	return fmt.Sprintf(`some configurations (%d) have conflicting rows with tenant_id "" and "public". Rollcall treats both as the same namespace`, len(e.Pairs))
}

// withoutTwins returns one row for each configuration.
func (d *Dump) withoutTwins(rows []*row, prefer Side) ([]*row, error) {
	var kept []*row
	var pairs []string
	places := map[catalog.Key]int{}
	for _, r := range rows {
		place, seen := places[r.key()]
		if !seen {
			places[r.key()] = len(kept)
			kept = append(kept, r)
			continue
		}
		twin := kept[place]
		switch {
		case twin.values["content"] == r.values["content"], configs.CheckKey(r.key()) != nil:
		case twin.side() == r.side():
			return nil, &Error{r.line, fmt.Sprintf("%.300q has different content in line %d; remove one of the two rows", r.key(), twin.line)}
		case prefer == "":
			pairs = append(pairs, fmt.Sprintf("%.300s: %s; %s", r.key(), twin.describe(), r.describe()))
		default:
			dropped := r
			if r.side() == prefer {
				kept[place] = r
				dropped = twin
			}
			d.Skipped = append(d.Skipped, Skipped{dropped.name(), fmt.Sprintf("it has the tenant_id %q, and a duplicate row with another tenant_id is preferred", dropped.values["tenant_id"])})
		}
	}
	if len(pairs) > 0 {
		return nil, &TwinsError{pairs}
	}
	return kept, nil
}

func (r *row) side() Side {
	if r.values["tenant_id"] == "" {
		return EmptySide
	}
	return PublicSide
}

// describe returns what tells a row from its twin, without the content.
func (r *row) describe() string {
	changed := cmp.Or(r.values["gmt_modified"], "at an unknown time")
	return fmt.Sprintf("tenant_id %q in line %d, %d bytes, changed %.30s", r.values["tenant_id"], r.line, len(r.values["content"]), changed)
}
