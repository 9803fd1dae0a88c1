package registry

import "iter"

// recordSet holds the records that a connection owns. Each record has a place in it, which
// starts at 1 and stays the same until the record is removed. The record's [ownership] stores
// the place, so that a removal needs no search. A map would take three times the memory.
type recordSet struct {
	places []*record // nil where a place is free
	free   []uint32
}

func (s *recordSet) len() int { return len(s.places) - len(s.free) }

// add adds a record and returns its place.
func (s *recordSet) add(r *record) (place uint32) {
	if n := len(s.free); n > 0 {
		place = s.free[n-1]
		s.free = s.free[:n-1]
		s.places[place-1] = r
		return place
	}
	s.places = append(s.places, r)
	return uint32(len(s.places))
}

// remove removes the record at a place. It returns false if the record is not there.
func (s *recordSet) remove(r *record, place uint32) bool {
	if place == 0 || int(place) > len(s.places) || s.places[place-1] != r {
		return false
	}
	s.places[place-1] = nil
	s.free = append(s.free, place)
	if s.len() == 0 {
		*s = recordSet{}
	}
	return true
}

// all returns the records in no order.
func (s *recordSet) all() iter.Seq[*record] {
	return func(yield func(*record) bool) {
		for _, r := range s.places {
			if r != nil && !yield(r) {
				return
			}
		}
	}
}
