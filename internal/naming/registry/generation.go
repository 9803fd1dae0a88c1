package registry

import "strconv"

// Generation is the major version of Nacos whose rules apply where 1.x and 2.x give one call different meanings.
type Generation int

const (
	// Generation1 has the rules of Nacos 1.4.8. It applies to data that names no generation.
	Generation1 Generation = 1
	// Generation2 has the rules of Nacos 2.5.1.
	Generation2 Generation = 2
)

// IsValid reports whether g is a known generation.
func (g Generation) IsValid() bool { return g == Generation1 || g == Generation2 }

// Policy returns how the v1 API applies the protect threshold.
func (g Generation) Policy() Policy {
	if g == Generation2 {
		return PolicyV2
	}
	return PolicyV1
}

// StoredGeneration is the generation that the data names.
type StoredGeneration struct {
	Value Generation `json:"value"`
	// Tentative is true at a new follower site that has not heard from its primary yet.
	Tentative bool `json:"tentative,omitempty"`
}

// SetGenerationName is the name of [SetGeneration] in the log. Members that know it also know
// [Deregister.KeepsValues].
const SetGenerationName = "set-generation"

// SetGeneration is a durable command: it stores the generation.
type SetGeneration struct {
	Meta
	StoredGeneration
	// IfUndecided makes the command do nothing if the data has a generation that is not tentative.
	IfUndecided bool `json:"ifUndecided,omitempty"`
}

func (c *SetGeneration) apply(s *Store) (Result, error) {
	if stored, ok := s.StoredGeneration(); c.IfUndecided && ok && !stored.Tentative {
		return Result{}, nil
	}
	before := s.Generation()
	s.generation.Store(new(c.StoredGeneration))
	if c.Value != before {
		s.sink.Emit(&Event{Kind: SwitchSet, At: c.At, Cause: c.Cause, Detail: "nacos-generation=" + strconv.Itoa(int(c.Value))})
	}
	return Result{}, nil
}

// Generation returns the generation in force.
func (s *Store) Generation() Generation {
	stored, _ := s.StoredGeneration()
	return stored.Value
}

// StoredGeneration returns the generation in force. ok is false if the data names none.
func (s *Store) StoredGeneration() (g StoredGeneration, ok bool) {
	if stored := s.generation.Load(); stored != nil {
		return *stored, true
	}
	return StoredGeneration{Value: Generation1}, false
}

// generation returns the generation that a snapshot names, or nil.
func (snap *Snapshot) generation() *StoredGeneration {
	for i := range snap.entries {
		if e := snap.entries[i].Switches; e != nil {
			return e.Generation
		}
	}
	return nil
}
