package certs

import (
	"bytes"
	"crypto/x509"
	"sync"
	"time"
)

// Storage keeps the last accepted certificates of each setting over a restart. Without it, a restart would look
// like the recovery from a [Loss].
type Storage interface {
	// Load returns what Save has stored, or nil.
	Load(setting string) []byte
	// Save stores certificates in PEM. They have no private key.
	Save(setting string, certificates []byte) error
}

// baseline has the chain with which renewals are compared: the last one that has lost nothing, or whose loss an operator
// has accepted. So a second renewal with the same fault is no recovery. It is safe for concurrent use.
type baseline struct {
	mu       sync.Mutex
	accepted []*x509.Certificate // nil before the first certificate
	inUse    []*x509.Certificate
	loss     *Loss // of inUse, or nil
}

// compare records that m is in use from now on.
func (b *baseline) compare(s Source, m *material) {
	accepted, _ := b.get()
	var loss *Loss
	if accepted != nil {
		// The path is found anew, because an issuer that has expired meanwhile is no loss.
		loss = s.lossOf(m, newChain(accepted, nil, time.Now()))
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.inUse = m.chain.all
	b.loss = loss
	if loss == nil {
		b.accepted = m.chain.all
	}
}

func (b *baseline) get() (accepted []*x509.Certificate, loss *Loss) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.accepted, b.loss
}

// accept ends the loss if it has this ID.
func (b *baseline) accept(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.loss != nil && b.loss.ID == id {
		b.accepted = b.inUse
		b.loss = nil
	}
}

// saveBaseline stores the accepted chain if it has changed. After an error, the next call tries again.
func (f *Files) saveBaseline() {
	f.reloading.Lock()
	defer f.reloading.Unlock()
	accepted, _ := f.baseline.get()
	text := encode(accepted...)
	if f.storage == nil || bytes.Equal(text, f.saved) {
		return
	}
	if err := f.storage.Save(f.source.Cert.Setting, text); err != nil {
		f.log.Warn("the certificate cannot be saved for the comparison with its renewal", "setting", f.source.Cert.Setting, "err", err)
		return
	}
	f.saved = text
}
