package monitoring

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

// certificateNotice is how long before its expiry a certificate causes a warning.
const certificateNotice = 14 * 24 * time.Hour

// Warner finds the problems of a server that need an operator's attention.
type Warner struct {
	Dir        *datadir.Dir
	Log        *state.Log
	Configs    *configs.Store
	Node       *cluster.Node    // nil on a standalone server
	Certs      *certs.Files     // nil without TLS
	Authorizer *auth.Authorizer // nil if clients need not log in
}

// Warnings returns the current problems in the form of the overview. See also [Warner.Problems].
func (w Warner) Warnings() []opsv1.Warning {
	return slices.Concat(w.storageWarnings(), w.memberWarnings(), w.configWarnings(), w.certificateWarnings(), w.loginWarnings())
}

func (w Warner) storageWarnings() []opsv1.Warning {
	var list []opsv1.Warning
	if err := cmp.Or(w.Dir.ReadOnly(), w.Log.Health()); err != nil {
		list = append(list, opsv1.Warning{Kind: opsv1.WarnDurable, Text: "persistent data cannot be changed: " + err.Error()})
	}
	if space, err := w.Dir.Space(); err == nil && space.Low() {
		list = append(list, opsv1.Warning{
			Kind: opsv1.WarnDisk, Free: space.Free,
			Text: fmt.Sprintf("%d MiB are free on the disk of the data directory; persistent changes are refused when it is full", space.Free>>20),
		})
	}
	return list
}

func (w Warner) loginWarnings() (list []opsv1.Warning) {
	for _, text := range w.Authorizer.Warnings() {
		list = append(list, opsv1.Warning{Kind: opsv1.WarnLogin, Text: text})
	}
	return list
}

func (w Warner) certificateWarnings() (list []opsv1.Warning) {
	if w.Certs == nil {
		return nil
	}
	if end := w.Certs.NotAfter(); time.Until(end) < certificateNotice {
		list = append(list, opsv1.Warning{
			Kind: opsv1.WarnCertificate, Time: end.UnixMilli(), Text: "the certificate of the server is valid until " + end.UTC().Format(time.RFC3339),
		})
	}
	return list
}

// memberWarnings returns the problems of the members of the cluster.
func (w Warner) memberWarnings() (list []opsv1.Warning) {
	if w.Node == nil {
		return nil
	}
	for _, m := range w.Node.Known().Members {
		for _, problem := range m.Problems {
			if problem.Kind == opsv1.ProblemDiskSpace {
				continue // it has a warning of its own
			}
			list = append(list, opsv1.Warning{Kind: opsv1.WarnMember, Text: "member " + cmp.Or(m.Server, m.Address) + ": " + problem.Text})
		}
	}
	return list
}

// nearLimit is a limit for configurations of which 80 % or more is used.
type nearLimit struct {
	setting string
	percent int64
}

func (w Warner) nearLimits() (list []nearLimit) {
	stats := w.Configs.Stats()
	cfg := w.Configs.Config()
	check := func(setting string, used, limit int64) {
		if percent := 100 * used / limit; percent >= 80 {
			list = append(list, nearLimit{setting, percent})
		}
	}
	check("configs.max-total", stats.Total(), cfg.MaxTotal)
	check("configs.max-count", int64(stats.Configs), int64(cfg.MaxCount))
	check("configs.max-listens", int64(stats.ListenQuota), int64(cfg.MaxListens))
	return list
}

func (w Warner) configWarnings() (list []opsv1.Warning) {
	for _, l := range w.nearLimits() {
		list = append(list, opsv1.Warning{
			Kind: opsv1.WarnConfigLimit, Text: fmt.Sprintf("configurations use %d%% of %s; at 100%%, requests that add to it are refused", l.percent, l.setting),
		})
	}
	return list
}
