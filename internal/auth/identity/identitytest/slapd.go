// Package identitytest starts real identity providers on loopback for tests: OpenLDAP and the npm
// package oidc-provider. A test is skipped if its provider is not installed; `make tools` installs both.
//
// Both have the users alice (group developers), root (admins), carol (sales), dave (no group) and
// nacos (admins), all with [Password].
package identitytest

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth/identity/ldap"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// Password is the password of all users.
const Password = "company password"

// patience is the longest wait for a provider, on a busy machine.
const patience = 2 * time.Minute

// LDAP is a running slapd.
type LDAP struct {
	// Config has the settings for it, with LDAPS. developers have the role dev, and admins ROLE_ADMIN.
	Config ldap.Config
	// StartTLS is its URL for StartTLS.
	StartTLS string
	// Stop ends the server.
	Stop func()
}

const slapdConfig = `include ROOT/etc/ldap/schema/core.schema
include ROOT/etc/ldap/schema/cosine.schema
include ROOT/etc/ldap/schema/inetorgperson.schema
include ROOT/etc/ldap/schema/nis.schema
modulepath ROOT/usr/lib/ldap
moduleload back_mdb
TLSCertificateFile DIR/cert.pem
TLSCertificateKeyFile DIR/key.pem
# Like Active Directory, accept a name with an empty password.
allow bind_anon_dn
security tls=1
database mdb
dbnosync
suffix dc=example,dc=com
directory DIR
access to attrs=userPassword by * auth
access to dn.subtree=ou=groups,dc=example,dc=com by dn.exact=uid=search,dc=example,dc=com read
access to dn.exact=uid=dave,dc=example,dc=com attrs=entryUUID by * none
access to * by users read
`

// entries returns the content of the directory as LDIF. It also has "o(b)*" (developers), whose name
// and DN need escapes, and two users named twin, whose cn differs. The twins are in groups that share their names
// with other entries.
func entries() string {
	var b strings.Builder
	b.WriteString("dn: dc=example,dc=com\nobjectClass: domain\ndc: example\n\n")
	b.WriteString("dn: ou=groups,dc=example,dc=com\nobjectClass: organizationalUnit\nou: groups\n\n")
	user := func(rdn, name string) {
		_, cn, _ := strings.Cut(rdn, "=")
		fmt.Fprintf(&b, "dn: %s,dc=example,dc=com\nobjectClass: inetOrgPerson\nuid: %s\ncn: %s\nsn: %[2]s\nmail: %[2]s@example.com\nuserPassword: %[4]s\n\n", rdn, name, cn, Password)
	}
	for _, name := range []string{"search", "alice", "root", "carol", "dave", "nacos", "o(b)*", "twin"} {
		user("uid="+name, name)
	}
	user("cn=double", "twin")
	for group, members := range map[string][]string{"developers": {"alice", "o(b)*"}, "admins": {"root", "nacos"}, "sales": {"carol"}} {
		fmt.Fprintf(&b, "dn: cn=%s,ou=groups,dc=example,dc=com\nobjectClass: groupOfNames\ncn: %[1]s\n", group)
		for _, name := range members {
			fmt.Fprintf(&b, "member: uid=%s,dc=example,dc=com\n", name)
		}
		b.WriteString("\n")
	}
	b.WriteString("dn: ou=projects,ou=groups,dc=example,dc=com\nobjectClass: organizationalUnit\nou: projects\n\n")
	for _, group := range [][2]string{
		{"cn=ops", "uid=twin"},
		{"cn=OPS,ou=projects", "cn=double"},
		{"cn=qa", "uid=twin"},
		{"cn=qa,ou=projects", "uid=twin"},
		{"cn=projects,ou=projects", "uid=twin"},
		{"cn=dba", "uid=twin"},
		{"ou=dba,ou=projects", "cn=double"},
	} {
		rdn, _, _ := strings.Cut(group[0], ",")
		attributes := strings.Replace(rdn, "=", ": ", 1)
		if !strings.HasPrefix(rdn, "cn=") {
			attributes += "\ncn: required"
		}
		fmt.Fprintf(&b, "dn: %s,ou=groups,dc=example,dc=com\nobjectClass: groupOfNames\n%s\nmember: %s,dc=example,dc=com\n\n", group[0], attributes, group[1])
	}
	const twin = "uid=twin,dc=example,dc=com"
	for _, entry := range []struct{ name, parent, rest string }{
		{"person", "ou=groups", "groupOfNames\nmember: " + twin},
		{"person", "ou=projects,ou=groups", "inetOrgPerson\nsn: person"},
		{"computer", "ou=groups", "groupOfNames\nmember: " + twin},
		{"computer", "ou=projects,ou=groups", "device"},
		{"empty", "ou=groups", "posixGroup\ngidNumber: 1"},
		{"empty", "ou=projects,ou=groups", "groupOfNames\nmember: " + twin},
		{"vacant", "ou=groups", "organizationalRole"},
		{"vacant", "ou=projects,ou=groups", "organizationalRole\nroleOccupant: " + twin},
		{"occupied", "ou=groups", "organizationalRole\nroleOccupant: cn=double,dc=example,dc=com"},
		{"occupied", "ou=projects,ou=groups", "groupOfNames\nmember: " + twin},
	} {
		fmt.Fprintf(&b, "dn: cn=%s,%s,dc=example,dc=com\ncn: %[1]s\nobjectClass: %[3]s\n\n", entry.name, entry.parent, entry.rest)
	}
	return b.String()
}

// StartLDAP starts Debian's slapd. SLAPD_ROOT is the folder into which its package was unpacked, if it is
// not installed.
func StartLDAP(t testing.TB) *LDAP {
	t.Helper()
	if testing.Short() {
		t.Skip("make check runs it: it needs slapd")
	}
	root := cmp.Or(os.Getenv("SLAPD_ROOT"), "/")
	dir := t.TempDir()
	program := filepath.Join(root, "usr/sbin/slapd")
	if _, err := os.Stat(program); err != nil {
		tooltest.Missing(t, "slapd, installed or unpacked in the folder SLAPD_ROOT")
	}
	libraries, _ := filepath.Glob(filepath.Join(root, "usr/lib/*-linux-gnu*")) // the pattern is valid
	config := write(t, dir, "slapd.conf", strings.NewReplacer("ROOT", root, "DIR", dir).Replace(slapdConfig))
	slapd := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), program, append(args, "-f", config)...)
		cmd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
		return cmd
	}
	cfg := ldap.DefaultConfig()
	cfg.CA = writeCertificate(t, dir)
	cfg.Base = "dc=example,dc=com"
	cfg.Timeout = time.Minute
	cfg.BindDN = "uid=search,dc=example,dc=com"
	cfg.BindPasswordFile = write(t, dir, "password", Password+"\r\n")
	cfg.Roles = []string{"Developers=dev", "CN=admins, ou=groups,dc=example,dc=com=ROLE_ADMIN"}
	if out, err := slapd("-T", "add", "-l", write(t, dir, "entries.ldif", entries())).CombinedOutput(); err != nil {
		t.Fatalf("fill the directory: %v: %s", err, out)
	}
	for attempt := 1; ; attempt++ { // another process may take a free port first
		secure := freeAddress(t)
		plain := freeAddress(t)
		cfg.URLs = []string{"ldaps://" + secure}
		stop, err := startAndWait(t, slapd("-d", "none", "-h", "ldaps://"+secure+" ldap://"+plain), "slapd starting")
		if err == nil {
			awaitListeners(t, secure, plain)
			return &LDAP{Config: cfg, StartTLS: "ldap://" + plain, Stop: stop.kill}
		}
		if attempt == 3 {
			t.Fatal(err)
		}
	}
}

// awaitListeners waits until addresses accept connections.
func awaitListeners(t testing.TB, addresses ...string) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	deadline := time.Now().Add(patience)
	defer tick.Stop()
	for len(addresses) > 0 {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addresses[0])
		if err == nil {
			_ = conn.Close()
			addresses = addresses[1:]
		} else if now := <-tick.C; now.After(deadline) {
			t.Fatal(err)
		}
	}
}

// process is a running program. It collects the output, and closes ready when that contains a text.
type process struct {
	kill  func()
	want  string
	ready chan struct{}

	mu     sync.Mutex
	output bytes.Buffer
}

func (p *process) Write(text []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := strings.Contains(p.output.String(), p.want)
	p.output.Write(text)
	if !before && strings.Contains(p.output.String(), p.want) {
		close(p.ready)
	}
	return len(text), nil
}

func (p *process) text() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.String()
}

// startAndWait starts a program, which ends with the test, and waits until it prints want.
func startAndWait(t testing.TB, cmd *exec.Cmd, want string) (*process, error) {
	t.Helper()
	p := &process{want: want, ready: make(chan struct{})}
	ended := make(chan struct{})
	cmd.Stdout = p
	cmd.Stderr = p
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() { _ = cmd.Wait(); close(ended) }()
	p.kill = func() { _ = cmd.Process.Kill(); <-ended }
	t.Cleanup(p.kill)
	select {
	case <-p.ready:
		return p, nil
	case <-ended:
	case <-time.After(patience):
	}
	return nil, fmt.Errorf("%s did not start: %s", cmd.Path, p.text())
}

func freeAddress(t testing.TB) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func write(t testing.TB, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// writeCertificate writes cert.pem and key.pem for 127.0.0.1, and returns the path of the first.
func writeCertificate(t testing.TB, dir string) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{IPAddresses: []net.IP{{127, 0, 0, 1}}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	template.Subject.CommonName = "directory"
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	write(t, dir, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	return write(t, dir, "cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})))
}
