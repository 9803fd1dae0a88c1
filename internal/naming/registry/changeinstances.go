package registry

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// ChangeInstances is a durable command: one action of an operator. It changes overrides field by field, like
// [ChangeOverride], but in any number of services, and it adds or ends marks.
type ChangeInstances struct {
	Meta
	Changes []InstanceChange `json:"changes,omitempty"`
	// SkipMissing leaves out the changes whose instance is missing. Otherwise the whole command is refused.
	SkipMissing bool `json:"skipMissing,omitempty"`
	// SetMark adds a mark, or replaces the one with its key.
	SetMark  *Mark     `json:"setMark,omitempty"`
	EndMarks []MarkKey `json:"endMarks,omitempty"`
}

// InstanceChange changes the override of one instance.
type InstanceChange struct {
	Service ServiceKey `json:"service"`
	OverrideChange
	Requires Requirement `json:"requires,omitempty"`
}

// Requirement says which registration an instance must have when the log applies a change. Only registrations
// that are in the log can be required, because a replay must have the same result.
type Requirement string

// The requirements. The zero value requires nothing.
const (
	// RequirePersistent is for a standalone server, whose log has no ephemeral instances.
	RequirePersistent Requirement = "persistent"
	// RequireAny is for a cluster, whose log has registrations of all kinds.
	RequireAny Requirement = "any"
)

// isMissing reports whether a store lacks the registration that the change requires.
func (e *InstanceChange) isMissing(s *Store) bool {
	return e.Requires == RequirePersistent && !s.HasOwner(e.Service, e.Target, OwnerDurable) ||
		e.Requires == RequireAny && !s.Presence(e.Service, e.Target).Instance
}

func (c *ChangeInstances) apply(s *Store) (Result, error) {
	return c.applyWithLimit(s, func(*Mark) bool { return true }) // log entries of v0.5.0 have one limit for all namespaces
}

// applyWithLimit applies the command. sharesLimit selects the marks that count towards [MaxMarks] with SetMark.
func (c *ChangeInstances) applyWithLimit(s *Store, sharesLimit func(*Mark) bool) (Result, error) {
	var changes []*InstanceChange
	for i := range c.Changes {
		e := &c.Changes[i]
		switch {
		case !e.isMissing(s):
			changes = append(changes, e)
		case !c.SkipMissing:
			return Result{}, InstanceMissing(e.Service, e.Target)
		}
	}
	marks := s.Marks()
	counted := 0
	if c.SetMark != nil {
		marks = s.withMark(*c.SetMark)
		for _, m := range marks {
			if sharesLimit(m) {
				counted++
			}
		}
	}
	if counted > MaxMarks {
		return Result{}, command.Refusal(command.LimitExceeded, "", "",
			phrase.New("too-many-marks", "%{limit}d addresses are in maintenance, which is the limit; end some with `rollcall undrain`",
				"已有 {limit} 个地址处于维护中，已达上限；请用 `rollcall undrain` 结束其中一些。", MaxMarks))
	}
	for _, e := range changes {
		sh := s.shard(e.Service)
		sh.mu.Lock()
		s.changeOverride(sh, e.Service, &e.OverrideChange, c.Meta)
		sh.mu.Unlock()
	}
	s.setMarks(slices.DeleteFunc(marks, func(m *Mark) bool { return slices.Contains(c.EndMarks, m.MarkKey) }), c.Meta)
	return Result{}, nil
}

// InstanceMissing returns the refusal of a change whose instance is not registered.
func InstanceMissing(key ServiceKey, target InstanceKey) error {
	return command.Refusal(command.InstanceNotFound, "instance", target.IP,
		phrase.New("instance-not-found", "there is no instance %{ip}s, port %{port}d, in cluster %s of %s, namespace %s",
			"实例 {ip}（端口 {port}）已不存在。", target.IP, target.Port, target.Cluster, key.Grouped(), key.Namespace))
}
