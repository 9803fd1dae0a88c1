package monitoring

import (
	"crypto/x509"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
)

const day = 24 * time.Hour

// warnerOf returns a warner whose tls.cert is pair, and the folder of the files.
func warnerOf(t *testing.T, pair certstest.Pair) (w Warner, dir string) {
	t.Helper()
	dir = t.TempDir()
	var cfg certs.Config
	cfg.Cert, cfg.Key = pair.Write(t, dir)
	w.Certs = certs.NewSet(slog.New(slog.DiscardHandler))
	if _, err := w.Certs.Load(cfg.Source()); err != nil {
		t.Fatal(err)
	}
	return w, dir
}

// wantSeverity checks that the warner has one problem of a severity, or none if want is empty.
func wantSeverity(t *testing.T, when string, w Warner, want problem.Severity) (p problem.Problem) {
	t.Helper()
	list := w.certificateProblems()
	if len(list) > 0 {
		p = list[0]
	}
	if len(list) > 1 || p.Severity != want {
		t.Errorf("%s: got %+v, want the severity %q", when, list, want)
	}
	return p
}

func TestNoticeFollowsTheLifetimeOfACertificate(t *testing.T) {
	for lifetime, notice := range map[time.Duration]time.Duration{
		20 * time.Minute: 5 * time.Minute, day: 6 * time.Hour, 6 * day: 36 * time.Hour, 90 * day: 14 * day, 825 * day: 14 * day,
	} {
		t.Run(lifetime.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, _ := warnerOf(t, certstest.NewAuthority(t).IssueFor(t, 1, time.Now(), time.Now().Add(lifetime)))
				wantSeverity(t, "just issued", w, "")
				time.Sleep(lifetime - notice - time.Second)
				wantSeverity(t, "before the notice", w, "")
				time.Sleep(time.Second)
				advice := wantSeverity(t, "overdue", w, problem.Warning).Advice
				if !strings.Contains(advice.EN, "must trust the new one before") || !strings.Contains(advice.ZH, "先让客户端信任") {
					t.Errorf("the advice %q does not say that clients must trust a self-signed successor first", advice)
				}
				urgent := min(lifetime/25, 7*day)
				time.Sleep(notice - urgent - time.Second)
				wantSeverity(t, "after the latest automatic renewal", w, problem.Warning)
				time.Sleep(time.Second)
				if p := wantSeverity(t, "urgent", w, problem.Critical); !strings.Contains(p.Summary.EN, `"CN=a test" in tls.cert expires at`) {
					t.Errorf("before the expiry: %s", p.Summary.EN)
				}
				time.Sleep(notice)
				if p := wantSeverity(t, "expired", w, problem.Critical); !strings.Contains(p.Summary.EN, "expired at") {
					t.Errorf("after the expiry: %s", p.Summary.EN)
				}
			})
		})
	}
}

func TestShortCertificateDoesNotHideItsIssuer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issuer := certstest.NewAuthority(t) // valid for two hours, of which one is left
		time.Sleep(56 * time.Minute)
		pair := issuer.IssueFor(t, 1, time.Now(), time.Now().Add(200*time.Second))
		pair.Cert = slices.Concat(pair.Cert, issuer.PEM())
		w, _ := warnerOf(t, pair)
		wantSeverity(t, "only the issuer is overdue", w, problem.Critical)
		time.Sleep(3 * time.Minute)
		wantSeverity(t, "both are overdue", w, problem.Critical)
	})
}

func TestRefusedReloadIsAProblem(t *testing.T) {
	authority := certstest.NewAuthority(t)
	end := time.Now().Add(90 * day)
	w, dir := warnerOf(t, authority.Issue(t, 1, end))
	next := authority.Issue(t, 2, end)
	certstest.WriteFile(t, filepath.Join(dir, "key.pem"), next.Key)
	w.Certs.Reload()
	if p := wantSeverity(t, "with another key", w, problem.Warning); p.Subject != "tls.cert" || !strings.Contains(p.Cause.EN, "key.pem") {
		t.Errorf("got %+v, want the setting and the file", p)
	}
	next.Write(t, dir)
	w.Certs.Reload()
	wantSeverity(t, "corrected", w, "")
}

func TestStartWithAnInvalidCertificateIsCritical(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _ := warnerOf(t, certstest.NewAuthority(t).IssueFor(t, 1, time.Now().Add(time.Hour), time.Now().Add(day)))
		if p := wantSeverity(t, "before its time", w, problem.Critical); !strings.Contains(p.Cause.EN, "not valid before") {
			t.Errorf("got the cause %q", p.Cause.EN)
		}
		time.Sleep(time.Hour)
		w.Certs.Reload()
		wantSeverity(t, "valid", w, "")
	})
}

func TestRenewalWithoutItsNamesIsNoRecovery(t *testing.T) {
	authority := certstest.NewAuthority(t)
	w, dir := warnerOf(t, authority.IssueFor(t, 1, time.Now().Add(-9*day), time.Now().Add(day)))
	overdue := wantSeverity(t, "overdue", w, problem.Warning)
	authority.IssueWith(t, 2, func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = nil, nil }).Write(t, dir)
	w.Certs.Reload()
	if p := wantSeverity(t, "without names", w, problem.Critical); p.ID() != overdue.ID() || !strings.Contains(p.Cause.ZH, "localhost") {
		t.Errorf("got %+v, want the same problem with the lost names", p)
	}
	authority.IssueWith(t, 3, func(c *x509.Certificate) { c.DNSNames = nil }).Write(t, dir)
	w.Certs.Reload()
	wantSeverity(t, "without one name", w, problem.Warning).Accept()
	wantSeverity(t, "resolved", w, "")
}

func TestExpiredRootOnlyWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := certstest.NewAuthority(t)
		issue := func() certstest.Pair { return root.IssueFor(t, 1, time.Now(), time.Now().Add(90*day)) }
		w, dir := warnerOf(t, issue().With(root))
		time.Sleep(day)
		w.Certs.Reload()
		wantSeverity(t, "expired in use", w, problem.Warning)
		issue().With(root).Write(t, dir)
		w.Certs.Reload()
		wantSeverity(t, "renewed below it", w, problem.Warning)
		issue().Write(t, dir)
		w.Certs.Reload()
		wantSeverity(t, "removed", w, "")
		issue().With(root).Write(t, dir)
		w.Certs.Reload()
		wantSeverity(t, "an old copy", w, "")
		if got := w.Certs.Warnings(); len(got) != 1 {
			t.Errorf("got the warnings %q, want one about the old copy", got)
		}
	})
}
