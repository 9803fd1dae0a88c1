package configs

import (
	"errors"
	"fmt"
	"time"
)

// Config has the settings of configuration management.
type Config struct {
	MaxContent int64 `config:"configs.max-content" scope:"cluster" unit:"bytes" help:"Maximum size of one configuration."`
	MaxTotal   int64 `config:"configs.max-total" scope:"cluster" unit:"bytes" help:"Maximum total size of all configurations and gray releases, which are kept in memory. Long names and attributes count too. An extra 10 % is reserved for namespaces that use less than 5 % of the limit."`
	MaxCount   int   `config:"configs.max-count" scope:"cluster" help:"Maximum number of configurations. An extra 10 % is reserved for namespaces that use less than 5 % of the limit."`

	HistoryVersions int           `config:"configs.history-versions" scope:"cluster" help:"Number of old versions that each configuration keeps."`
	HistoryAge      time.Duration `config:"configs.history-age" scope:"cluster" help:"Retention period for old versions and deleted configurations. The newest 10 versions of an existing configuration do not expire. Unused Dubbo revisions are kept for this period or 30 days, whichever is longer."`
	HistorySize     int64         `config:"configs.history-size" scope:"cluster" unit:"bytes" help:"Maximum size of all old versions together. Beyond it, the configurations with the largest history lose their oldest versions."`

	MaxClientListens int `config:"configs.max-client-listens" scope:"member" help:"Maximum number of configurations that one connection or long poll listens to."`
	MaxListens       int `config:"configs.max-listens" scope:"member" help:"Maximum number of listens on the server. A listen is one client watching one configuration. A long configuration name counts as one extra listen per 200 bytes."`

	RefuseBadSyntax bool `config:"configs.refuse-bad-syntax" scope:"cluster" help:"Make the Nacos APIs refuse content that does not parse as its type. By default they store it with a warning."`
}

// DefaultConfig returns the default settings. The limits on one content and one poll are those
// of Nacos.
func DefaultConfig() Config {
	return Config{
		MaxContent: 10 << 20, MaxTotal: 256 << 20, MaxCount: 1_000_000,
		HistoryVersions: 100, HistoryAge: 30 * 24 * time.Hour, HistorySize: 128 << 20,
		MaxClientListens: 10_000, MaxListens: 5_000_000,
	}
}

// Validate reports all invalid settings.
func (c Config) Validate() error {
	var errs []error
	positive := func(name string, value int64) {
		if value <= 0 {
			errs = append(errs, fmt.Errorf("configs.%s must be greater than 0", name))
		}
	}
	positive("max-content", c.MaxContent)
	positive("max-total", c.MaxTotal)
	positive("max-count", int64(c.MaxCount))
	positive("history-versions", int64(c.HistoryVersions))
	positive("history-age", int64(c.HistoryAge))
	positive("history-size", c.HistorySize)
	positive("max-client-listens", int64(c.MaxClientListens))
	positive("max-listens", int64(c.MaxListens))
	if c.MaxContent > MaxWriteSize/2 {
		errs = append(errs, fmt.Errorf("configs.max-content must be at most %dMiB", MaxWriteSize/2>>20))
	}
	return errors.Join(errs...)
}
