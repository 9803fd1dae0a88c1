package config

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textfile"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// otherSide holds the flags that name another configuration, namespace or server.
type otherSide struct{ server, namespace, name, user, passwordFile, tokenFile string }

func diffCommand(p *program.Process) *cobra.Command {
	var other otherSide
	cmd := &cobra.Command{
		Use:   "diff [NAME [VERSION [VERSION] | FILE] | DIR]",
		Short: "Compare versions, a file, a folder, namespaces or servers",
		Long: `Show differences. This needs only read permission.

  diff NAME [VERSION]              what the current version, or VERSION, changed
  diff NAME VERSION VERSION        from the first version to the second
  diff NAME FILE                   what publishing FILE would change
  diff DIR                         what "config apply --prune DIR" would change
  diff [NAME] --from-namespace ID  what copying from that namespace would change
  diff [NAME] --from SERVER        what copying from that Rollcall or Nacos server would change
  diff NAME --from-name NAME       what copying from that configuration would change

The exit code is 3 if there are differences, and 1 if a file has a syntax error. Differences between
versions do not affect the exit code.

With --keys, the last four forms compare the keys of YAML and properties, and print no values. For
the last three, the exit code is then 3 only if this side lacks keys of the other side, or spells
them differently, as in max-size and maxSize. If only a parent is spelled differently, there is a
note. A list is one key, so missing items count as a different value. The exit code is 1 if the keys
of a configuration that the other side has cannot be read. In properties, a stray line counts as a
key and is printed.

Keys cannot be read if a configuration has a syntax error, is encrypted, has a type that contradicts
its name, or has more than about 100,000 lines and values. Many aliases lower that limit. Other
formats, such as JSON, only get a note.`,
		Example: `  rollcall config diff orders.yaml
  rollcall config diff -n prod ./prod
  rollcall config diff -n prod --from-namespace staging
  rollcall config diff --from nacos.internal:8848 orders.yaml
  rollcall config diff --keys -n prod --from-namespace test
  rollcall config diff --keys orders-prod.yaml --from-name orders-dev.yaml`,
		Args:              program.Args(0, 3),
		ValidArgsFunction: completeName(p, true),
	}
	flags := cmd.Flags()
	flags.StringVar(&other.namespace, "from-namespace", "", "Compare with another namespace, given by its `ID` or display name.")
	flags.StringVar(&other.server, "from", "", "Compare with this `server`. Log in to it with --from-user, --from-token-file or \"rollcall login\".")
	flags.StringVar(&other.user, "from-user", "", "The user `name` for the --from server.")
	flags.StringVar(&other.passwordFile, "from-password-file", "", "The `file` with the password of --from-user.")
	flags.StringVar(&other.tokenFile, "from-token-file", "", "The `file` with a token for the --from server.")
	flags.StringVar(&other.name, "from-name", "", "Compare NAME with the configuration of this `name`. Its group defaults to that of NAME.")
	argcheck.Refuse(flags, "from-name")
	keys := flags.Bool("keys", false, "List the keys that differ or that only one side has, without their values.")
	addShowSecrets(cmd)
	folderFlags := addFolderFlags(cmd)
	p.CompleteFlag(cmd, "from-namespace", program.Completer(p, remote.CompleteNamespaces))
	return command(p, cmd, func(ctx context.Context, s *session, args []string) error {
		switch {
		case other != otherSide{}:
			return s.diffOther(ctx, &other, args, *keys)
		case *keys && len(args) == 1 && isDir(args[0]):
			return s.diffFolderKeys(ctx, args[0], folderFlags)
		case *keys:
			return program.Usagef("config diff: --keys needs a folder, --from-namespace, --from-name or --from")
		case len(args) == 0:
			return program.Usagef("config diff: specify a configuration, a folder, --from-namespace or --from; see `rollcall config diff --help`")
		case len(args) == 1 && isDir(args[0]):
			folderFlags.prune = true
			return s.applyFolder(ctx, args[0], folderFlags, &changeFlags{dryRun: true})
		case len(args) == 1 && strings.HasPrefix(args[0], "./") && !isFile(args[0]):
			return fmt.Errorf("there is no folder %s", fileName(args[0]))
		}
		key, err := s.key(ctx, args[0])
		if err != nil {
			return err
		}
		if _, notVersion := parseVersion(args[len(args)-1]); len(args) == 2 && notVersion != nil {
			return s.diffFile(ctx, key, args[1])
		}
		return s.diffVersions(ctx, key, args[1:])
	})
}

func (s *session) diffVersions(ctx context.Context, key opsv1.ConfigKey, versions []string) error {
	q := keyQuery(key)
	for i, name := range []string{"from", "to"}[2-len(versions):] {
		version, err := parseVersion(versions[i])
		if err != nil {
			return err
		}
		q.Set(name, number(version))
	}
	var d opsv1.ConfigDiff
	if err := s.ask(ctx, "/config/diff", q, &d); err != nil {
		return s.withNamesakes(ctx, err)
	}
	s.hideSecrets(ctx, key, &d.Diff)
	s.noteEnd(&d.To)
	if d.Diff == "" {
		s.note("the contents are equal")
	}
	return s.print(d, s.formatDiff(d.Diff))
}

func (s *session) diffFile(ctx context.Context, key opsv1.ConfigKey, file string) error {
	d, err := s.readDraft(ctx, key, []string{file})
	if err != nil {
		return err
	}
	current, err := s.lookUp(ctx, key)
	if err != nil {
		return err
	}
	if err := d.check(current); err != nil {
		return err
	}
	if current.MD5 == "" {
		if err := s.checkNamespace(ctx, key.Namespace); err != nil {
			return err
		}
		d.guessType()
	}
	s.Namespace = key.Namespace
	return s.review(ctx, new(opsv1.ConfigApply), &batch{drafts: []*draft{d}}, snapshot{key: current})
}

// open returns a session for the other side.
func (o *otherSide) open(ctx context.Context, s *session) (*session, error) {
	other := *s
	other.Client = new(*s.Client)
	hasLogin := o.user != "" || o.passwordFile != "" || o.tokenFile != ""
	isHalfLogin := (o.user == "") != (o.passwordFile == "")
	if hasLogin && o.server == "" || isHalfLogin {
		return nil, program.Usagef("to log in to the other server, combine --from with either --from-token-file or both --from-user and --from-password-file")
	}
	if o.server != "" {
		servers, err := s.OtherServers(o.server)
		if err != nil {
			return nil, program.Usagef("from: %w", err)
		}
		login := &remote.Login{User: o.user}
		switch {
		case o.tokenFile != "":
			login.Token, err = textfile.ReadSecret(o.tokenFile)
		case o.user != "":
			login.Password, err = textfile.ReadSecret(o.passwordFile)
		default:
			login, err = remote.StoredSession(s.process, servers)
		}
		if err != nil {
			return nil, &program.UsageError{Err: err}
		}
		other.Client = s.Source(servers, login)
	}
	var err error
	other.Namespace, err = other.ResolveNamespace(ctx, cmp.Or(o.namespace, s.Namespace))
	return &other, err
}

// sides has the configurations of a comparison. Both snapshots are indexed by the keys of the target.
type sides struct {
	source, target           snapshot
	sourceLabel, targetLabel string
	named                    bool // the user has named one configuration
}

// readSides reads the configuration key, or without a data ID the namespace, here and on the other side.
func (s *session) readSides(ctx context.Context, o *otherSide, key opsv1.ConfigKey) (*sides, error) {
	other, err := o.open(ctx, s)
	if err != nil {
		return nil, err
	}
	defer other.HTTP.CloseIdleConnections()
	defer other.close()
	from := opsv1.ConfigKey{Namespace: other.NamespaceID(), Group: key.Group, DataID: key.DataID}
	if o.name != "" {
		if from, err = other.relativeKey(ctx, from, o.name); err != nil {
			return nil, err
		}
		if from.DataID == "" || o.namespace != "" && from.Namespace != other.NamespaceID() {
			return nil, program.Usagef("--from-name: %q has no data ID, or conflicts with --from-namespace", o.name)
		}
		other.Namespace = from.Namespace
	}
	read := func(side *session, key opsv1.ConfigKey) (snapshot, error) {
		found, err := side.snapshotOf(ctx, key)
		if err == nil && len(found) == 0 {
			side.NoteNamespace(ctx)
		}
		return found, err
	}
	both := &sides{source: snapshot{}, named: key.DataID != ""}
	if both.target, err = read(s, key); err != nil {
		return nil, err
	}
	source, err := read(other, from)
	switch {
	case err != nil:
		return nil, err
	case len(source) == 0 && o.name != "":
		return nil, fmt.Errorf("--from-name: %w %s", errNotFound, s.name(from))
	case both.named && len(both.target)+len(source) == 0:
		return nil, fmt.Errorf("%w %s on either side", errNotFound, s.name(key))
	case len(source) == 0 && (!both.named || other.seemsEmpty(ctx)):
		// A mistyped or forbidden namespace looks empty, and everything would seem to be deleted.
		if o.server != "" {
			return nil, fmt.Errorf("%s: %w", other.Server(), other.errEmptyNamespace())
		}
		return nil, other.errEmptyNamespace()
	case len(both.target) == 0 && !both.named:
		s.note("note: %v", s.errEmptyNamespace())
	}
	for _, c := range source {
		both.source[opsv1.ConfigKey{Namespace: s.NamespaceID(), Group: cmp.Or(key.Group, c.Group), DataID: cmp.Or(key.DataID, c.DataID)}] = c
	}
	switch {
	case o.server != "":
		both.sourceLabel, both.targetLabel = other.Server().Host, s.Server().Host
	case o.name != "":
		both.sourceLabel, both.targetLabel = s.name(from), s.name(key)
	default:
		both.sourceLabel, both.targetLabel = other.ShownNames().Of(from.Namespace), s.ShownNames().Of(s.NamespaceID())
	}
	return both, nil
}

// diffOther compares the namespace, or one configuration of it, with the other side: their keys, or else their texts.
func (s *session) diffOther(ctx context.Context, o *otherSide, args []string, keys bool) (err error) {
	var key opsv1.ConfigKey
	switch {
	case o.name != "" && len(args) != 1:
		return program.Usagef("config diff: --from-name needs the NAME of one configuration to compare with")
	case len(args) > 1:
		return program.Usagef("config diff: with --from or --from-namespace, the only allowed argument is NAME")
	case len(args) == 1:
		if key, err = s.key(ctx, args[0]); err != nil {
			return err
		}
		s.Namespace = key.Namespace
	}
	both, err := s.readSides(ctx, o, key)
	switch {
	case err != nil:
		return err
	case keys && len(both.source) == 0: // it would seem that no key is lacking
		return fmt.Errorf("%w %s in %s; if it has another name there, add --from-name", errNotFound, s.name(key), both.sourceLabel)
	case keys:
		return s.diffKeys(ctx, both)
	}
	var outcomes []opsv1.ConfigOutcome
	for target, c := range both.source {
		d := copyOf(c)
		d.ConfigKey = target
		if o.server != "" {
			d.file = both.sourceLabel + " " + d.file
		}
		d.Type = given(c.Type)
		if both.target.of(target).Type == "" { // Nacos may have no type
			d.Type = nil
		}
		outcomes = append(outcomes, s.compare(both.target.of(target), d))
		delete(both.target, target)
	}
	for _, c := range both.target {
		outcomes = append(outcomes, s.compare(c, nil))
	}
	slices.SortFunc(outcomes, func(x, y opsv1.ConfigOutcome) int { return catalog.Key(x.ConfigKey).Compare(catalog.Key(y.ConfigKey)) })
	return s.finishAll(ctx, &changeFlags{dryRun: true}, outcomes, nil)
}

// seemsEmpty reports whether the server lists no configuration in the namespace.
func (s *session) seemsEmpty(ctx context.Context) bool {
	found, err := s.list(ctx, filter{})
	return err == nil && len(found) == 0
}

// snapshotOf returns the configuration with the group and data ID of key, or without a data ID all.
func (s *session) snapshotOf(ctx context.Context, key opsv1.ConfigKey) (snapshot, error) {
	if key.DataID == "" {
		return s.currentByKey(ctx, true)
	}
	key.Namespace = s.NamespaceID()
	c, err := s.get(ctx, key)
	if isNotFound(err) {
		return snapshot{}, nil
	}
	return snapshot{key: c}, err
}

// copyOf returns the publish of a configuration with all its attributes.
func copyOf(c *opsv1.Config) *draft {
	return &draft{file: c.String(), ConfigChange: opsv1.ConfigChange{
		ConfigKey: c.ConfigKey, Content: c.Content, DataKey: c.DataKey,
		Type: &c.Type, App: &c.App, Description: &c.Description, Tags: &c.Tags, Use: &c.Use, Effect: &c.Effect, Schema: new(exportedSchema(c)),
	}}
}
