package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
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

// hasUnknownPeers reports whether the source has a certificate that others verify in a way that this side cannot repeat.
func (s Source) hasUnknownPeers() bool { return s.Cert.Path != "" && !s.SharedCA }

// Files has the current content of a [Source]. Create it with [Set.Load].
type Files struct {
	source  Source
	log     *slog.Logger
	current atomic.Pointer[material]
	fault   atomic.Pointer[string] // see [Set.Faults]; never nil
	invalid atomic.Pointer[string] // see [Set.Invalid]; never nil

	baseline baseline
	storage  Storage // may be nil

	reloading sync.Mutex // guards the following fields
	lastError string     // of the last reload; empty if that has succeeded
	saved     []byte     // what storage has
}

func load(source Source, storage Storage, logger *slog.Logger) (*Files, error) {
	content, err := source.read()
	if err != nil {
		return nil, err
	}
	m, err := source.parse(content, nil)
	if err != nil {
		return nil, err
	}
	f := &Files{source: source, log: logger, storage: storage}
	if storage != nil && source.hasUnknownPeers() {
		f.saved = storage.Load(source.Cert.Setting)
		f.baseline.accepted = parseCertificates(f.saved)
	}
	f.use(m)
	f.judge()
	f.fault.Store(new(""))
	for _, e := range m.expiries {
		if time.Now().After(e.At) && !e.MayBeUnused {
			logger.Warn("certificate has expired", "setting", e.Setting, "subject", e.Subject, "not_after", e.At)
		}
	}
	return f, nil
}

// use makes m the content for new connections.
func (f *Files) use(m *material) {
	if f.source.hasUnknownPeers() {
		f.baseline.compare(f.source, m) // first, so that a loss is known before the former expiry ends
	}
	f.current.Store(m)
	for _, reason := range f.warnings() {
		f.log.Warn("some clients may refuse the certificate", "setting", f.source.Cert.Setting, "reason", reason)
	}
}

// warnings returns why some clients may refuse the certificate in use.
func (f *Files) warnings() (list []string) {
	m := f.current.Load()
	if issuer := m.chain.lapsed; issuer != nil {
		list = append(list, fmt.Sprintf("the issuer %q has expired or is not valid yet, "+
			"so only clients that have a valid copy of it can connect; remove or replace it", nameOf(issuer)))
	}
	if f.source.Usage == x509.ExtKeyUsageServerAuth && len(m.names()) == 0 {
		list = append(list, "the certificate has no subjectAltName, which most clients need to verify the server's name")
	}
	if _, loss := f.baseline.get(); loss != nil {
		list = append(list, loss.warnings()...)
	}
	return list
}

// refresh finds the path of the content in use again if the validity of an issuer has changed.
func (f *Files) refresh() {
	inUse := f.current.Load()
	if inUse.pair == nil || !inUse.chain.isOutdated(time.Now()) {
		return
	}
	if m, err := f.source.parse(inUse.content, inUse); err == nil { // it was parsed before
		f.use(m)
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
	f.refresh()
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
	inUse := f.current.Load()
	next, err := f.source.parse(content, inUse)
	if err != nil {
		return err
	}
	if err := f.source.check(next, inUse, time.Now()); err != nil {
		if f.source.check(next, inUse, time.Now().Add(interval)) != nil {
			return err
		}
		// The clock of the issuer is a little ahead.
		f.log.Info("certificate is not valid yet, and will be reloaded at a later check", "path", f.source.Cert.Path)
		return nil
	}
	f.use(next)
	f.log.Info("certificate reloaded", "path", f.source.main().Path, "names", next.names(), "not_after", next.expiries[0].At)
	return nil
}
