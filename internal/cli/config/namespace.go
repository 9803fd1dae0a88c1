package config

import (
	"context"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// checkNamespace returns an error if the first configurations are about to go to a namespace that
// is probably mistyped: it was not created and is not in use, although it resembles a namespace, or
// others were created. On a server where nobody creates namespaces, it only prints a note.
func (s *session) checkNamespace(ctx context.Context, id string) error {
	why, unknown := s.WhyNoNamespace(ctx, id)
	if !unknown {
		return nil
	}
	if s.isInUse(ctx, id) {
		if why != "" {
			s.note("note: %s", why)
		}
		return nil
	}
	create := program.CommandLine("namespaces add", nil, id)
	if why != "" {
		return fmt.Errorf("%s; nothing was changed", why)
	}
	if created, _ := s.Namespaces(ctx); len(created) > 1 { // the first is public
		return fmt.Errorf("there is no namespace %s; see `rollcall namespaces`, or create the namespace with `%s`", table.Printable(id), create)
	}
	s.note("note: namespace %s has not been created; to create it, run `%s`", id, create)
	return nil
}

// isInUse reports whether a namespace has configurations or services.
func (s *session) isInUse(ctx context.Context, id string) bool {
	var all opsv1.Namespaces
	if err := s.ask(ctx, "/namespaces", nil, &all); err == nil {
		return slices.ContainsFunc(all.Namespaces, func(n opsv1.Namespace) bool { return n.ID == id })
	}
	other := *s
	other.Client = new(*s.Client)
	other.Namespace = id
	other.group = ""
	return !other.seemsEmpty(ctx)
}
