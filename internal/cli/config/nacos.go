package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	sdk "github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// The functions in this file do with Nacos what the others do with the operator API. Contents go
// through the SDK, and lists and attributes through package admin.

// isNacos reports whether err says that the server lacks the operator API, and remembers that.
func (s *session) isNacos(err error) bool {
	s.nacos = s.nacos || remote.NotRollcall(err)
	return s.nacos
}

// withSDK calls f with a client of the SDK, and a context that limits one request.
func (s *session) withSDK(ctx context.Context, f func(context.Context, *sdk.Client) error) (err error) {
	if s.sdk == nil {
		if s.sdk, err = sdk.New(s.ConfigOptions(ctx)...); err != nil {
			return &program.UsageError{Err: err}
		}
	}
	limited, cancel := s.RequestContext(ctx)
	defer cancel()
	return s.WithAdvice(ctx, f(limited, s.sdk))
}

func (s *session) close() {
	if s.sdk != nil {
		s.sdk.Close()
	}
}

// nacosDetail returns a configuration with all attributes. It has no MD5 if it does not exist.
func (s *session) nacosDetail(ctx context.Context, key opsv1.ConfigKey) (*opsv1.Config, error) {
	c, err := s.Nacos().ConfigDetail(ctx, key)
	if err != nil && !isNotFound(err) {
		return nil, err
	}
	return &c, nil
}

func (s *session) nacosGet(ctx context.Context, key opsv1.ConfigKey) (*opsv1.Config, error) {
	c, err := s.nacosDetail(ctx, key)
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.Denied() {
		// 3.x shows attributes only after a login, even if clients need none.
		err = s.withSDK(ctx, func(ctx context.Context, client *sdk.Client) error {
			found, err := client.Get(ctx, sdk.Key(key))
			c = &opsv1.Config{ConfigKey: key, Writable: true}
			c.ConfigVersion = opsv1.ConfigVersion{Content: found.Content, Size: len(found.Content), MD5: found.MD5}
			c.Type = found.Type
			return err
		})
	}
	if errors.Is(err, rollcall.ErrNotFound) || err == nil && c.MD5 == "" {
		return nil, fmt.Errorf("%w %s in group %s of namespace %s", errNotFound, key.DataID, key.Group, key.Namespace)
	}
	return c, err
}

// nacosList returns the configurations that f selects.
func (s *session) nacosList(ctx context.Context, f filter) ([]opsv1.Config, error) {
	if f.gray || f.deleted || s.Namespace == "*" {
		return nil, fmt.Errorf("%s is Nacos; -n '*', --gray and --deleted require a Rollcall server", s.Server())
	}
	pattern := opsv1.ConfigKey{Namespace: s.NamespaceID(), Group: f.group, DataID: f.dataID}
	all, err := s.Nacos().SearchConfigs(ctx, admin.Search{Key: pattern, App: f.app, Tag: f.tag})
	if err != nil {
		return nil, err
	}
	return s.nacosSelect(ctx, snapshot(all).sorted(), f)
}

// nacosSelect applies the filters that Nacos lacks, and adds what its lists leave out.
func (s *session) nacosSelect(ctx context.Context, all []*opsv1.Config, f filter) ([]opsv1.Config, error) {
	// In the patterns of Nacos, _ stands for any character.
	matches := func(pattern string) func(string) bool {
		return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(cmp.Or(pattern, "*"), "?")), `\*`, ".*") + "$").MatchString
	}
	contains := func(text, part string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(part)) }
	inGroup := matches(f.group)
	hasID := matches(f.dataID)
	found := []opsv1.Config{}
	progress := s.progress("read %d configurations")
	for i, c := range all {
		if !inGroup(c.Group) || !hasID(c.DataID) || !contains(c.DataID, f.search) && !contains(c.Group, f.search) {
			continue
		}
		if f.content || f.text != "" && c.MD5 == "" || f.typ != "" && c.Type == "" {
			var err error
			if c, err = s.nacosDetail(ctx, c.ConfigKey); err != nil {
				return nil, err
			} else if c.MD5 == "" {
				continue // deleted meanwhile
			}
			progress(i + 1)
		}
		if f.text != "" {
			c.Matches = findLines(c.Content, func(line string) bool { return contains(line, f.text) })
		}
		if !f.content {
			c.Content = ""
			c.DataKey = ""
		}
		if (f.text == "" || len(c.Matches) > 0) && (f.typ == "" || slices.Contains(strings.Split(f.typ, ","), c.Type)) {
			found = append(found, *c)
		}
	}
	return found, nil
}

// findLines returns the first three lines that match.
func findLines(content string, match func(line string) bool) (found []opsv1.ConfigMatch) {
	for i, line := range strings.Split(content, "\n") {
		if len(found) < 3 && match(line) {
			found = append(found, opsv1.ConfigMatch{Line: i + 1, Text: fmt.Sprintf("%.200s", strings.TrimSpace(line))})
		}
	}
	return found
}

// checkNacosFlags refuses what Nacos cannot do.
func (s *session) checkNacosFlags(f *changeFlags, d *draft) error {
	if f.wait || f.ifPlan != "" || d != nil && (d.Gray != nil || d.IfVersion != nil) {
		return fmt.Errorf("%s is Nacos; --if-plan, --wait, --gray and --if-version need Rollcall, so nothing was changed", s.Server())
	}
	if d != nil && sealed.Has(d.Content) {
		return fmt.Errorf("%s has sealed values, which Nacos cannot open, so nothing was changed; use the files of `rollcall config export --open`",
			s.name(d.ConfigKey))
	}
	if f.message != "" && !f.dryRun {
		s.note("note: Nacos does not store the message")
		f.message = ""
	}
	return nil
}

// errChangedMeanwhile is matched by the error for a conflict that the command has found itself, before it published.
var errChangedMeanwhile = errors.New("has changed meanwhile")

func (s *session) nacosPublish(ctx context.Context, f *changeFlags, d *draft, current *opsv1.Config) (*opsv1.ConfigOutcome, error) {
	if err := s.checkNacosFlags(f, d); err != nil {
		return nil, err
	}
	o := s.compare(current, d)
	if !f.dryRun && !f.diff {
		o.Diff = ""
	}
	if d.KeepExisting && current.MD5 != "" {
		return &opsv1.ConfigOutcome{ConfigKey: d.ConfigKey, Change: opsv1.ConfigSkipped}, nil
	}
	if f.dryRun || o.Change == opsv1.ConfigUnchanged {
		return &o, nil
	}
	// Nacos clears the attributes that a publish does not send, and the SDK sends only the type.
	keep := func(sent *string, old string) string { return *cmp.Or(sent, &old) }
	typ := keep(d.Type, cmp.Or(current.Type, configs.TypeByEnding(d.DataID)))
	version := admin.Version{Content: d.Content, DataKey: d.DataKey}
	version.ConfigAttributes = opsv1.ConfigAttributes{
		App: keep(d.App, current.App), Description: keep(d.Description, current.Description), Tags: keep(d.Tags, current.Tags),
		Use: keep(d.Use, current.Use), Effect: keep(d.Effect, current.Effect), Schema: keep(d.Schema, current.Schema),
	}
	if version.ConfigAttributes == (opsv1.ConfigAttributes{}) && d.DataKey == "" {
		options := []sdk.PublishOption{sdk.WithType(typ)}
		if d.ifUnchanged {
			options = append(options, sdk.IfMD5(s.nacosCondition(ctx, current)))
		}
		return &o, s.withSDK(ctx, func(ctx context.Context, client *sdk.Client) error {
			return client.Publish(ctx, sdk.Key(d.ConfigKey), d.Content, options...)
		})
	}
	if d.ifUnchanged {
		if now, err := s.lookUp(ctx, d.ConfigKey); err != nil || now.MD5 != current.MD5 {
			return nil, cmp.Or(err, fmt.Errorf("%s %w", s.name(d.ConfigKey), errChangedMeanwhile))
		}
	}
	version.Type = typ
	return &o, s.Nacos().PublishConfig(ctx, d.ConfigKey, &version)
}

// nacosCondition returns the checksum with which a publish replaces current, and no other content.
func (s *session) nacosCondition(ctx context.Context, current *opsv1.Config) string {
	if current.MD5 == "" {
		return ""
	}
	return s.Nacos().Condition(ctx, current.ConfigKey, current.MD5)
}

func (s *session) nacosPublishAll(ctx context.Context, f *changeFlags, drafts []*draft, current snapshot) (outcomes []opsv1.ConfigOutcome, err error) {
	if err := s.checkNacosFlags(f, nil); err != nil {
		return nil, err
	}
	for _, d := range drafts { // before the first of them is published
		if err := s.checkNacosFlags(f, d); err != nil {
			return nil, err
		}
	}
	progress := s.progress("published %d configurations")
	for i, d := range drafts {
		o, err := s.nacosPublish(ctx, f, d, current.of(d.ConfigKey))
		if err != nil {
			return nil, fmt.Errorf("%s: %w. Configurations imported before this error: %d (imports into Nacos are not atomic)", d.file, err, i)
		}
		outcomes = append(outcomes, *o)
		progress(i + 1)
	}
	return outcomes, nil
}

func (s *session) nacosDelete(ctx context.Context, key opsv1.ConfigKey, f *changeFlags) (o opsv1.ConfigOutcome, err error) {
	if err := s.checkNacosFlags(f, nil); err != nil {
		return o, err
	}
	current, err := s.nacosGet(ctx, key)
	if err != nil {
		return o, err
	}
	o = s.compare(current, nil)
	if f.dryRun {
		return o, nil
	}
	if !f.diff {
		o.Diff = ""
	}
	return o, s.withSDK(ctx, func(ctx context.Context, client *sdk.Client) error { return client.Delete(ctx, sdk.Key(key)) })
}

func (w *watcher) nacosWatch(ctx context.Context) error {
	if w.key.DataID == "" {
		return fmt.Errorf("%s is Nacos, which cannot watch a whole namespace; specify a configuration NAME", w.Server())
	}
	var watch *sdk.Watch[sdk.Config]
	err := w.withSDK(ctx, func(ctx context.Context, client *sdk.Client) (err error) {
		watch, err = client.Watch(ctx, sdk.Key(w.key))
		return err
	})
	if err != nil {
		return err
	}
	defer watch.Close()
	w.note("%s watching %s at %s", table.Now(), w.name(w.key), w.Server())
	for last := watch.Value(); ; {
		select {
		case <-ctx.Done():
			return nil
		case now := <-watch.Changes():
			e := watched{ConfigKey: w.key, ConfigVersion: opsv1.ConfigVersion{Time: time.Now().UnixMilli(), Change: opsv1.ConfigUpdated, MD5: now.MD5, Size: len(now.Content)}}
			if !now.Exists() {
				e.Change = opsv1.ConfigDeleted
			} else if !last.Exists() {
				e.Change = opsv1.ConfigCreated
			}
			if w.diff {
				e.Diff = w.unified(w.key, "before", "now", last.Content, now.Content)
			}
			last = now
			if w.printEvent(&e) != nil {
				return w.outErr
			}
		}
	}
}
