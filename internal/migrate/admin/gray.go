package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Rollcall names a gray release after its rule, and so does [Config.Versions]. Since Nacos 3.2, the
// publisher can choose any name. Rollcall keeps a chosen name with the version; see [catalog.GrayNameNote].
const (
	betaName    = "beta"
	tagPrefix   = "tag_"
	labelPrefix = "label_"
)

const (
	// grayV3 is the path for named releases, which Nacos has since 3.2.
	grayV3 = configsV3 + "/gray"
	// labelRuleType is Nacos's name for a rule that selects clients by their labels.
	labelRuleType = "tagv2"
	// The priorities that Nacos gives to releases without a chosen name.
	betaPriority = math.MaxInt32
	tagPriority  = math.MaxInt32 - 1
)

// singleLabel matches the rules that compare one label with one value.
var singleLabel = regexp.MustCompile(`^[\w.:-]+=[\w.:-]+$`)

// nameInNacos returns the name under which Nacos stores the release that Rollcall calls name.
func (v *Version) nameInNacos(name string) string {
	if chosen := catalog.GrayNameIn(phrase.CodeOf(v.Original.MessageCode)); catalog.IsGrayName(chosen) {
		return chosen
	}
	return strings.ReplaceAll(name, "=", ":")
}

// leaveOut records why a gray release cannot be copied.
func (c *Config) leaveOut(name, format string, args ...any) {
	if c.leftOut == nil {
		c.leftOut = make(map[string]string)
	}
	c.leftOut[name] = fmt.Sprintf("the gray release %s is not copied, because %s", name, fmt.Sprintf(format, args...))
}

// Losses says what a copy of the configuration would lack. It returns "" if a copy is complete.
func (c Config) Losses() string {
	losses := slices.Sorted(maps.Values(c.leftOut))
	if c.reordered != "" {
		losses = append(losses, c.reordered)
	}
	return strings.Join(losses, ". ")
}

// readBeta adds the beta release to c, if there is one.
func (s *Server) readBeta(ctx context.Context, d dialect, key Key, tenant string, c Config) (err error) {
	answer := struct {
		Code int
		Data *row
	}{Code: http.StatusOK}
	if d == nacos3 {
		err = s.get(ctx, configsV3+"/beta", keyV3(key), &answer.Data)
	} else {
		err = s.get(ctx, configsV1, with(keyV1(key, tenant), "beta", "true"), &answer)
	}
	switch {
	case err != nil && !absent(err):
		return err
	case answer.Code != http.StatusOK:
		return refuse("%s cannot read the beta release (code %d); promote or stop the release on that server", s.Name, answer.Code)
	case answer.Data != nil:
		r := answer.Data
		var rule struct{ Expr string }
		_ = json.Unmarshal([]byte(r.GrayRule), &rule) // only 3.x has it
		c.Versions[betaName] = Version{
			Content: r.Content, DataKey: r.EncryptedDataKey, Original: r.original(), Gray: opsv1.GrayRule{Addresses: cmp.Or(r.BetaIps, rule.Expr)},
			storedSum: r.decryptedSum(), priority: betaPriority,
		}
	}
	return nil
}

// readReleases adds the beta release to c, and the other gray releases that its history or hint names.
func (s *Server) readReleases(ctx context.Context, d dialect, key Key, tenant string, c *Config, hint Config) error {
	past, err := s.readGrayHistory(ctx, d, key, tenant)
	if err != nil {
		return err
	}
	if !past.lacksBeta {
		if err := s.readBeta(ctx, d, key, tenant, *c); err != nil {
			return err
		}
		_, hasBeta := c.Versions[betaName]
		past.lacksBeta = d == nacos3 && !hasBeta
	}
	s.keepGrayHistory(key, past)
	names := slices.Collect(maps.Keys(past.ended))
	for name, v := range hint.Versions {
		if v.Gray.Percent == 0 { // Nacos has no percentages
			names = append(names, v.nameInNacos(name))
		}
		if v.Gray.Tag != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		isOver, inHistory := past.ended[name]
		switch {
		case name == "" || name == betaName:
		case d == nacos3 && !isOver:
			err = s.readReleaseV3(ctx, key, name, inHistory, c)
		case d != nacos3 && strings.HasPrefix(name, tagPrefix):
			err = s.readTaggedV1(ctx, key, tenant, name, c)
		}
		if err != nil {
			return err
		}
	}
	c.reordered = describeReordering(c.Versions)
	return nil
}

// grayHistory is what the history of a configuration says about its gray releases. It holds until a row is
// added or expires.
type grayHistory struct {
	newest json.Number // the ID of the newest row
	rows   int
	// ended has the names of the releases, and whether each has ended. It is never changed.
	ended map[string]bool
	// lacksBeta is true if Nacos 3 has said that there is no beta release. It logs an error each time that it
	// says so, and adds a row when a release begins.
	lacksBeta bool
}

func (s *Server) readGrayHistory(ctx context.Context, d dialect, key Key, tenant string) (grayHistory, error) {
	rows, err := s.historyRows(ctx, d, key, tenant)
	if err != nil {
		return grayHistory{}, err
	}
	past := grayHistory{rows: len(rows), ended: make(map[string]bool)}
	if len(rows) > 0 {
		past.newest = rows[0].ID
	}
	s.mu.Lock()
	known, ok := s.grays[key]
	s.mu.Unlock()
	if ok && known.newest == past.newest && known.rows == past.rows {
		return known, nil
	}
	for _, r := range slices.Backward(rows) {
		if r.PublishType == "gray" && r.GrayName == "" { // 3.x has the name only in the details
			if r, err = s.historyRow(ctx, d, key, tenant, r.ID); err != nil {
				return grayHistory{}, err
			}
		}
		past.ended[r.GrayName] = strings.TrimSpace(r.OpType) == "D"
	}
	return past, nil
}

func (s *Server) keepGrayHistory(key Key, past grayHistory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.grays[key] = past
}

func (s *Server) forgetGrayHistory(key Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.grays, key)
}

func (s *Server) readTaggedV1(ctx context.Context, key Key, tenant, name string, c *Config) error {
	tag := strings.TrimPrefix(name, tagPrefix)
	content, err := s.send(ctx, request(http.MethodGet, configsV1, with(keyV1(key, tenant), "tag", tag)))
	switch {
	case absent(err):
	case err != nil:
		return err
	case !utf8.Valid(content):
		return refuse("the gray release %s is not UTF-8", name)
	default:
		c.Versions[name] = Version{Content: string(content), Gray: opsv1.GrayRule{Tag: tag}, priority: tagPriority}
	}
	return nil
}

// readReleaseV3 adds the release to c that Nacos 3 stores under a name, if there is one.
func (s *Server) readReleaseV3(ctx context.Context, key Key, name string, inHistory bool, c *Config) error {
	tagged := strings.HasPrefix(name, tagPrefix)
	if tagged && s.lacksNamedReleases.Load() {
		return s.readTaggedAsClient(ctx, key, name, c)
	}
	var r *row
	err := s.get(ctx, grayV3, with(keyV3(key), "grayName", name), &r)
	s.lacksNamedReleases.Store(unknownPath(err))
	switch {
	case unknownPath(err) && tagged:
		return s.readTaggedAsClient(ctx, key, name, c)
	case unknownPath(err) && inHistory:
		c.leaveOut(name, "%s does not show its content", s.Name)
	case unknownPath(err), absent(err):
	case err != nil:
		return err
	case r != nil:
		c.addNamed(name, r)
	}
	return nil
}

// readTaggedAsClient is for Nacos 3.0 and 3.1, whose v3 API does not show tagged releases.
func (s *Server) readTaggedAsClient(ctx context.Context, key Key, name string, c *Config) error {
	if s.ReadAsClient == nil {
		return errors.ErrUnsupported
	}
	tag := strings.TrimPrefix(name, tagPrefix)
	served, err := s.ReadAsClient(ctx, key, Audience{IP: ordinaryIP, Tag: tag})
	if err != nil {
		c.leaveOut(name, "%s shows it only over gRPC, which failed: %v", s.Name, err)
	} else if served.Tagged {
		c.Versions[name] = Version{Content: served.Content, DataKey: served.DataKey, Gray: opsv1.GrayRule{Tag: tag}, priority: tagPriority}
	}
	return context.Cause(ctx)
}

// addNamed adds the release in a row under Rollcall's name for its rule.
func (c *Config) addNamed(chosen string, r *row) {
	var rule struct {
		Type, Expr string
		Priority   int
	}
	_ = json.Unmarshal([]byte(r.GrayRule), &rule) // a rule without a type is reported below
	v := Version{Content: r.Content, DataKey: r.EncryptedDataKey, Original: r.original(), storedSum: r.decryptedSum(), priority: rule.Priority}
	expression := strings.TrimSpace(rule.Expr)
	var name string
	switch {
	case rule.Type == betaName && expression != "":
		name = betaName
		v.Gray.Addresses = expression
	case rule.Type == "tag" && expression != "":
		name = tagPrefix + expression
		v.Gray.Tag = expression
	case rule.Type == labelRuleType && singleLabel.MatchString(expression):
		name = labelPrefix + expression
		v.Gray.Label = expression
	default:
		c.leaveOut(chosen, "Rollcall cannot express its rule %.200q; replace it with one release for each key=value", expression)
		return
	}
	if chosen != name {
		note := catalog.GrayNameNote(chosen)
		v.Original.Message, v.Original.MessageCode = note.Text, phrase.Decode[opsv1.Phrase](note.Code)
	}
	kept, taken := c.Versions[name]
	if !taken || v.priority > kept.priority {
		c.Versions[name] = v
		kept, v = v, kept
	}
	if taken && !kept.equal(&v) {
		c.leaveOut(fmt.Sprintf("%q", v.nameInNacos(name)), "Rollcall has only one release %s, which is %q", name, kept.nameInNacos(name))
	}
}

// describeReordering names two releases that can select the same client, if Nacos and Rollcall would
// choose differently. Nacos goes by priority and name, and a copy in Rollcall by kind and rule.
func describeReordering(versions map[string]Version) string {
	var names []string
	for _, kind := range []string{betaName, tagPrefix, labelPrefix} {
		for _, name := range slices.Sorted(maps.Keys(versions)) {
			if strings.HasPrefix(name, kind) {
				names = append(names, name)
			}
		}
	}
	for n, name := range names {
		for _, later := range names[n+1:] {
			a, b := versions[name], versions[later]
			first, second := a.nameInNacos(name), b.nameInNacos(later)
			if selector(a.Gray) != selector(b.Gray) && cmp.Or(cmp.Compare(b.priority, a.priority), cmp.Compare(first, second)) > 0 {
				return fmt.Sprintf("the order of gray releases is not copied: a client in both gets %s from Nacos, but %s from Rollcall", second, first)
			}
		}
	}
	return ""
}

// selector returns the property of a client that a rule compares.
func selector(rule opsv1.GrayRule) string {
	switch {
	case rule.Addresses != "":
		return betaName
	case rule.Tag != "":
		return tagPrefix
	default:
		key, _, _ := strings.Cut(rule.Label, "=")
		return labelPrefix + key
	}
}
