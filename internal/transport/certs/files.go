package certs

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// File is a PEM file and the setting that names it. Path is empty if the setting is not set.
type File struct{ Setting, Path string }

// Source names files that are loaded together: a certificate with its key, the authorities that verify the other side, or both.
type Source struct {
	Cert, Key, CA File
	// SharedCA is set if the other side verifies Cert with the same authorities. A reload then refuses files that would lock this side out.
	SharedCA bool
	// Usage is the purpose for which the other side verifies Cert. The zero value means any.
	Usage x509.ExtKeyUsage
}

// main returns the file that stands for the source in messages.
func (s Source) main() File {
	if s.Cert.Path != "" {
		return s.Cert
	}
	return s.CA
}

// Files has the current content of a [Source]. Create it with [Set.Load].
type Files struct {
	source  Source
	log     *slog.Logger
	current atomic.Pointer[material]
	fault   atomic.Pointer[string] // see [Set.Faults]; never nil
	invalid atomic.Pointer[string] // see [Set.Invalid]; never nil

	reloading sync.Mutex // guards lastError
	lastError string     // of the last reload; empty if that has succeeded
}

func load(source Source, logger *slog.Logger) (*Files, error) {
	content, err := source.read()
	if err != nil {
		return nil, err
	}
	m, err := source.parse(content)
	if err != nil {
		return nil, err
	}
	f := &Files{source: source, log: logger}
	f.use(m)
	f.judge()
	f.fault.Store(new(""))
	for _, e := range m.expiries {
		if time.Now().After(e.At) {
			logger.Warn("certificate has expired", "setting", e.Setting, "subject", e.Subject, "not_after", e.At)
		}
	}
	return f, nil
}

// use makes m the content for new connections.
func (f *Files) use(m *material) {
	f.current.Store(m)
	if root := m.chain.formerRoot; root != nil {
		f.log.Warn("the chain has an expired certificate, so only clients that trust its subject as a root can connect; remove or replace it",
			"setting", f.source.Cert.Setting, "subject", nameOf(root))
	}
}

// check returns an error if the other side refuses the certificate in use.
func (f *Files) check() error { return f.source.check(f.current.Load(), nil, time.Now()) }

// judge stores the result of check, which changes with time.
func (f *Files) judge() {
	var reason string
	if err := f.check(); err != nil {
		reason = err.Error()
	}
	f.invalid.Store(&reason)
}

// Certificate returns the current certificate, or nil if the source has none.
func (f *Files) Certificate() *tls.Certificate { return f.current.Load().pair }

// Roots returns the current authorities, or nil if the source has none.
func (f *Files) Roots() *x509.CertPool { return f.current.Load().roots }

// ServerTLS returns settings that use the current certificate for each handshake. With authorities, clients need a
// certificate too. The caller may change all settings but GetConfigForClient.
func (f *Files) ServerTLS() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return f.current.Load().server, nil },
	}
}

// ClientTLS returns the settings for one connection to host. Without authorities, they trust those of the system.
func (f *Files) ClientTLS(host string) *tls.Config {
	m := f.current.Load()
	settings := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host, RootCAs: m.roots}
	if m.pair != nil {
		settings.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return m.pair, nil }
	}
	return settings
}

// reloadIfChanged reloads the files if they differ from the content in use. Unless somebody has requested the reload,
// it logs each error once, and the first failure is no fault yet: a renewal may have replaced only one file so far.
func (f *Files) reloadIfChanged(requested bool) {
	f.reloading.Lock()
	defer f.reloading.Unlock()
	err := f.reload()
	f.judge()
	if err == nil {
		f.lastError = ""
		f.fault.Store(new(""))
		return
	}
	if requested || f.lastError != "" {
		f.fault.Store(new(err.Error()))
	}
	if requested || f.lastError != err.Error() {
		f.log.Error("certificate not reloaded, the old one is still in use", "err", err)
	}
	f.lastError = err.Error()
}

func (f *Files) reload() error {
	content, err := f.source.read()
	if err != nil || content.equal(f.current.Load().content) {
		return err
	}
	next, err := f.source.parse(content)
	if err != nil {
		return err
	}
	inUse := f.current.Load()
	if err := f.source.check(next, inUse, time.Now()); err != nil {
		if f.source.check(next, inUse, time.Now().Add(interval)) != nil {
			return err
		}
		// The clock of the issuer is a little ahead.
		f.log.Info("certificate is not valid yet, and will be reloaded at a later check", "path", f.source.Cert.Path)
		return nil
	}
	if next.pair != nil && next.chain.verify(next.peerRoots, time.Now()) != nil {
		next.doubt = next.chain.doubtAfter(inUse.chain, time.Now())
	}
	f.use(next)
	f.log.Info("certificate reloaded", "path", f.source.main().Path, "names", next.names(), "not_after", next.expiries[0].At)
	return nil
}
