// Package config has the commands `rollcall config …`, which read and change configurations. They
// use the operator API. Those that only read or publish fall back to the Nacos API.
package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	sdk "github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/secretmask"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// Command returns `rollcall config`.
func Command(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "config",
		Aliases: []string{"configs"},
		Short:   "Read, change, roll out and roll back configurations",
		Long: `Read and change the configurations of applications. NAME is DATAID or GROUP/DATAID. The default
group is DEFAULT_GROUP. Without a subcommand, "config" lists the configurations of the namespace.

These subcommands also work with Nacos: list, get, search, watch, publish, edit, set-key,
delete-key, copy, delete, export, import and diff.`,
		Example: `  rollcall config export -n prod ./prod                      # export a namespace to a folder
  rollcall config apply -n prod --dry-run ./prod             # see what the folder would change
  rollcall config publish --wait orders.yaml ./orders.yaml   # publish, and wait for the clients
  rollcall config set-key orders.yaml pool.size=40           # change one key
  rollcall config rollout orders.yaml ./orders.yaml          # publish step by step
  rollcall config rollback orders.yaml                       # restore the previous version`,
	}
	command(p, cmd, func(ctx context.Context, s *session, _ []string) error { return s.showList(ctx, filter{}) })
	for _, group := range []struct {
		title string
		subs  []*cobra.Command
	}{
		{"Read:", []*cobra.Command{listCommand(p), getCommand(p), searchCommand(p), historyCommand(p), diffCommand(p), statusCommand(p), watchCommand(p)}},
		{"Change:", []*cobra.Command{
			publishCommand(p), editCommand(p), setKeyCommand(p), deleteKeyCommand(p), copyCommand(p), deleteCommand(p), rollbackCommand(p), sealCommand(p),
			eraseCommand(p),
		}},
		{"Change step by step:", []*cobra.Command{rolloutCommand(p), promoteCommand(p), abortCommand(p)}},
		{"Folders and archives:", []*cobra.Command{applyCommand(p), exportCommand(p), importCommand(p)}},
	} {
		cmd.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, sub := range group.subs {
			sub.GroupID = group.title
		}
		program.Subcommands(cmd, group.subs...)
	}
	return cmd
}

// session is one run of a command.
type session struct {
	*remote.Client
	process *program.Process
	group   string // of --group; may be empty
	colour  bool
	nacos   bool        // set once the server has turned out to lack the operator API
	sdk     *sdk.Client // for Nacos; nil until it is needed
	// masks hides the secrets in differences. It is nil with --show-secrets.
	masks *secretmask.Rule

	// consent is nil for a command that changes nothing. found has the objections that the command has found itself, and
	// previewed all those of its dry run.
	consent          *remote.Consent
	found, previewed []confirm.Objection
	plan             string // of the dry run

	warnedTruncated bool     // see [session.warnTruncated]
	saidExcuses     []excuse // by the latest step of a rollout
	notedStopped    []string // see [session.noteStopped]
	printedMask     bool     // see [session.formatDiff]
}

// command completes cmd with the flags that all commands for configurations have.
func command(p *program.Process, cmd *cobra.Command, run func(ctx context.Context, s *session, args []string) error) *cobra.Command {
	group := cmd.Flags().StringP("group", "g", "", "The `group` (default: DEFAULT_GROUP, or all groups in lists).")
	argcheck.Target(cmd.Flags(), "group")
	p.CompleteFlag(cmd, "group", completeGroups(p))
	var consent *remote.Consent
	if cmd.Flags().Lookup("wait-timeout") != nil { // see addMessageFlag
		consent = remote.NewConsent(p, cmd, "config "+cmd.Name())
	}
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		colour := p.OnTerminal() && p.Getenv("NO_COLOR") == "" && p.Getenv("TERM") != "dumb"
		s := &session{Client: c, process: p, group: *group, colour: colour, consent: consent}
		defer s.close()
		if shown, err := cmd.Flags().GetBool(flagShowSecrets); err == nil && !shown { // without the flag, it prints no difference
			s.masks = secretmask.New()
		}
		err := run(ctx, s, args)
		if s.printedMask {
			s.note("note: %s hides what may be a secret; to see it, add --%s", secretmask.Mask, flagShowSecrets)
		}
		return err
	})
}

// keyCommand is like [command] for a command whose first operand is a NAME. run gets the others.
func keyCommand(p *program.Process, cmd *cobra.Command, run func(ctx context.Context, s *session, key opsv1.ConfigKey, rest []string) error) *cobra.Command {
	cmd.ValidArgsFunction = completeName(p, strings.Contains(cmd.Use, "FILE"))
	return command(p, cmd, func(ctx context.Context, s *session, args []string) error {
		key, err := s.key(ctx, args[0])
		if err != nil {
			return err
		}
		return run(ctx, s, key, args[1:])
	})
}

// key parses DATAID, GROUP/DATAID or NAMESPACE/GROUP/DATAID. As for services, GROUP@@DATAID is
// accepted too. Names contain neither separator.
func (s *session) key(ctx context.Context, name string) (key opsv1.ConfigKey, err error) {
	key = opsv1.ConfigKey{Namespace: s.NamespaceID(), Group: cmp.Or(s.group, remote.DefaultGroup)}
	isRelative := strings.HasPrefix(name, "./") || strings.HasPrefix(name, "../")
	parts := strings.Split(strings.Replace(name, "@@", "/", 1), "/")
	if len(parts) == 3 {
		if parts[0], err = s.ResolveNamespace(ctx, parts[0]); err != nil {
			return key, err
		}
	}
	switch {
	case len(parts) > 3 || strings.HasPrefix(name, "/") || isRelative && isFile(name):
		return key, program.Usagef("%q is a file path; the first argument must be the configuration name, as DATAID or GROUP/DATAID", name)
	case len(parts) == 3 && s.Within() != "" && s.Namespace != parts[0]:
		return key, program.Usagef("%q is in namespace %q, but the command is for namespace %s", name, parts[0], s.Namespace)
	case len(parts) < 3 && s.Namespace == remote.AllNamespaces:
		return key, s.RefuseAllNamespaces()
	case len(parts) > 1 && s.group != "" && s.group != parts[len(parts)-2]:
		return key, program.Usagef("--group %q conflicts with the group in %q; omit --group", s.group, name)
	default:
		copied := []*string{&key.Namespace, &key.Group, &key.DataID}[3-len(parts):]
		for i, part := range parts {
			*copied[i] = part
		}
	}
	if err := configs.CheckKey(catalog.Key(key)); err != nil {
		return key, &program.UsageError{Err: err}
	}
	return key, nil
}

// name returns the shortest NAME for a key.
func (s *session) name(key opsv1.ConfigKey) string {
	switch {
	case key.Namespace != s.NamespaceID():
		if shown := s.ShownNames().Of(key.Namespace); !strings.ContainsAny(shown, "/@") {
			key.Namespace = shown
		}
		return table.Printable(key.String())
	case key.Group != remote.DefaultGroup:
		return table.Printable(key.Group + "/" + key.DataID)
	}
	return table.Printable(key.DataID)
}

// hint returns the command line of a subcommand for a key.
func (s *session) hint(sub string, key opsv1.ConfigKey, flags []string, operands ...string) string {
	if within := s.Within(); within != "" && within != key.Namespace { // as for the target of a copy
		flags = append([]string{"--" + remote.FlagNamespace, key.Namespace}, flags...)
	}
	return s.Hint("config "+sub, flags, append([]string{s.name(key)}, operands...)...)
}

// note prints a line that is not part of the result.
func (s *session) note(format string, args ...any) {
	fmt.Fprintln(s.Notes, table.Printable(s.ShownNames().In(fmt.Sprintf(format, args...))))
}

// keyQuery returns the parameters for a key, and further names and values.
func keyQuery(key opsv1.ConfigKey, pairs ...string) url.Values {
	return remote.Query(append(pairs, "namespace", key.Namespace, "group", key.Group, "dataId", key.DataID)...)
}

// ask sends a GET request to the operator API.
func (s *session) ask(ctx context.Context, path string, query url.Values, v any) error {
	return s.Call(ctx, http.MethodGet, path, query, nil, v)
}

// errNotFound is matched by the errors for configurations that do not exist.
var errNotFound = errors.New("there is no configuration")

func isNotFound(err error) bool {
	status, _ := remote.ConfigProblem(err)
	return status == http.StatusNotFound || errors.Is(err, errNotFound)
}

// withNamesakes adds to the error for a missing configuration what the user may have meant.
func (s *session) withNamesakes(ctx context.Context, err error) error {
	if !isNotFound(err) {
		return err
	}
	if problem, _ := s.WhyNoNamespace(ctx, s.Namespace); problem != "" {
		return fmt.Errorf("%w; %s", err, problem)
	}
	_, problem := remote.ConfigProblem(err)
	var names []string
	for _, key := range problem.Elsewhere {
		if key.Namespace == s.NamespaceID() {
			names = append(names, key.Group+"/"+key.DataID)
		} else {
			names = append(names, "-n "+key.Namespace+" "+key.Group+"/"+key.DataID)
		}
	}
	if len(names) == 0 {
		return err
	}
	return fmt.Errorf("%w; did you mean %s", err, table.Printable(strings.Join(names, ", or ")))
}

// parseVersion parses the number of a version.
func parseVersion(text string) (int64, error) {
	n, err := strconv.ParseInt(strings.TrimPrefix(text, "v"), 10, 64)
	if err != nil || n < 1 {
		return 0, program.Usagef("version: %q is not a positive number; `rollcall config history NAME` lists the versions", text)
	}
	return n, nil
}

// number formats a version as a parameter. 0 gives the empty text.
func number(version int64) string {
	if version == 0 {
		return ""
	}
	return strconv.FormatInt(version, 10)
}

// print prints v as JSON, or else text. Unlike Show, it does not take tabs for columns.
func (s *session) print(v any, text string) error {
	if s.JSON {
		return s.Show(v, nil)
	}
	_, err := io.WriteString(s.Out, text)
	return err
}
