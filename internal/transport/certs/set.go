package certs

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// interval is how often the files are checked. Their content is read, because a modification
// time does not show that a link to their directory was replaced.
const interval = 30 * time.Second

// Set has the certificates of one server.
type Set struct {
	log     *slog.Logger
	storage Storage // may be nil

	mu     sync.Mutex // guards loaded, and is not held during I/O
	loaded []*Files
}

// NewSet returns an empty set.
func NewSet(logger *slog.Logger) *Set { return &Set{log: logger.With("component", "certs")} }

// UseStorage makes later calls of [Set.Load] compare their certificates with those from before the start.
// It must not be called at the same time as Load.
func (s *Set) UseStorage(storage Storage) { s.storage = storage }

// Load reads the files of source and adds them to the set, unless the set already has them. It accepts an invalid
// certificate, so that the server starts and can reload a new one; see [Set.Invalid].
func (s *Set) Load(source Source) (*Files, error) {
	for _, f := range s.all() {
		if f.source == source {
			return f, nil
		}
	}
	f, err := load(source, s.storage, s.log)
	if err != nil {
		return nil, err
	}
	f.saveBaseline()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = append(s.loaded, f)
	return f, nil
}

func (s *Set) all() []*Files {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.loaded)
}

// Reload reads all files now, and logs each fault. New handshakes use the new content; open connections are not affected.
func (s *Set) Reload() {
	for _, f := range s.all() {
		f.reloadIfChanged(true)
		f.saveBaseline()
	}
}

// Run reloads changed files every 30 seconds until ctx ends. Then it returns nil. It logs each fault once.
func (s *Set) Run(ctx context.Context) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			for _, f := range s.all() {
				f.saveBaseline()
			}
			return nil
		case <-ticker.C:
		}
		for _, f := range s.all() {
			f.reloadIfChanged(false)
			f.saveBaseline()
		}
	}
}

// Faults returns the error of each reload that keeps failing, by the setting of the certificate. It does no I/O.
func (s *Set) Faults() map[string]string {
	return s.bySetting(func(f *Files) string { return *f.fault.Load() })
}

// Losses returns what renewed certificates have lost, by their settings. It does no I/O.
func (s *Set) Losses() map[string]Loss {
	losses := map[string]Loss{}
	for _, f := range s.all() {
		if _, loss := f.baseline.get(); loss != nil {
			losses[f.source.Cert.Setting] = *loss
		}
	}
	return losses
}

// Accept ends the [Loss] with an ID, because it is intended. Later renewals are compared with the certificate
// that is in use now. It does no I/O.
func (s *Set) Accept(id string) {
	for _, f := range s.all() {
		f.baseline.accept(id)
	}
}

// Warnings returns why some clients may refuse certificates that [Set.Check] passes. Each begins with its setting.
func (s *Set) Warnings() (list []string) {
	for _, f := range s.all() {
		for _, reason := range f.warnings() {
			list = append(list, f.source.Cert.Setting+": "+reason)
		}
	}
	return list
}

// Invalid returns why the other side refuses a certificate in use, by its setting. It does no I/O.
func (s *Set) Invalid() map[string]string {
	return s.bySetting(func(f *Files) string { return *f.invalid.Load() })
}

func (s *Set) bySetting(textOf func(*Files) string) map[string]string {
	texts := map[string]string{}
	for _, f := range s.all() {
		if text := textOf(f); text != "" {
			texts[f.source.main().Setting] = text
		}
	}
	return texts
}

// Check returns an error for each certificate that [Set.Load] has accepted, but that the other side refuses.
func (s *Set) Check() error {
	var faults []error
	for _, f := range s.all() {
		faults = append(faults, f.check())
	}
	return errors.Join(faults...)
}
