package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
	"github.com/rollcall-registry/rollcall/internal/transport/portmux"
)

// TLSConfig configures TLS for the client ports.
type TLSConfig struct {
	Files certs.Config
	// Mode is tlsBoth, tlsOnly, or empty for the default.
	Mode          string `config:"tls.mode" scope:"member" enum:"both,only" help:"Whether the ports accept clear text as well as TLS (both), or TLS only (only)." unset:"'only' if tls.client-ca is set, otherwise 'both'"`
	MaxHandshakes int    `config:"tls.max-handshakes" scope:"member" help:"Maximum number of TLS handshakes at the same time. Further connections wait for up to http.header-timeout."`
}

const (
	tlsBoth = "both"
	tlsOnly = "only"
)

func defaultTLSConfig() TLSConfig { return TLSConfig{MaxHandshakes: 1000} }

// Enabled reports whether the ports accept TLS.
func (c TLSConfig) Enabled() bool { return c.Files.Enabled() }

// ClearText reports whether the ports accept unencrypted connections.
func (c TLSConfig) ClearText() bool {
	return !c.Enabled() || c.Mode != tlsOnly && c.Files.ClientCA == ""
}

// Validate returns an error that lists everything wrong with the settings.
func (c TLSConfig) Validate() error {
	faults := []error{c.Files.Validate()}
	if c.Mode == tlsOnly && !c.Enabled() {
		faults = append(faults, errors.New("tls.mode: \"only\" requires tls.cert and tls.key"))
	}
	if c.Mode == tlsBoth && c.Files.ClientCA != "" {
		faults = append(faults, errors.New("tls.mode: \"both\" would let clear-text clients bypass the certificate check of tls.client-ca. "+
			"Set tls.mode to \"only\", or leave it out"))
	}
	if c.MaxHandshakes < 1 {
		faults = append(faults, fmt.Errorf("tls.max-handshakes: %d: give 1 or more", c.MaxHandshakes))
	}
	return errors.Join(faults...)
}

// load reads the certificate. It returns nil if TLS is off.
func (c TLSConfig) load(certificates *certs.Set) (*portmux.TLS, error) {
	if !c.Enabled() {
		return nil, nil
	}
	files, err := certificates.Load(c.Files.Source())
	if err != nil {
		return nil, err
	}
	return portmux.NewTLS(portmux.TLSConfig{Settings: files.ServerTLS(), Only: !c.ClearText(), MaxHandshakes: c.MaxHandshakes}), nil
}

// acceptedCerts implements [certs.Storage] with a file for each setting in the data directory.
type acceptedCerts struct {
	dir      string
	readOnly bool // Save does nothing
}

func (a acceptedCerts) path(setting string) string { return filepath.Join(a.dir, "accepted-"+setting) }

func (a acceptedCerts) Load(setting string) []byte {
	text, _ := os.ReadFile(a.path(setting)) // without the file, there is nothing to compare with
	return text
}

func (a acceptedCerts) Save(setting string, certificates []byte) error {
	if a.readOnly {
		return nil
	}
	return datadir.WriteText(a.path(setting), string(certificates))
}
