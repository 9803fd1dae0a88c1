package ops

import (
	"cmp"
	"context"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/activesettings"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// ClusterSettings are the settings in force for the tasks of the leader; see package activesettings.
type ClusterSettings interface {
	// List returns all settings. It does no I/O.
	List() opsv1.Settings
	// Apply puts the values of a member into force, and waits for the commit or the end of ctx.
	Apply(ctx context.Context, order activesettings.Order, cause command.Cause) (opsv1.Settings, []confirm.Objection, error)
}

// settingsInForce answers GET /rollcall/v1/settings.
func (a *API) settingsInForce(x *httpd.Exchange) (any, error) { return a.cfg.Settings.List(), nil }

// applySettings answers POST /rollcall/v1/settings/apply. Parameters: member, only, dryRun, accept.
func (a *API) applySettings(x *httpd.Exchange) (any, error) {
	p := x.Params()
	accepted, acceptErr := opswire.Accept(p, opswire.Accepts("confirm", confirm.Setting, confirm.BackupConflict))
	dryRun, dryRunErr := opswire.Boolean(p, "dryRun")
	if err := cmp.Or(acceptErr, dryRunErr); err != nil {
		return nil, err
	}
	order := activesettings.Order{Member: p.Optional("member", ""), Accepted: accepted, DryRun: dryRun, Only: p.Optional("only", "")}
	applied, found, err := a.cfg.Settings.Apply(x.Context(), order, cause(x, "apply settings"))
	applied.Objections = opswire.Objections(found)
	return applied, err
}
