package grpcapi

import (
	"testing"
	"time"
)

func TestValidateConfig(t *testing.T) {
	for c, valid := range map[Config]bool{
		DefaultConfig(): true,
		{6 * time.Second, time.Second, 10 * time.Second}:     true,
		{time.Hour, time.Hour, time.Hour}:                    true,
		{6*time.Second - 1, time.Second, 10 * time.Second}:   false,
		{6 * time.Second, time.Second - 1, 10 * time.Second}: false,
		{6 * time.Second, time.Second, 10*time.Second - 1}:   false,
		{time.Hour + 1, time.Hour, time.Hour}:                false,
	} {
		if err := c.Validate(); (err == nil) != valid {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
