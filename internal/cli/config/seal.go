package config

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/secretmask"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// sealer is one run of `config seal`.
type sealer struct {
	*session
	consent *remote.Consent
	dryRun  bool
	message string
}

func sealCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "seal {NAME [KEY...] | --all}",
		Short: "Encrypt passwords inside a configuration, so that only applications get them",
		Long: `Replace the values of keys by SEALED(…) in the current, gray and old versions, and remove the clear
text from the servers' files. Without keys, seal the values that differences hide as secrets; that
also works for JSON, TOML, XML and text. Applications get the same bytes as before.

Applications, and whoever runs this command, need the permission r NAMESPACE:GROUP:secret/NAME,
which no wildcard includes. Grant it first.

With --value-file, the command changes nothing. It prints a new value of KEY in sealed form, with the
quotes that it needs, for a file in git. That needs only the permission to write. To publish a new
value at once, use "config set-key --seal". In JSON, TOML, XML and text, or inside a URL, give the
'SEALED(…)' that the new value replaces instead of KEY.`,
		Example: `  rollcall permissions add shop r 'prod:*:secret/shop.yaml'
  rollcall config seal -n prod shop.yaml db.password
  rollcall config seal -n prod --all
  rollcall config seal -n prod shop.yaml db.password --value-file -`,
		Args: func(cmd *cobra.Command, args []string) error {
			if all, _ := cmd.Flags().GetBool("all"); all {
				return program.Args(0, 0)(cmd, args)
			}
			if slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, "=") }) { // a later error would print the value
				return program.Usagef("config seal takes keys without values; give a new value with --value-file, or use `config set-key --seal`")
			}
			return program.NonEmptyArgs(1, math.MaxInt)(cmd, args)
		},
		ValidArgsFunction: completeName(p, false),
	}
	c := &sealer{consent: remote.NewConsent(p, cmd, "config seal")}
	all := cmd.Flags().Bool("all", false, "Seal the secrets in all configurations of the namespace, after a preview.")
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "Show what would be sealed, and change nothing.")
	cmd.Flags().StringVarP(&c.message, "message", "m", "", "The `reason`, for the history.")
	valueFile := cmd.Flags().String("value-file", "", "Print the sealed form of the value in this `file` (- for standard input), without white space around it.")
	argcheck.Refuse(cmd.Flags(), "value-file")
	return command(p, cmd, func(ctx context.Context, s *session, args []string) error {
		c.session = s
		if *valueFile != "" && (len(args) != 2 || c.dryRun || c.message != "") {
			return program.Usagef("--value-file needs NAME and exactly one KEY or 'SEALED(…)', and no --all, --dry-run or --message")
		}
		if *all {
			return c.sealAll(ctx)
		}
		key, err := s.key(ctx, args[0])
		switch {
		case err != nil:
			return err
		case *valueFile != "":
			return c.printSealed(ctx, key, args[1], *valueFile)
		case len(args) > 1:
			return c.seal(ctx, []opsv1.ConfigSealTarget{sealTarget(key, args[1:]...)}, nil)
		}
		return c.sealSecrets(ctx, key)
	})
}

func sealTarget(key opsv1.ConfigKey, keys ...string) opsv1.ConfigSealTarget {
	return opsv1.ConfigSealTarget{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, Keys: keys}
}

func (s *session) sealValue(ctx context.Context, key opsv1.ConfigKey, value opsv1.NewValue, dryRun bool) (answer opsv1.SealedValue, err error) {
	err = s.Call(ctx, http.MethodPost, "/config/sealed-value", keyQuery(key, "dryRun", strconv.FormatBool(dryRun)), value, &answer)
	return answer, err
}

// sealSecrets seals what the masks find in one configuration.
func (c *sealer) sealSecrets(ctx context.Context, key opsv1.ConfigKey) error {
	var config opsv1.Config
	if err := c.ask(ctx, "/config", keyQuery(key), &config); err != nil {
		return c.withNamesakes(ctx, err)
	}
	target, err := c.secretsOf(ctx, secretmask.New(), &config)
	if err != nil {
		return err
	}
	if len(target.Ranges) == 0 {
		return fmt.Errorf("nothing in %s looks like a secret; name the keys to seal, or select the text in the console", c.name(key))
	}
	return c.seal(ctx, []opsv1.ConfigSealTarget{target}, nil)
}

// secretsOf returns the secrets in the versions that clients get. It includes those that are sealed, because old versions may still show them.
func (c *sealer) secretsOf(ctx context.Context, masks *secretmask.Rule, config *opsv1.Config) (opsv1.ConfigSealTarget, error) {
	target := sealTarget(config.ConfigKey)
	versions := []opsv1.ConfigVersion{config.ConfigVersion}
	for _, release := range config.Releases {
		var gray opsv1.Config
		if err := c.ask(ctx, "/config", keyQuery(config.ConfigKey, "version", number(release.Version)), &gray); err != nil {
			return target, err
		}
		versions = append(versions, gray.ConfigVersion)
	}
	for i := range versions {
		v := &versions[i]
		var found []sealed.Span
		for _, r := range masks.Find(config.DataID, v.Content) {
			found = append(found, sealed.Span{Start: r.From, End: r.To})
		}
		for _, span := range c.onlyStrings(config.ConfigKey, v, found) {
			target.Ranges = append(target.Ranges, opsv1.ContentRange{Version: v.Version, MD5: v.MD5, Start: span.Start, End: span.End})
		}
		for value := range sealed.Values(v.Content) {
			if opsv1.ConfigKey(value.For) == config.ConfigKey {
				target.Ranges = append(target.Ranges, opsv1.ContentRange{Version: v.Version, MD5: v.MD5, Start: value.Start, End: value.End})
			}
		}
	}
	return target, nil
}

// onlyStrings leaves out, with a note, the places where a sealed value would break the syntax, such as a number in JSON.
// The server would refuse the whole sealing for one of them.
func (c *sealer) onlyStrings(key opsv1.ConfigKey, v *opsv1.ConfigVersion, spans []sealed.Span) []sealed.Span {
	isValid := func(spans ...sealed.Span) bool {
		return syntax.Check(v.Type, key.DataID, sealed.Replace(v.Content, spans, func(int) string { return sealed.Prefix + "x)" })) == nil
	}
	if len(spans) == 0 || isValid(spans...) || !isValid() {
		return spans
	}
	return slices.DeleteFunc(spans, func(span sealed.Span) bool {
		if isValid(span) {
			return false
		}
		c.note("note: line %d of %s stays in clear text, because only a string can be sealed", sealed.Line(v.Content, span.Start), c.name(key))
		return true
	})
}

// sealAll seals what the masks find in the namespace. They only guess, so each configuration is an objection.
func (c *sealer) sealAll(ctx context.Context) error {
	if c.Namespace == remote.AllNamespaces {
		return c.RefuseAllNamespaces()
	}
	found, err := c.list(ctx, filter{content: true, current: true})
	if err != nil {
		return err
	}
	masks := secretmask.New()
	var targets []opsv1.ConfigSealTarget
	for i := range found {
		config := &found[i]
		if catalog.Key(config.ConfigKey).WrittenByFramework() || isEncrypted(config.DataID, config.DataKey) {
			continue
		}
		target, err := c.secretsOf(ctx, masks, config)
		switch {
		case err != nil:
			return err
		case len(target.Ranges) == 0:
		case catalog.Key(config.ConfigKey).IsMCP():
			c.note("note: skipped %s, because the configuration of an MCP server cannot have sealed values", c.name(config.ConfigKey))
		default:
			targets = append(targets, target)
		}
	}
	if len(targets) == 0 {
		return c.print(opsv1.ConfigSealing{Configs: []opsv1.SealedConfig{}}, fmt.Sprintf("nothing in namespace %s looks like a secret\n", c.NamespaceID()))
	}
	preview, err := c.send(ctx, targets, true, nil)
	if err != nil {
		return err
	}
	objections := remote.Objections(preview.Objections)
	for _, config := range preview.Configs {
		if len(config.Names) > 0 {
			name := c.name(config.ConfigKey)
			why := fmt.Sprintf("%s would get sealed values in %s: %s", name, count(len(config.Versions), "version"), strings.Join(config.Names, ", "))
			subject := subjectOf(config.ConfigKey) + "@" + number(config.Newest)
			objections = append(objections, confirm.Objection{Kind: confirm.Seals, Subject: subject, Why: phrase.Plain(why)})
		}
	}
	return c.seal(ctx, targets, objections)
}

// seal seals the targets, or shows a dry run. previewed has the objections that the command has found already.
func (c *sealer) seal(ctx context.Context, targets []opsv1.ConfigSealTarget, previewed []confirm.Objection) error {
	var done opsv1.ConfigSealing
	err := c.consent.Change(func(accepted confirm.Accepted) (err error) {
		if !c.dryRun {
			err = confirm.Check(previewed, accepted)
		}
		if err == nil {
			done, err = c.send(ctx, targets, c.dryRun, accepted)
		}
		return err
	})
	if err != nil {
		return c.withNamesakes(ctx, err)
	}
	if err := c.Show(done, func(w io.Writer) { c.writeSealing(w, &done) }); err != nil {
		return err
	}
	c.PrintNotices(done.Notices)
	if c.dryRun {
		c.consent.Preview(append(previewed, remote.Objections(done.Objections)...))
	} else if slices.ContainsFunc(done.Configs, func(config opsv1.SealedConfig) bool { return len(config.Versions) > 0 }) {
		c.noteRemains(done.Remains, "Whoever has read a password still knows it, so change it with\n"+
			`"config set-key --seal" or "config seal --value-file". Copies remain:`)
	}
	return nil
}

func (c *sealer) send(ctx context.Context, targets []opsv1.ConfigSealTarget, dryRun bool, accepted confirm.Accepted) (done opsv1.ConfigSealing, err error) {
	query := remote.Query("namespace", c.NamespaceID(), "message", c.message, "dryRun", strconv.FormatBool(dryRun))
	// The server never objects to sealing as such, and a whole namespace would not fit into a URL.
	query["accept"] = slices.DeleteFunc(slices.Clone(accepted), func(pattern string) bool { return strings.HasPrefix(pattern, string(confirm.Seals)) })
	err = c.Call(ctx, http.MethodPost, "/configs/seal", query, opsv1.ConfigSeal{Configs: targets}, &done)
	return done, err
}

func (s *session) writeSealing(w io.Writer, done *opsv1.ConfigSealing) {
	verb := "sealed"
	if done.DryRun {
		verb = "would seal"
	}
	for _, c := range done.Configs {
		if name := s.name(c.ConfigKey); len(c.Versions) == 0 {
			fmt.Fprintf(w, "%s: nothing is left to seal\n", name)
		} else {
			fmt.Fprintf(w, "%s: %s %s in %s\n", name, verb, table.Printable(strings.Join(c.Names, ", ")), count(len(c.Versions), "version"))
		}
		if len(c.Unreadable) > 0 {
			var versions []string
			for _, version := range c.Unreadable {
				versions = append(versions, number(version))
			}
			fmt.Fprintf(w, "  Versions whose keys cannot be read may have an earlier value. To erase them: %s\n", s.hint("erase", c.ConfigKey, nil, versions...))
		}
	}
	s.writeDuplicates(w, "These versions have one of the values in clear text, and keep it:", done.Duplicates, done.TotalDuplicates)
}

// open gives a version the content that applications get.
func (s *session) open(ctx context.Context, c *opsv1.Config) error {
	if !sealed.Has(c.Content) {
		return nil
	}
	var answer opsv1.OpenedConfig
	if err := s.ask(ctx, "/config/opened", keyQuery(c.ConfigKey, "version", number(c.Version)), &answer); err != nil {
		return err
	}
	c.Content = answer.Content
	return nil
}
