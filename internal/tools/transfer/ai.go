package transfer

import (
	"context"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// aiRegistry names the entries of the source's AI registry, all of which stay behind.
func (r *run) aiRegistry(ctx context.Context, namespaces []string) (err error) {
	if r.Namespaces == nil {
		namespaces, err = r.from.AINamespaces(ctx, namespaces)
		if admin.Refused(err) {
			r.unknown(KindAI, "*", err.Error())
		} else if err != nil {
			return err
		}
	}
	for _, namespace := range namespaces {
		for _, kind := range admin.AIKinds() {
			name := namespace + "/" + kind.Name
			count, err := r.from.CountAI(ctx, namespace, kind)
			noun := kind.Noun
			if count > 1 {
				noun += "s"
			}
			switch {
			case admin.Refused(err):
				r.unknown(KindAI, name, err.Error())
			case err != nil:
				return err
			case count > 0:
				r.needsDecision(KindAI, name, fmt.Sprintf("%s has %d %s, which Rollcall will not serve, because it has no AI registry. "+
					"Keep Nacos for these clients, or verify with --accept '%s %s'", r.from.Name, count, noun, KindAI, name))
			}
		}
	}
	return nil
}
