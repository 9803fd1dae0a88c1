package history

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

type noSpace struct{ osFiles }

func (noSpace) create(string) (segmentFile, error) { return nil, syscall.ENOSPC }

func runProblems(t *testing.T, cfg Config, files fileSystem) (p *Problems, stop func() error) {
	p, err := NewProblems(cfg, cfg.Dir, slog.New(slog.DiscardHandler))
	if err == nil {
		p.log.files = files
		err = p.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- p.Run(ctx) }()
	return p, func() error { cancel(); return <-done }
}

func scanProblems(t *testing.T, p *Problems) (objects []string, missing int) {
	missing, err := p.Scan(t.Context(), 0, func(_ string, _ int64, object []byte) bool {
		objects = append(objects, string(object))
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Reverse(objects)
	return objects, missing
}

func TestProblemsOutlastCompressionAndRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig(t.TempDir())
		p, stop := runProblems(t, cfg, osFiles{})
		want := []string{`{"a":1,"pr":{"z":"停"}}`, fmt.Sprintf(`{"long":%q}`, strings.Repeat("x", 2<<20)), `{}`}
		for _, object := range want {
			p.Append("problem opened", time.Now().UnixMilli(), []byte(object))
			time.Sleep(time.Minute)
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		p, stop = runProblems(t, cfg, osFiles{})
		got, missing := scanProblems(t, p)
		if err := stop(); err != nil || !slices.Equal(got, want) || missing != 0 {
			t.Errorf("got %.40q with %d missing and the error %v, want %.40q", got, missing, err, want)
		}
	})
}

func TestProblemsOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig(t.TempDir())
		cfg.MemoryBytes = 16 << 10
		cfg.BacklogBytes = 16 << 10
		p, stop := runProblems(t, cfg, noSpace{})
		for range 1000 {
			p.Append("problem opened", time.Now().UnixMilli(), []byte(`{}`))
		}
		got, missing := scanProblems(t, p)
		if err := stop(); err == nil || len(got) == 0 || len(got)+missing != 1001 { // with the record of the start
			t.Errorf("got %d records, %d missing and the error %v, want each record kept or counted", len(got), missing, err)
		}
	})
}
