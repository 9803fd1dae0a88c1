package certs

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/textfile"
)

// interval is how often the files are checked. Their content is read, because a modification
// time does not show that a link to their directory was replaced.
const interval = 30 * time.Second

// Files is a certificate that is reloaded from its files. Create it with [Load].
type Files struct {
	cfg     Config
	log     *slog.Logger
	current atomic.Pointer[material]

	mu sync.Mutex
	// tried is the checksum of the files that were read last, or the error of reading them. It
	// prevents that the same error is logged repeatedly.
	tried string
}

// material is the parsed content of the files.
type material struct {
	sum      string // of the files
	tls      *tls.Config
	names    []string
	notAfter time.Time
}

// Load reads the files that cfg names. cfg must be valid and enabled. Load accepts an expired
// certificate and logs a warning, so that the server starts and can reload a new one.
func Load(cfg Config, logger *slog.Logger) (*Files, error) {
	f := &Files{cfg: cfg, log: logger.With("component", "certs")}
	content, err := f.read()
	if err != nil {
		return nil, err
	}
	m, err := content.parse()
	if err != nil {
		return nil, err
	}
	f.tried = m.sum
	f.current.Store(m)
	if m.expired(time.Now()) {
		f.log.Warn("certificate has expired", "names", m.names, "not_after", m.notAfter)
	}
	return f, nil
}

// TLS returns settings that use the current certificate for each handshake. The caller may
// change all of them but GetConfigForClient.
func (f *Files) TLS() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return f.current.Load().tls, nil },
	}
}

// NotAfter returns when the current certificate expires.
func (f *Files) NotAfter() time.Time { return f.current.Load().notAfter }

// Reload reads the files now. New handshakes use the new certificate; open connections are
// not affected. If a file is faulty or the certificate has expired, the old one stays in use
// and the log says why.
func (f *Files) Reload() { f.reloadIfChanged(true) }

// Run checks the files every 30 seconds and reloads them if they have changed, until ctx
// ends. Then it returns nil. It logs each fault once.
func (f *Files) Run(ctx context.Context) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			f.reloadIfChanged(false)
		}
	}
}

// reloadIfChanged reloads the files if they have changed. If again is set, it also retries
// unchanged files that were faulty.
func (f *Files) reloadIfChanged(again bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	content, err := f.read()
	found := content.sum()
	if err != nil {
		found = err.Error()
	}
	known := found == f.tried && !again || found == f.current.Load().sum
	f.tried = found
	if known {
		return
	}
	var next *material
	if err == nil {
		next, err = content.parse()
	}
	if err == nil && next.expired(time.Now()) {
		err = fmt.Errorf("%s: the certificate has expired on %s", f.cfg.Cert, next.notAfter.Format(time.RFC3339))
	}
	if err != nil {
		f.log.Error("certificate not reloaded, the old one is still in use", "err", err)
		return
	}
	f.current.Store(next)
	f.log.Info("certificate reloaded", "names", next.names, "not_after", next.notAfter)
}

// content is the unparsed content of the files.
type content struct {
	cfg           Config
	cert, key, ca []byte
}

func (f *Files) read() (c content, err error) {
	c.cfg = f.cfg
	if c.cert, err = textfile.ReadPEM(f.cfg.Cert); err != nil {
		return c, fmt.Errorf("tls.cert: %w", err)
	}
	if c.key, err = textfile.ReadPEM(f.cfg.Key); err != nil {
		return c, fmt.Errorf("tls.key: %w", err)
	}
	if f.cfg.ClientCA == "" {
		return c, nil
	}
	if c.ca, err = textfile.ReadPEM(f.cfg.ClientCA); err != nil {
		return c, fmt.Errorf("tls.client-ca: %w", err)
	}
	return c, nil
}

// sum returns a checksum of all files.
func (c *content) sum() string {
	h := sha256.New()
	for _, part := range [][]byte{c.cert, c.key, c.ca} {
		one := sha256.Sum256(part)
		h.Write(one[:])
	}
	return string(h.Sum(nil))
}

func (c *content) parse() (*material, error) {
	pair, err := parsePair(c.cfg.Cert, c.cfg.Key, c.cert, c.key)
	if err != nil {
		return nil, fmt.Errorf("tls.cert: %w", err)
	}
	m := &material{
		sum: c.sum(), names: pair.Leaf.DNSNames, notAfter: pair.Leaf.NotAfter,
		tls: &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}},
	}
	for _, ip := range pair.Leaf.IPAddresses {
		m.names = append(m.names, ip.String())
	}
	if c.cfg.ClientCA == "" {
		return m, nil
	}
	m.tls.ClientAuth = tls.RequireAndVerifyClientCert
	if m.tls.ClientCAs, err = parseAuthorities(c.cfg.ClientCA, c.ca); err != nil {
		return nil, fmt.Errorf("tls.client-ca: %w", err)
	}
	return m, nil
}

func (m *material) expired(now time.Time) bool { return now.After(m.notAfter) }
