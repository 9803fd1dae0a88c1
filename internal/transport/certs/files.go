package certs

import (
	"cmp"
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
}

// Files has the current content of a [Source]. Create it with [Set.Load].
type Files struct {
	source  Source
	log     *slog.Logger
	current atomic.Pointer[material]
	fault   atomic.Pointer[string] // see [Expiry]; never nil

	reloading sync.Mutex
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
	f.current.Store(m)
	f.fault.Store(new(""))
	for _, e := range f.expiries() {
		if time.Now().After(e.At) {
			logger.Warn("certificate has expired", "setting", e.Setting, "not_after", e.At)
		}
	}
	return f, nil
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

func (f *Files) expiries() (list []Expiry) {
	m := f.current.Load()
	fault := *f.fault.Load()
	if m.pair != nil {
		list = append(list, Expiry{f.source.Cert.Setting, m.chainEnd, fault})
	}
	if m.roots != nil {
		list = append(list, Expiry{f.source.CA.Setting, m.rootsEnd, fault})
	}
	return list
}

// reloadIfChanged reloads the files if they differ from the content in use. It logs a fault if that is new, or if again is set.
func (f *Files) reloadIfChanged(again bool) {
	f.reloading.Lock()
	defer f.reloading.Unlock()
	err := f.reload()
	if err == nil {
		f.fault.Store(new(""))
		return
	}
	previous := f.fault.Swap(new(err.Error()))
	if again || *previous != err.Error() {
		f.log.Error("certificate not reloaded, the old one is still in use", "err", err)
	}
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
	if err := f.source.checkRenewal(next); err != nil {
		return err
	}
	f.current.Store(next)
	f.log.Info("certificate reloaded", "path", cmp.Or(f.source.Cert.Path, f.source.CA.Path),
		"names", next.names(), "not_after", cmp.Or(next.chainEnd, next.rootsEnd))
	return nil
}
