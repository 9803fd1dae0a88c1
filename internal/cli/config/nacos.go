package config

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	sdk "github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// The functions in this file do with Nacos what the others do with the operator API. Contents go
// through the SDK. Lists and attributes need the routes of the Nacos console.
const (
	configsV1 = "/nacos/v1/cs/configs"
	configsV3 = "/nacos/v3/admin/cs/config"
)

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

// nacosConfig is a configuration in the answers of 1.x and 2.x, or of 3.x.
type nacosConfig struct {
	DataID, Group, GroupName, Content, Type, AppName        string
	Desc, ConfigTags, Use, Effect, Schema, EncryptedDataKey string
}

func (n *nacosConfig) config(namespace string) opsv1.Config {
	c := opsv1.Config{ConfigKey: opsv1.ConfigKey{Namespace: namespace, Group: cmp.Or(n.Group, n.GroupName), DataID: n.DataID}, Writable: true}
	c.ConfigAttributes = opsv1.ConfigAttributes{
		Type: n.Type, App: n.AppName, Description: n.Desc, Tags: n.ConfigTags, Use: n.Use, Effect: n.Effect, Schema: n.Schema,
	}
	if c.Content, c.Size, c.DataKey = n.Content, len(n.Content), n.EncryptedDataKey; c.Content != "" {
		c.MD5 = catalog.Sum(c.Content).String()
	}
	return c
}

// tenant returns a namespace as the routes of 1.x name it.
func tenant(namespace string) string {
	if namespace == remote.PublicNamespace {
		return ""
	}
	return namespace
}

// nacosDetail returns a configuration with all attributes. It has no MD5 if it does not exist.
func (s *session) nacosDetail(ctx context.Context, key opsv1.ConfigKey) (*opsv1.Config, error) {
	answer, err := s.CallNacos(ctx, "configurations",
		remote.Call{Method: http.MethodGet, Path: configsV1, Query: remote.Query("show", "all", "tenant", tenant(key.Namespace), "group", key.Group, "dataId", key.DataID)},
		remote.Call{Method: http.MethodGet, Path: configsV3, Query: remote.Query("namespaceId", key.Namespace, "groupName", key.Group, "dataId", key.DataID)})
	if err != nil && !isNotFound(err) {
		return nil, err
	}
	n := nacosConfig{Group: key.Group, DataID: key.DataID}
	if len(answer) > 0 {
		if err := json.Unmarshal(answer, &n); err != nil {
			return nil, s.ReadError(ctx, err)
		}
	}
	return new(n.config(key.Namespace)), nil
}

func (s *session) nacosGet(ctx context.Context, key opsv1.ConfigKey) (*opsv1.Config, error) {
	c, err := s.nacosDetail(ctx, key)
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.Denied() {
		// 3.x shows attributes only after a login, even if clients need none.
		err = s.withSDK(ctx, func(ctx context.Context, client *sdk.Client) error {
			found, err := client.Get(ctx, sdk.Key(key))
			c = new((&nacosConfig{Group: key.Group, DataID: key.DataID, Content: found.Content, Type: found.Type}).config(key.Namespace))
			return err
		})
	}
	if errors.Is(err, rollcall.ErrNotFound) || err == nil && c.MD5 == "" {
		return nil, fmt.Errorf("%w %s in group %s of namespace %s", errNotFound, key.DataID, key.Group, key.Namespace)
	}
	return c, err
}

// nacosList returns the configurations that f selects. Nacos has no order for its pages, so a list
// that changes while it is read is refused.
func (s *session) nacosList(ctx context.Context, f filter) ([]opsv1.Config, error) {
	if f.gray || f.deleted || s.Namespace == "*" {
		return nil, fmt.Errorf("%s is Nacos, which lists one namespace at a time, and neither gray nor deleted configurations", s.Server())
	}
	all, total := snapshot{}, 0
	for number := 1; ; number++ {
		v1 := remote.Query("search", "blur", "tenant", tenant(s.NamespaceID()), "appName", f.app, "config_tags", f.tag, "pageNo", strconv.Itoa(number), "pageSize", "500")
		v1["dataId"], v1["group"] = []string{f.dataID}, []string{f.group}
		v3 := remote.Query("search", "blur", "namespaceId", s.NamespaceID(), "appName", f.app, "configTags", f.tag, "pageNo", strconv.Itoa(number), "pageSize", "500")
		v3["dataId"], v3["groupName"], v3["configDetail"] = v1["dataId"], v1["group"], []string{""}
		answer, err := s.CallNacos(ctx, "configurations", remote.Call{Method: http.MethodGet, Path: configsV1, Query: v1}, remote.Call{Method: http.MethodGet, Path: configsV3 + "/list", Query: v3})
		if err != nil {
			return nil, err
		}
		var page struct {
			TotalCount int
			PageItems  []nacosConfig
		}
		if err := json.Unmarshal(answer, &page); err != nil {
			return nil, s.ReadError(ctx, err)
		}
		before := len(all)
		for i := range page.PageItems {
			c := page.PageItems[i].config(s.NamespaceID())
			all[c.ConfigKey] = &c
		}
		if number > 1 && page.TotalCount != total || len(all) == before && len(all) < page.TotalCount {
			return nil, fmt.Errorf("the configurations of %s changed while they were listed; try again", s.Server())
		}
		if total = page.TotalCount; len(all) >= total {
			return s.nacosSelect(ctx, all.sorted(), f)
		}
	}
}

// nacosSelect applies the filters that Nacos lacks, and adds what its lists leave out.
func (s *session) nacosSelect(ctx context.Context, all []*opsv1.Config, f filter) ([]opsv1.Config, error) {
	// In the patterns of Nacos, _ stands for any character.
	matches := func(pattern string) func(string) bool {
		return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(cmp.Or(pattern, "*"), "?")), `\*`, ".*") + "$").MatchString
	}
	contains := func(text, part string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(part)) }
	inGroup, hasID := matches(f.group), matches(f.dataID)
	found, progress := []opsv1.Config{}, s.progress("read %d configurations")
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
			c.Content, c.DataKey = "", ""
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
	if f.wait || d != nil && (d.Gray != nil || d.IfVersion != nil) {
		return fmt.Errorf("%s is Nacos; --wait, --gray and --if-version need Rollcall, so nothing was changed", s.Server())
	}
	if f.message != "" && !f.dryRun {
		s.note("note: Nacos does not store the message")
		f.message = ""
	}
	return nil
}

func (s *session) nacosPublish(ctx context.Context, f *changeFlags, d *draft, current *opsv1.Config) (*opsv1.ConfigOutcome, error) {
	if err := s.checkNacosFlags(f, d); err != nil {
		return nil, err
	}
	o := compare(current, d)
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
	form := remote.Query("appName", keep(d.App, current.App), "desc", keep(d.Description, current.Description), "config_tags", keep(d.Tags, current.Tags),
		"use", keep(d.Use, current.Use), "effect", keep(d.Effect, current.Effect), "schema", keep(d.Schema, current.Schema), "encryptedDataKey", d.DataKey)
	if len(form) == 0 {
		options := []sdk.PublishOption{sdk.WithType(typ)}
		if d.ifUnchanged {
			options = append(options, sdk.IfMD5(current.MD5))
		}
		return &o, s.withSDK(ctx, func(ctx context.Context, client *sdk.Client) error {
			return client.Publish(ctx, sdk.Key(d.ConfigKey), d.Content, options...)
		})
	}
	if d.ifUnchanged {
		if now, err := s.lookUp(ctx, d.ConfigKey); err != nil || now.MD5 != current.MD5 {
			return nil, cmp.Or(err, fmt.Errorf("%s has changed meanwhile", s.name(d.ConfigKey)))
		}
	}
	maps.Copy(form, remote.Query("tenant", tenant(d.Namespace), "group", d.Group, "dataId", d.DataID, "content", d.Content, "type", typ))
	answer, err := s.PostForm(ctx, configsV1, form)
	if err == nil && strings.TrimSpace(string(answer)) != "true" {
		err = fmt.Errorf("%s answered %.200q, so %s was not published", s.Server(), answer, s.name(d.ConfigKey))
	}
	return &o, err
}

func (s *session) nacosPublishAll(ctx context.Context, f *changeFlags, drafts []*draft, current snapshot) (outcomes []opsv1.ConfigOutcome, err error) {
	if err := s.checkNacosFlags(f, nil); err != nil {
		return nil, err
	}
	progress := s.progress("published %d configurations")
	for i, d := range drafts {
		o, err := s.nacosPublish(ctx, f, d, current.of(d.ConfigKey))
		if err != nil {
			return nil, fmt.Errorf("%s: %w; the %d before it are imported, since Nacos has no atomic changes", d.file, err, i)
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
	if o = compare(current, nil); f.dryRun {
		return o, nil
	} else if !f.diff {
		o.Diff = ""
	}
	return o, s.withSDK(ctx, func(ctx context.Context, client *sdk.Client) error { return client.Delete(ctx, sdk.Key(key)) })
}

func (w *watcher) nacosWatch(ctx context.Context) error {
	if w.key.DataID == "" {
		return fmt.Errorf("%s is Nacos, where only one configuration can be watched; give its NAME", w.Server())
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
				e.Diff = unified("before", "now", last.Content, now.Content)
			}
			if last = now; w.printEvent(&e) != nil {
				return w.outErr
			}
		}
	}
}
