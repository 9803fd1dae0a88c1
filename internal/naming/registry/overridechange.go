package registry

import (
	"cmp"
	"slices"
)

// OverrideField names a field of an [Override].
type OverrideField string

// The fields that can be overridden.
const (
	FieldWeight   OverrideField = "weight"
	FieldEnabled  OverrideField = "enabled"
	FieldApp      OverrideField = "app"
	FieldMetadata OverrideField = "metadata"
	// FieldDrain also stands for an operator's weight of 0, because v0.4.0 stored a drain in that form.
	FieldDrain OverrideField = "drain"
)

// ChangeOverride is a durable command: it changes the overrides of instances field
// by field, so that two operators who change different fields at the same time
// both succeed. The instances need not be there: after a restart the durable log is
// applied before the ephemeral instances are back.
//
// An override that has no field left ends.
type ChangeOverride struct {
	Meta
	Service ServiceKey       `json:"service"`
	Entries []OverrideChange `json:"entries"`
}

// OverrideChange changes the override of one instance.
type OverrideChange struct {
	Target InstanceKey `json:"target"`
	// End names the fields whose override ends, EndKeys the keys of metadata.
	End     []OverrideField `json:"end,omitempty"`
	EndKeys []string        `json:"endKeys,omitempty"`
	// EndRestart is the ID of a restart whose drain ends, or is replaced by the drain in Set.
	EndRestart string `json:"endRestart,omitempty"`
	// Set holds the fields that are overridden from now on. Its Extra and Hidden are
	// added to those that are there; its Metadata is not used.
	Set Override `json:"set,omitzero"`
}

// IsZero reports whether the change changes nothing.
func (c *OverrideChange) IsZero() bool {
	return len(c.End) == 0 && len(c.EndKeys) == 0 && c.EndRestart == "" && c.Set.IsZero()
}

func (c *ChangeOverride) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for i := range c.Entries {
		s.changeOverride(sh, c.Service, &c.Entries[i], c.Meta)
	}
	return Result{}, nil
}

// changeOverride applies a change to the override of one instance. The caller holds the shard's lock.
func (s *Store) changeOverride(sh *shard, key ServiceKey, c *OverrideChange, m Meta) {
	target := c.Target.identity()
	var next Override
	if have := sh.override(key, target); have != nil {
		next = have.Override
	}
	next.change(c)
	s.replaceOverride(sh, key, target, next, m)
}

// HasZeroWeight reports whether an operator has set the weight to 0.
func (o *Override) HasZeroWeight() bool { return o.Weight != nil && *o.Weight == 0 }

// change ends and sets the fields that c names. What o points to stays as it is,
// because readers may hold it.
func (o *Override) change(c *OverrideChange) {
	for _, field := range c.End {
		switch field {
		case FieldWeight:
			o.Weight = nil
		case FieldEnabled:
			o.Enabled = nil
		case FieldApp:
			o.App = nil
		case FieldMetadata:
			o.Metadata = nil
			o.Extra = nil
			o.Hidden = nil
		case FieldDrain:
			o.Drain = nil
			if o.HasZeroWeight() {
				o.Weight = nil
			}
		}
	}
	if c.Set.Drain != nil {
		o.Drain = o.Drain.Extend(c.Set.Drain)
	}
	if c.EndRestart != "" && c.EndRestart == o.Drain.RestartID() {
		o.Drain = o.Drain.Plain
	}
	if c.Set.Weight != nil {
		o.Weight = c.Set.Weight
	}
	if c.Set.Enabled != nil {
		o.Enabled = c.Set.Enabled
	}
	if c.Set.App != nil {
		o.App = c.Set.App
	}
	o.changeOrigins(c)
	o.changeMetadata(c)
}

// changeOrigins keeps the first origin of a state for as long as that state lasts.
func (o *Override) changeOrigins(c *OverrideChange) {
	o.DisabledBy = cmp.Or(o.DisabledBy, c.Set.DisabledBy)
	if !o.disables() {
		o.DisabledBy = nil
	}
	o.ZeroedBy = cmp.Or(o.ZeroedBy, c.Set.ZeroedBy)
	if !o.HasZeroWeight() {
		o.ZeroedBy = nil
	}
}

func (o *Override) changeMetadata(c *OverrideChange) {
	var extra Metadata
	if o.Extra != nil {
		extra = *o.Extra
	}
	hidden := slices.Clone(o.Hidden)
	end := func(keys []string) {
		extra = extra.Without(keys...)
		hidden = slices.DeleteFunc(hidden, func(key string) bool { return slices.Contains(keys, key) })
	}
	end(c.EndKeys)
	if c.Set.Extra != nil {
		end(slices.Sorted(c.Set.Extra.Keys()))
		extra = extra.With(*c.Set.Extra)
	}
	if len(c.Set.Hidden) > 0 {
		end(c.Set.Hidden)
		hidden = append(hidden, c.Set.Hidden...)
		slices.Sort(hidden)
	}
	o.Extra = nil
	o.Hidden = nil
	if extra != "" {
		o.Extra = &extra
	}
	if len(hidden) > 0 {
		o.Hidden = hidden
	}
}
