package migrate

import (
	"context"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// warnOfOpenTarget warns if the source shows its configurations only after a login, and the target to everybody.
func warnOfOpenTarget(ctx context.Context, source *remote.Client, target *admin.Server) {
	if self, err := target.Self(ctx); err != nil || self.Auth || source.Login == nil {
		return
	}
	anonymous, done := source.Source(source.Servers, nil).Admin(0)
	defer done()
	if _, err := anonymous.CountConfigs(ctx, admin.Public); admin.Denied(err) {
		fmt.Fprintf(source.Notes, "warning: %s requires a login, but %s does not. Everybody who can reach Rollcall can read, change and delete "+
			"all configurations and instances. To prevent that, start Rollcall with --auth=on, and import the accounts\n", anonymous.Name, target.Name)
	}
}
