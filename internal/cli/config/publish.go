package config

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func publishCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "publish NAME [FILE]",
		Aliases: []string{"add", "create", "set", "put"},
		Short:   "Create or change a configuration from a file",
		Long: `Create or change a configuration. The content is read from FILE or standard input, and is stored
byte for byte. It must be UTF-8. The syntax of YAML, JSON, TOML, XML and properties is checked.

A new configuration gets its type from the extension of NAME, with the extension of FILE as a
fallback. Attributes that you do not specify keep their values.`,
		Example: `  rollcall config publish --dry-run orders.yaml ./orders.yaml
  rollcall config publish --wait -m "raise the timeout" orders.yaml ./orders.yaml
  rollcall config publish --gray addresses=10.0.0.7 SHOP/flags.json < flags.json`,
		Args: program.NonEmptyArgs(1, 2),
	}
	f := addChangeFlags(cmd)
	flags := cmd.Flags()
	flags.String("type", "", "The `type`: text, json, xml, yaml, html, properties or toml.")
	flags.String("app", "", "The `name` of the application.")
	flags.String("description", "", "The `text` that describes the configuration.")
	flags.String("tags", "", "Up to five `tags` for searches, separated by commas.")
	ifVersion := flags.Int64("if-version", 0, "Publish only if this is the current `version`. With 0, publish only if the configuration does not exist.")
	gray := flags.String("gray", "", "Publish only to the clients that match this `rule`: 10%, addresses=IP,IP, tag=TAG or label=KEY=VALUE.")
	argcheck.Refuse(flags, "gray") // without a rule, all clients would get the content
	p.CompleteFlag(cmd, "type",
		cobra.FixedCompletions([]cobra.Completion{"text", "json", "xml", "yaml", "html", "properties", "toml"}, cobra.ShellCompDirectiveNoFileComp))
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, rest []string) error {
		rule, err := parseRule(*gray)
		if err != nil {
			return err
		}
		d, err := s.readDraft(ctx, key, rest)
		if err != nil {
			return err
		}
		if err := d.setAttributes(cmd); err != nil {
			return err
		}
		d.Gray = rule
		if flags.Changed("if-version") {
			d.IfVersion = ifVersion
		}
		current, err := s.lookUp(ctx, key)
		if status, _ := remote.ConfigProblem(err); status == http.StatusForbidden && !s.nacos {
			current = &opsv1.Config{ConfigKey: key} // the user may still have the permission to write
		} else if err != nil {
			return err
		} else if current.MD5 == "" {
			if err := s.checkNamespace(ctx, key.Namespace); err != nil {
				return err
			}
			d.guessType()
		}
		done, err := s.publish(ctx, f, d, current)
		if err != nil {
			return err
		}
		if rule == nil {
			s.noteReleases(current)
		}
		return s.finish(ctx, f, done)
	})
}

// noteOwner warns before a rollout that it will stop the applies of a folder. The outcomes of other changes say so themselves.
func (s *session) noteOwner(c *opsv1.Config) {
	if catalog.IsFolder(c.Source) {
		s.note("warning: %s", configs.FolderNotice(catalog.Key(c.ConfigKey), c.Source).Text)
	}
}

// setAttributes copies the attributes that the flags of cmd give.
func (d *draft) setAttributes(cmd *cobra.Command) error {
	for name, attribute := range map[string]**string{"type": &d.Type, "app": &d.App, "description": &d.Description, "tags": &d.Tags} {
		if flag := cmd.Flags().Lookup(name); flag.Changed {
			*attribute = new(flag.Value.String())
			if !utf8.ValidString(**attribute) {
				return program.Usagef("--%s is not valid UTF-8; check the encoding of the terminal", name)
			}
		}
	}
	if d.Type != nil {
		*d.Type = strings.Replace(strings.ToLower(*d.Type), "yml", "yaml", 1)
		if !configs.IsType(*d.Type) {
			return program.Usagef("--type: %q is not a valid type; use text, json, xml, yaml, html, properties or toml", *d.Type)
		}
	}
	return nil
}

// guessType gives a new configuration the type of its file, unless its data ID suggests one.
func (d *draft) guessType() {
	if d.Type == nil && configs.TypeByEnding(d.DataID) == "text" {
		d.Type = new(configs.TypeByEnding(d.file))
	}
}

// publish checks and sends one draft. current is what [session.lookUp] returned.
func (s *session) publish(ctx context.Context, f *changeFlags, d *draft, current *opsv1.Config) (*opsv1.ConfigOutcome, error) {
	if err := d.check(current); err != nil {
		return nil, err
	}
	if s.nacos {
		if err := s.checkHere(f.dryRun, snapshot{d.ConfigKey: current}, d); err != nil {
			return nil, err
		}
		return s.nacosPublish(ctx, f, d, current)
	}
	done, err := s.write(ctx, f.request(), d)
	if err != nil {
		return nil, err
	}
	if len(done.Outcomes) != 1 {
		return nil, s.ReadError(ctx, errors.New("the response contains no result"))
	}
	return &done.Outcomes[0], nil
}

// parseRule parses the value of --gray. It returns nil for the empty text.
func parseRule(text string) (*opsv1.GrayRule, error) {
	switch kind, value, _ := strings.Cut(text, "="); {
	case text == "":
		return nil, nil //nolint:nilnil // no rule is not an error
	case value != "" && (kind == "addresses" || kind == "address"):
		return &opsv1.GrayRule{Addresses: value}, nil
	case value != "" && kind == "tag":
		return &opsv1.GrayRule{Tag: value}, nil
	case value != "" && kind == "label":
		return &opsv1.GrayRule{Label: value}, nil
	}
	if percent, ok := parsePercent(text); ok {
		return &opsv1.GrayRule{Percent: percent}, nil
	}
	return nil, program.Usagef("--gray: %q is not a valid rule; use a percentage from 1%% to 100%%, addresses=IP,IP, tag=TAG or label=KEY=VALUE", text)
}

func parsePercent(text string) (int, bool) {
	n, err := strconv.Atoi(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), "%")))
	return n, err == nil && 1 <= n && n <= 100
}
