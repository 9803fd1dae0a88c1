package server

import (
	"crypto/x509"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestLostNameOutlastsARestartUntilItIsResolved(t *testing.T) {
	t.Parallel()
	authority, dir := certstest.NewAuthority(t), t.TempDir()
	cert, key := authority.IssueWith(t, 1, func(*x509.Certificate) {}).Write(t, dir)
	var configs []Config
	m := newTeam(t, 3, func(cfg *Config) {
		cfg.TLS.Files.Cert, cfg.TLS.Files.Key = cert, key
		configs = append(configs, *cfg)
	})
	restart := func() {
		m.stops[2]()
		m.start(2, configs[2])
		m.await(2)
	}
	authority.IssueWith(t, 2, func(c *x509.Certificate) { c.DNSNames = nil }).Write(t, dir)
	if got, err := Check(configs[2]); err != nil || !strings.Contains(got, "warning: tls.cert: the certificate is no longer valid for localhost") {
		t.Errorf("the check says %q, %v; want a warning about the name", got, err)
	}
	m.members[0].certs.Reload()
	m.members[1].certs.Reload()
	restart()
	monitor := m.members[0].components.Load().problems
	var open []problem.Problem
	waittest.Until(t, "each member has the problem", func() bool {
		open = slices.DeleteFunc(slices.Clone(monitor.List().Problems), func(p problem.Problem) bool { return p.Kind != opsv1.KindCertificate })
		return len(open) == len(m.members)
	})
	waittest.Until(t, "each member has accepted its certificate", func() bool {
		_, _, _ = m.try(0, "POST", "/rollcall/v1/problems/resolve?problem=tls.cert") // it fails during an election, and after its success
		return !slices.ContainsFunc(m.members, func(s *Server) bool { return len(s.certs.Losses()) > 0 })
	})
	for _, p := range open {
		if end := monitor.List().Ends[p.ID()]; end.Reason != problem.Resolved {
			t.Errorf("%s has the end %+v, want resolved", p.ID(), end)
		}
	}
	restart()
	if got := m.members[2].certs.Losses(); len(got) > 0 {
		t.Errorf("got %+v after a restart, want no loss", got)
	}
}
