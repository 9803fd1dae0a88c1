package configs

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// ImportPolicy says what [Store.Import] does with a key that exists.
type ImportPolicy uint8

// The policies of an import or clone in Nacos.
const (
	// StopAtExisting stores only the changes before the first key that exists.
	StopAtExisting ImportPolicy = iota
	SkipExisting
	OverwriteExisting
)

// Imported is the result of [Store.Import].
type Imported struct {
	Stored int
	// StoppedAt is the first key that exists, under [StopAtExisting]; otherwise nil.
	StoppedAt *catalog.Key
	// Skipped has the other keys that were not stored, in the order of the request.
	Skipped []catalog.Key
}

// Import is [Store.Write] with a policy for keys that exist. All changes that the policy lets through take
// effect together. Its errors are those of Write and [Store.CheckCurrent].
func (s *Store) Import(ctx context.Context, r Request, policy ImportPolicy) (Imported, error) {
	for i := range r.Changes {
		// StopAtExisting needs it too, for a key that is created after the check below.
		r.Changes[i].KeepExisting = policy != OverwriteExisting
	}
	var result Imported
	var rest []catalog.Change
	if policy == StopAtExisting {
		if err := s.CheckCurrent(ctx); err != nil {
			return Imported{}, err
		}
		for i, change := range r.Changes {
			if s.Peek(change.Key).Live("") != nil {
				result.StoppedAt = new(change.Key)
				rest = r.Changes[i+1:]
				r.Changes = r.Changes[:i]
				break
			}
		}
	}
	outcomes, err := s.Write(ctx, r)
	if err != nil {
		return Imported{}, err
	}
	for _, o := range outcomes {
		if o.Op == catalog.Skipped {
			result.Skipped = append(result.Skipped, o.Key)
		} else {
			result.Stored++
		}
	}
	for _, change := range rest {
		result.Skipped = append(result.Skipped, change.Key)
	}
	return result, nil
}
