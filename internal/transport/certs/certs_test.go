package certs

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
)

func TestValidate(t *testing.T) {
	for _, tt := range []struct {
		cfg  Config
		want string // prefix of the error; empty if the config is valid
	}{
		{Config{}, ""},
		{Config{Cert: "c", Key: "k"}, ""},
		{Config{Cert: "c", Key: "k", ClientCA: "a"}, ""},
		{Config{Cert: "c"}, "tls.key: "},
		{Config{Key: "k"}, "tls.cert: "},
		{Config{ClientCA: "a"}, "tls.client-ca: "},
	} {
		err := tt.cfg.Validate()
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.HasPrefix(err.Error(), tt.want)) {
			t.Errorf("%+v: got %v, want %q", tt.cfg, err, tt.want)
		}
	}
}

// rig is a Files with its certificate files and log output.
type rig struct {
	*Files
	*Set
	authority *certstest.Authority
	dir       string
	log       bytes.Buffer // belongs to the one goroutine that reloads
}

func (r *rig) config() Config {
	return Config{Cert: filepath.Join(r.dir, "cert.pem"), Key: filepath.Join(r.dir, "key.pem")}
}

// write replaces the files with a new certificate.
func (r *rig) write(t *testing.T, serial int64, notAfter time.Time) {
	t.Helper()
	r.authority.Issue(t, serial, notAfter).Write(t, r.dir)
}

func newRig(t *testing.T) *rig {
	t.Helper()
	r := &rig{authority: certstest.NewAuthority(t), dir: t.TempDir()}
	r.write(t, 1, soon())
	r.open(t, r.config().Source())
	return r
}

// open loads source into a new set.
func (r *rig) open(t *testing.T, source Source) {
	t.Helper()
	r.Set = NewSet(slog.New(slog.NewTextHandler(&r.log, nil)))
	var err error
	if r.Files, err = r.Load(source); err != nil {
		t.Fatal(err)
	}
}

func soon() time.Time { return time.Now().Add(time.Hour) }

// served returns the serial number of the certificate for new handshakes.
func (r *rig) served(t *testing.T) int64 {
	t.Helper()
	present, err := r.ServerTLS().GetConfigForClient(nil)
	if err != nil {
		t.Fatal(err)
	}
	return present.Certificates[0].Leaf.SerialNumber.Int64()
}

// logged checks the log output since the last call.
func (r *rig) logged(t *testing.T, lines int, what string) {
	t.Helper()
	got := r.log.String()
	r.log.Reset()
	if n := strings.Count(got, "\n"); n != lines || !strings.Contains(got, what) {
		t.Errorf("logged %q, want %d lines with %q", got, lines, what)
	}
}

func TestReload(t *testing.T) {
	r := newRig(t)
	r.logged(t, 0, "")
	r.Reload()
	r.logged(t, 0, "")
	r.write(t, 2, soon())
	r.Reload()
	r.logged(t, 1, `level=INFO msg="certificate reloaded"`)
	if got := r.served(t); got != 2 {
		t.Errorf("certificate %d, want 2", got)
	}
}

// If the new files are unusable for any reason, the old certificate stays in use.
func TestFaultyFiles(t *testing.T) {
	for name, tt := range map[string]struct {
		damage func(t *testing.T, r *rig)
		want   string
	}{
		"no PEM": {func(t *testing.T, r *rig) { certstest.WriteFile(t, r.config().Cert, []byte("nonsense")) }, "cert.pem"},
		"empty":  {func(t *testing.T, r *rig) { certstest.WriteFile(t, r.config().Cert, nil) }, "cert.pem"},
		"another's key": {func(t *testing.T, r *rig) {
			key := r.authority.Issue(t, 2, soon()).Key
			certstest.WriteFile(t, r.config().Key, key)
		}, "key.pem"},
		"no key":            {func(t *testing.T, r *rig) { remove(t, r.config().Key) }, "tls.key: "},
		"no certificate":    {func(t *testing.T, r *rig) { remove(t, r.config().Cert) }, "tls.cert: "},
		"it is out of date": {func(t *testing.T, r *rig) { r.write(t, 2, time.Now().Add(-time.Minute)) }, "has expired on"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			tt.damage(t, r)
			r.reloadIfChanged(false)
			r.logged(t, 1, `level=ERROR msg="certificate not reloaded, the old one is still in use"`)
			if faults := r.Faults(); len(faults) > 0 {
				t.Errorf("the first failure is a fault: %v", faults)
			}
			r.reloadIfChanged(false)
			r.logged(t, 0, "") // the same error is logged once
			if fault := r.Faults()["tls.cert"]; !strings.Contains(fault, tt.want) {
				t.Errorf("the second failure has the fault %q, want %q", fault, tt.want)
			}
			r.Reload()
			r.logged(t, 1, tt.want) // Reload logs it again
			if got := r.served(t); got != 1 {
				t.Errorf("certificate %d, want 1", got)
			}
			r.write(t, 3, soon())
			r.reloadIfChanged(false)
			r.logged(t, 1, "certificate reloaded")
			if got := r.served(t); got != 3 {
				t.Errorf("mended: certificate %d, want 3", got)
			}
		})
	}
}

func remove(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}

func TestLoadFails(t *testing.T) {
	good := newRig(t).config()
	for name, cfg := range map[string]Config{
		"no file":   {Cert: good.Cert + ".no", Key: good.Key},
		"not a key": {Cert: good.Cert, Key: good.Cert},
		"client CA": {Cert: good.Cert, Key: good.Key, ClientCA: good.Key},
	} {
		if _, err := NewSet(slog.New(slog.DiscardHandler)).Load(cfg.Source()); err == nil || !strings.HasPrefix(err.Error(), "tls.") {
			t.Errorf("%s: got %v, want a fault of a setting", name, err)
		}
	}
}

// A server with an expired certificate starts and logs a warning.
func TestExpiredAtTheStart(t *testing.T) {
	r := newRig(t)
	r.write(t, 2, time.Now().Add(-time.Minute))
	r.open(t, r.config().Source())
	r.logged(t, 1, "level=WARN msg=\"certificate has expired\"")
	if end := r.Expiries()[0].At; end.After(time.Now()) {
		t.Errorf("it ends on %v", end)
	}
}

// Run reloads changed files, also if they changed because a link to their directory was
// replaced.
func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		folders := [2]string{filepath.Join(r.dir, "a"), filepath.Join(r.dir, "b")}
		for i, folder := range folders {
			if err := os.Mkdir(folder, 0o700); err != nil {
				t.Fatal(err)
			}
			r.authority.Issue(t, int64(10+i), soon()).Write(t, folder)
		}
		link := filepath.Join(r.dir, "link")
		if err := os.Symlink(folders[0], link); err != nil {
			t.Fatal(err)
		}
		r.open(t, Config{Cert: filepath.Join(link, "cert.pem"), Key: filepath.Join(link, "key.pem")}.Source())
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- r.Run(ctx) }()
		time.Sleep(10 * interval)
		synctest.Wait()
		if got := r.served(t); got != 10 {
			t.Errorf("certificate %d, want 10", got)
		}
		remove(t, link)
		if err := os.Symlink(folders[1], link); err != nil {
			t.Fatal(err)
		}
		time.Sleep(interval)
		synctest.Wait()
		if got := r.served(t); got != 11 {
			t.Errorf("certificate %d, want 11", got)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// handshake connects a client to a server and returns the client's error. resumed reports that
// the client used a session ticket.
func handshake(t *testing.T, server, client *tls.Config) (resumed bool, err error) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	go func() {
		nc, err := ln.Accept()
		if err != nil {
			return
		}
		tc := tls.Server(nc, server)
		_, _ = io.WriteString(tc, "x") // also sends the session ticket
		_ = tc.Close()
	}()
	tc, err := tls.Dial("tcp", ln.Addr().String(), client)
	if err != nil {
		return false, err
	}
	defer func() { _ = tc.Close() }()
	_, err = io.ReadFull(tc, make([]byte, 1)) // in TLS 1.3 a refused certificate shows only here
	return tc.ConnectionState().DidResume, err
}

// Client certificates are verified with the current authorities, also if the client resumes a
// session.
func TestClientCertificates(t *testing.T) {
	r := newRig(t)
	ours := certstest.NewAuthority(t)
	others := certstest.NewAuthority(t)
	cfg := r.config()
	cfg.ClientCA = certstest.WriteFile(t, filepath.Join(r.dir, "ca.pem"), ours.PEM())
	r.open(t, cfg.Source())
	server := r.ServerTLS()
	client := func(a *certstest.Authority) *tls.Config {
		c := &tls.Config{RootCAs: r.authority.Pool(), ServerName: "localhost", ClientSessionCache: tls.NewLRUClientSessionCache(1)}
		if a != nil {
			c.Certificates = []tls.Certificate{a.Issue(t, 7, soon()).Certificate(t)}
		}
		return c
	}
	mine := client(ours)
	for _, again := range []bool{false, true} {
		if resumed, err := handshake(t, server, mine); err != nil || resumed != again {
			t.Errorf("a client of the authority: resumed %v, %v, want %v", resumed, err, again)
		}
	}
	for name, c := range map[string]*tls.Config{"no certificate": client(nil), "of another authority": client(others)} {
		if _, err := handshake(t, server, c); err == nil {
			t.Errorf("%s: the client was accepted", name)
		}
	}
	certstest.WriteFile(t, cfg.ClientCA, others.PEM())
	r.Reload()
	if _, err := handshake(t, server, mine); err == nil {
		t.Error("a client of the former authority was accepted")
	}
	if _, err := handshake(t, server, client(others)); err != nil {
		t.Errorf("a client of the new authority: %v", err)
	}
}

func TestOldTLS(t *testing.T) {
	r := newRig(t)
	client := &tls.Config{RootCAs: r.authority.Pool(), ServerName: "localhost", MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}
	if _, err := handshake(t, r.ServerTLS(), client); err == nil {
		t.Error("TLS 1.1 was accepted")
	}
	client.MinVersion = tls.VersionTLS12
	client.MaxVersion = tls.VersionTLS12
	if _, err := handshake(t, r.ServerTLS(), client); err != nil {
		t.Errorf("TLS 1.2: %v", err)
	}
}

func TestClientFollowsItsFiles(t *testing.T) {
	server, client := newRig(t), newRig(t)
	ca := certstest.WriteFile(t, filepath.Join(client.dir, "ca.pem"), client.authority.PEM())
	client.open(t, Source{CA: File{"site-ca", ca}})
	if _, err := handshake(t, server.ServerTLS(), client.ClientTLS("127.0.0.1")); err == nil {
		t.Error("a server of another authority was accepted")
	}
	certstest.WriteFile(t, ca, server.authority.PEM())
	client.Reload()
	if _, err := handshake(t, server.ServerTLS(), client.ClientTLS("127.0.0.1")); err != nil {
		t.Errorf("a server of the new authority: %v", err)
	}
	if _, err := handshake(t, server.ServerTLS(), client.ClientTLS("127.0.0.2")); err == nil {
		t.Error("a certificate for another host was accepted")
	}
}

func TestChangeOfASharedAuthority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		old, oldEnd := r.authority, soon()
		source := r.config().Source()
		source.CA = File{"cluster-ca", certstest.WriteFile(t, filepath.Join(r.dir, "ca.pem"), old.PEM())}
		source.SharedCA = true
		r.write(t, 1, oldEnd.Add(time.Hour))
		r.open(t, source)
		expect := func(step string, serial int64, end time.Time, faulty bool) {
			t.Helper()
			r.Reload()
			first := r.Expiries()[0]
			if r.served(t) != serial || first.Setting != "cluster-ca" || !first.At.Equal(end) || (r.Faults()["tls.cert"] != "") != faulty {
				t.Errorf("%s: certificate %d and %+v, want %d until %v, faulty: %v", step, r.served(t), first, serial, end, faulty)
			}
		}
		time.Sleep(time.Minute)
		r.authority = certstest.NewAuthority(t)
		certstest.WriteFile(t, source.CA.Path, r.authority.PEM())
		expect("only the new authority", 1, oldEnd, true)
		certstest.WriteFile(t, source.CA.Path, append(old.PEM(), r.authority.PEM()...))
		expect("both authorities", 1, oldEnd, false)
		r.write(t, 2, oldEnd.Add(time.Hour))
		expect("the new certificate", 2, soon(), false)
	})
}
