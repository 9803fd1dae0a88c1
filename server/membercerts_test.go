package server_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestMembersReloadAndWatchTheirCertificates(t *testing.T) {
	t.Parallel()
	authority, dir := certstest.NewAuthority(t), t.TempDir()
	ca := certstest.WriteFile(t, filepath.Join(dir, "ca.pem"), authority.PEM())
	cert, key := authority.Issue(t, 1, time.Now().Add(time.Hour)).Write(t, dir)
	var cfg server.Config
	withCertificate := func(c *server.Config) {
		c.Cluster.CA, c.Cluster.Cert, c.Cluster.Key = ca, cert, key
		cfg = *c
	}
	first := servertest.NewCluster(t, 1, withCertificate)[0]
	operator := newCaller(t, first)
	hasProblem := func() bool {
		_, problems, _ := operator.do(http.MethodGet, "/rollcall/v1/problems", nil)
		return strings.Contains(problems, "cannot reload cluster-cert")
	}

	authority = certstest.NewAuthority(t)
	authority.Issue(t, 2, time.Now().Add(time.Hour)).Write(t, dir)
	first.Reload(cfg)
	waittest.Until(t, "the certificate of an unknown authority is a problem", hasProblem)

	certstest.WriteFile(t, ca, authority.PEM())
	first.Reload(cfg)
	running := cfg.Cluster
	// This member knows only the new authority. It becomes ready once both members have connected to each other.
	servertest.NewCluster(t, 1, withCertificate, func(c *server.Config) {
		c.Cluster.Secret, c.Cluster.Join = running.Secret, []string{running.Listen}
	})
}
