package audit

import (
	"errors"
	"fmt"
	"time"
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
