package server

import (
	"context"
	"log/slog"
	"strings"
	"testing"
)

func TestSecondDrillNeedsANewDirectory(t *testing.T) {
	t.Parallel()
	production := aloneWithBackups(t)
	publishAndBackUp(t, production, 1)
	drill := aloneWithBackups(t)
	drill.Backups.To = ""
	drill.Restore = production.Backups.To
	drill.Notify.Off = true
	for range 2 { // a restart is no second drill
		m, _ := startAlone(t, drill)
		m.stops[0]()
	}
	publishAndBackUp(t, production, 2)
	expectCheck(t, drill, "error: restore: "+drill.DataDir+" was restored from")

	var logged strings.Builder
	run := func() error {
		s, err := New(drill, slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelWarn})))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		done := make(chan error, 1)
		go func() { done <- s.Run(ctx) }()
		select {
		case err := <-done:
			return err
		case <-s.Ready():
		}
		cancel()
		return <-done
	}
	if err := run(); err == nil || !strings.Contains(err.Error(), "Choose a new data directory") {
		t.Errorf("the second drill: got %v, want a refusal", err)
	}
	drill.Notify.Off = false
	if err := run(); err != nil || !strings.Contains(logged.String(), "restore selects another backup") {
		t.Errorf("a real server: got %v, want a start with a warning in\n%s", err, &logged)
	}
}
