package configs_test

import (
	"errors"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

func TestCopyIsCheckedUntilTheWrite(t *testing.T) {
	log := &racedLog{state: configs.NewState(configs.DefaultConfig())}
	store := configs.New(log.state, log, configs.Unlimited{}, configs.Options{})
	dev, prod := key("dev").Canonical(), key("prod").Canonical()
	configstest.Publish(t, store, dev, "1")
	configstest.Publish(t, store, prod, "1")
	configstest.Publish(t, store, dev, "2")
	promote := func(content string, rights configs.Permissions) error {
		_, err := store.Submit(t.Context(), configs.Submission{
			Request:     configs.Request{Changes: []catalog.Change{{Key: prod, Content: content, Provenance: &catalog.Provenance{From: &dev}}}},
			Permissions: rights,
		})
		return err
	}
	if err := promote("2", onlyKey("prod")); codeOf(err) != command.InvalidArgument {
		t.Errorf("a source that the author may not read: got %v", err)
	}
	if err := promote("3", administrator{}); !errors.Is(err, confirm.ErrChanged) {
		t.Errorf("a content that the source never had: got %v", err)
	}
	log.first = func() { configstest.Publish(t, store, prod, "hotfix") }
	if err := promote("2", administrator{}); !errors.As(err, new(*confirm.Objections)) || store.Peek(prod).Current.Content != "hotfix" {
		t.Errorf("a hotfix between the check and the log: got %v, and prod has %q", err, store.Peek(prod).Current.Content)
	}
}
