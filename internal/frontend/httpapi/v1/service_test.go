package v1

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A call stores the settings that it was sent or none, also if another client creates and deletes the
// service meanwhile.
func TestSettingsOfAServiceThatComesAndGoes(t *testing.T) {
	s := newTestServer(t)
	ctx, cancel := context.WithCancel(t.Context())
	var other sync.WaitGroup
	defer other.Wait()
	defer cancel()
	other.Go(func() {
		theirs := registry.ServiceInfo{ProtectThreshold: 0.25, Metadata: registry.NewMetadata(map[string]string{"by": "them"})}
		for ctx.Err() == nil {
			_ = s.core.CreateService(ctx, command.Cause{}, key("a"), theirs, nil) // the test may have created it
			view := s.store.View(key("a"))
			if view.Info.ProtectThreshold == 0 || view.Info.Metadata == "" {
				t.Errorf("the service has settings that nobody sent: %+v", view.Info)
				return
			}
			if err := s.core.DeleteService(ctx, command.Cause{}, key("a")); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for range 200 {
		for _, method := range []string{"PUT", "POST"} {
			got := s.call(t, method, "/service", "serviceName=a&protectThreshold=0.5&metadata=by%3Dus")
			if got.body != "ok" && !strings.Contains(got.body, "not found") && !strings.Contains(got.body, "already exists") {
				t.Fatalf("%s: got %+v", method, got)
			}
		}
	}
}

func TestExistingServiceIsReportedBeforeItsSettings(t *testing.T) {
	s := newTestServer(t)
	s.ok(t, "POST", "/service", "serviceName=a")
	for _, metadata := range []string{"k", "k=" + strings.Repeat("v", naming.DefaultConfig().MetadataLimit)} {
		if got := s.form(t, "POST", "/service", "serviceName=a&metadata="+escape(metadata)); !strings.Contains(got.body, "already exists") {
			t.Errorf("got %d %.200s", got.status, got.body)
		}
	}
}
