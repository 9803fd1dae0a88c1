package config

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

const flagShowSecrets = "show-secrets"

// addShowSecrets adds the flag of the commands that print differences or lines. [command] reads it.
func addShowSecrets(cmd *cobra.Command) {
	cmd.Flags().Bool(flagShowSecrets, false, "Do not hide passwords, tokens and keys.")
}

// withoutSecrets returns a difference as it may be printed. before is the content of its old side.
func (s *session) withoutSecrets(key opsv1.ConfigKey, before, diff string) string {
	if s.masks == nil || diff == "" {
		return diff
	}
	return s.masks.Diff(key.DataID, before, diff)
}

// hideSecrets is [session.withoutSecrets] for a difference from the server, whose first line names the old version.
func (s *session) hideSecrets(ctx context.Context, key opsv1.ConfigKey, diff *string) {
	if s.masks == nil || *diff == "" {
		return
	}
	oldSide, rest, _ := strings.Cut(*diff, "\n")
	var before opsv1.Config
	// The difference of a creation or deletion has the whole content.
	if _, version, ok := strings.Cut(oldSide, " version "); ok && !strings.HasPrefix(rest, "+++ "+noFile+"\n") {
		if err := s.ask(ctx, "/config", keyQuery(key, "version", version), &before); err != nil {
			s.note("note: without version %s of %s, secrets cannot be told from other lines: %v", version, s.name(key), err)
		}
	}
	*diff = s.withoutSecrets(key, before.Content, *diff)
}

// hideSecretsOfAll hides the secrets in the differences that the server has answered with.
func (s *session) hideSecretsOfAll(ctx context.Context, outcomes []opsv1.ConfigOutcome) {
	for i := range outcomes {
		s.hideSecrets(ctx, outcomes[i].ConfigKey, &outcomes[i].Diff)
	}
}
