package audit

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// Config sets how much of the audit trail is kept.
type Config struct {
	MaxAge     time.Duration `config:"audit.max-age" scope:"member" help:"Age at which files of the audit trail are deleted."`
	TotalBytes int64         `config:"audit.total" scope:"member" unit:"bytes" help:"Maximum size of the audit trail. Each of its seven parts gets a seventh."`
}

const minTotalBytes = 1 << 20

// DefaultConfig keeps 180 days, and about a million records in each part.
func DefaultConfig() Config { return Config{MaxAge: 180 * 24 * time.Hour, TotalBytes: 350 << 20} }

// Validate reports all faults at once. The zero Config stands for the default.
func (c Config) Validate() error {
	if c == (Config{}) {
		return nil
	}
	var errs []error
	if c.MaxAge <= 0 {
		errs = append(errs, fmt.Errorf("audit.max-age: %v is not positive", c.MaxAge))
	}
	if c.TotalBytes < minTotalBytes {
		errs = append(errs, fmt.Errorf("audit.total: %d is below %d", c.TotalBytes, minTotalBytes))
	}
	return errors.Join(errs...)
}

// share returns the size of one part.
func (c Config) share() int64 { return c.TotalBytes / int64(len(allParts())) }

// Warnings says whether a server with c would delete records of the trail in dir for lack of room. That happens if audit.total
// was lowered, or if the trail is from v0.8.0, which divided the same total among six parts. Warnings changes nothing.
func (c Config) Warnings(dir string) []string {
	const mib = 1 << 20
	c = cmp.Or(c, DefaultConfig())
	var tooLarge []string
	var largest int64
	for _, p := range allParts() {
		size, err := history.DiskSize(filepath.Join(dir, string(p)))
		if err != nil {
			return []string{fmt.Sprintf("audit.total: it is unknown whether the audit trail fits: %v", err)}
		}
		if size > history.TrailLimit(c.share()) {
			tooLarge = append(tooLarge, string(p))
			largest = max(largest, size)
		}
	}
	if len(tooLarge) == 0 {
		return nil
	}
	enough := Config{TotalBytes: mib}
	for history.TrailLimit(enough.share()) < largest {
		enough.TotalBytes += mib
	}
	return []string{fmt.Sprintf("audit.total: each part of the audit trail gets a seventh, so the server will delete the oldest records of: %s. "+
		"To keep them, set audit.total to at least %dMiB before the start", strings.Join(tooLarge, ", "), enough.TotalBytes/mib)}
}
