package health

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cli/settings"
)

func TestDefaultConfigIsValid(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
	if _, err := settings.New(DefaultConfig()); err != nil {
		t.Errorf("the settings cannot be given: %v", err)
	}
}

func TestValidateReportsAllFaults(t *testing.T) {
	cfg := Config{PauseGrace: -1, ProbeConcurrency: 5000, ProbeDeny: []netip.Prefix{{}}}
	err := cfg.Validate()
	if err == nil {
		t.Fatal("accepted")
	}
	for _, key := range []string{
		"health.pause-grace", "health.probe-concurrency", "health.probe-rate",
		"health.probe-timeout", "health.answer-timeout", "health.probe-min-interval", "health.probe-deny",
	} {
		if !strings.Contains(err.Error(), key+":") {
			t.Errorf("no word of %s in: %v", key, err)
		}
	}
}

func TestBoundsOfSettings(t *testing.T) {
	for setting, tt := range map[string]struct {
		least, most int64
		set         func(*Config, int64)
	}{
		"probe-concurrency": {1, 4096, func(c *Config, n int64) { c.ProbeConcurrency = int(n) }},
		"probe-rate":        {1, 100_000, func(c *Config, n int64) { c.ProbeRate = int(n) }},
		"probe-timeout":     {int64(10 * time.Millisecond), int64(time.Minute), func(c *Config, n int64) { c.ProbeTimeout = time.Duration(n) }},
	} {
		for n, valid := range map[int64]bool{tt.least - 1: false, tt.least: true, tt.most: true, tt.most + 1: false} {
			c := DefaultConfig()
			tt.set(&c, n)
			if err := c.Validate(); (err == nil) != valid {
				t.Errorf("%s of %d: got %v", setting, n, err)
			}
		}
	}
}
