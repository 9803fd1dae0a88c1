package configs_test

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/configs/places"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// opens may read and write everything, and open the values of some data IDs.
type opens []string

func (o opens) MayOpen(_, _, dataID string) bool { return slices.Contains(o, dataID) }
func (opens) MayRead(catalog.Key) bool           { return true }
func (opens) MayWrite(catalog.Key) bool          { return true }

// openers has the permissions of users.
type openers map[string]opens

func (o openers) LacksSecret(user, namespace, group, dataID string) bool {
	return o[user] != nil && !o[user].MayOpen(namespace, group, dataID)
}
func (openers) SecretGrant(user, _, _, dataID string) string { return "grant " + user + " " + dataID }

// vault is a store with one configuration under test.
type vault struct {
	*configs.Store
	t   *testing.T
	key catalog.Key
}

func vaultOptions() configs.Options {
	return configs.Options{CheckSyntax: syntax.Check, Unsealed: syntax.Unsealed, KeysCost: syntax.KeysCost}
}

func newVault(t *testing.T, opts configs.Options, dataID string, contents ...string) vault {
	store, _ := configstest.Start(t, configs.DefaultConfig(), opts)
	v := vault{store, t, catalog.Key{Namespace: "prod", Group: "G", DataID: dataID}}
	for _, content := range contents {
		configstest.Publish(t, store, v.key, content)
	}
	return v
}

func (v vault) sealing(s places.Selection) configs.Sealing {
	return configs.Sealing{Targets: []configs.SealTarget{{Key: v.key, Find: s.Find}}, Permissions: opens{}}
}

func (v vault) seal(keys ...string) configs.Sealed {
	v.t.Helper()
	result, err := v.Seal(v.t.Context(), v.sealing(places.Selection{Keys: keys}))
	if err != nil {
		v.t.Fatal(err)
	}
	return result
}

// rangeOf selects the first occurrence of a text in the current version.
func (v vault) rangeOf(text string) places.Selection {
	current := v.Peek(v.key).Current
	start := strings.Index(current.Content, text)
	return places.Selection{Ranges: []places.Range{{Version: current.Number, MD5: current.MD5, Span: sealed.Span{Start: start, End: start + len(text)}}}}
}

func (v vault) value(text string) string {
	v.t.Helper()
	value, err := v.SealValue(v.t.Context(), v.key, text, opens{})
	if err != nil {
		v.t.Fatal(err)
	}
	return value
}

// shown returns the stored contents, with each sealed value as its text between « and ».
func (v vault) shown() (contents []string) {
	v.t.Helper()
	for _, version := range v.Peek(v.key).Versions {
		_, values, err := v.OpenValues(v.key, version, opens{v.key.DataID})
		if err != nil {
			v.t.Fatal(err)
		}
		content := version.Content
		for _, value := range slices.Backward(values) {
			content = content[:value.Start] + "«" + value.Text + "»" + content[value.End:]
		}
		contents = append(contents, content)
	}
	return contents
}

func TestSealingReachesOldVersions(t *testing.T) {
	unmark := strings.NewReplacer("«", "", "»", "").Replace
	for _, c := range []struct {
		name, dataID, key, text string
		want                    []string
	}{
		{"earlier values", "a.yaml", "db.password", "", []string{"x: 1", "db.password: «old»", "db:\n  password: '«hunter2»'"}},
		{"a renamed key", "a.yaml", "p", "", []string{"pw: «hunter2»\n# was «hunter2»", "p: «hunter2»"}},
		{"a common word", "a.yaml", "p", "", []string{"user: orders\np: «orders»", "user: orders\np: «orders»\nx: 1"}},
		{"a broken version", "a.yaml", "password", "", []string{"a: [\npassword: «old»\n", "password: «new»\n"}},
		{"a deleted key", "a.properties", "p", "", []string{"p=«old»", "q=1"}},
		{"a whole value", "a.yaml", "", "new", []string{"p: \"«old»\"", "p: «new»"}},
		{"a part of a URL", "a.yaml", "", "new", []string{"u: db://me:«o@ld»@h1", "u: db://me:«new»@h2"}},
		{"JSON", "a.json", "", "new", []string{`{"pw": "«o\"ld»", "n": 1}`, `{"pw": "«new»", "n": 2}`}},
		{"a bare password", "store.db.password", "", "new", []string{"«old one»\n", "«new»"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			v := newVault(t, vaultOptions(), c.dataID)
			for _, content := range c.want {
				configstest.Publish(t, v.Store, v.key, unmark(content))
			}
			selection := places.Selection{Keys: []string{c.key}}
			if c.key == "" {
				selection = v.rangeOf(c.text)
			}
			if _, err := v.Seal(t.Context(), v.sealing(selection)); err != nil {
				t.Fatal(err)
			}
			want := c.want
			if current := want[len(want)-1]; current != unmark(current) {
				want = append(want, current)
			}
			if got := v.shown(); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestSealingKeepsWhatEachVersionOpensTo(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	pieces := []string{"p", "pass: ", "hunter2", "密码", "\n", "\r\n", " ", `"`, "@", ")", "SEALED(", "="}
	for range 200 {
		v := newVault(t, configs.Options{}, []string{"a.yaml", "a.properties", "a"}[random.IntN(3)])
		for range 1 + random.IntN(4) {
			content := "x"
			for range random.IntN(12) {
				content += pieces[random.IntN(len(pieces))]
			}
			configstest.Publish(t, v.Store, v.key, content)
		}
		before := v.Peek(v.key).Versions
		for range 3 { // later ranges overlap sealed values
			target := v.Peek(v.key).Version(before[random.IntN(len(before))].Number)
			var selection places.Selection
			for range 1 + random.IntN(3) {
				start := random.IntN(len(target.Content))
				span := sealed.Span{Start: start, End: start + 1 + random.IntN(len(target.Content)-start)}
				selection.Ranges = append(selection.Ranges, places.Range{Version: target.Number, MD5: target.MD5, Span: span})
			}
			if _, err := v.Seal(t.Context(), v.sealing(selection)); err != nil && !strings.Contains(err.Error(), "not whole characters") {
				t.Fatal(err)
			}
		}
		for i, version := range v.Peek(v.key).Versions {
			want := before[min(i, len(before)-1)].Content
			if opened, err := v.Open(v.key, version, opens{v.key.DataID}); err != nil || opened.Content != want {
				t.Fatalf("%q opens as %+v, want %q: %v", version.Content, opened, want, err)
			}
		}
	}
}

func TestSealingIsRefused(t *testing.T) {
	v := newVault(t, vaultOptions(), "a.json", `{"pin": 1234, "pw": "hunter2", "token": "abcdef"}`)
	outdated := v.rangeOf("abcdef")
	if _, err := v.Seal(t.Context(), v.sealing(v.rangeOf("hunter2"))); err != nil {
		t.Fatal(err)
	}
	for want, selection := range map[string]places.Selection{
		"would be invalid": v.rangeOf("1234"), "just been sealed": outdated, "only in YAML": {Keys: []string{"pw"}},
	} {
		if _, err := v.Seal(t.Context(), v.sealing(selection)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	end := v.NoteMirror(&configs.Mirror{Address: "10.0.0.9", Copies: func(catalog.Key) bool { return true }})
	if _, err := v.Seal(t.Context(), v.sealing(v.rangeOf("abcdef"))); err == nil || !strings.Contains(err.Error(), "10.0.0.9") {
		t.Errorf("beside a mirror: %v", err)
	}
	end()
	for _, text := range []string{"a\nadmin: true", " ", v.value("x")} {
		if _, err := v.SealValue(t.Context(), v.key, text, opens{}); !command.HasCode(err, command.InvalidArgument) {
			t.Errorf("the value %q: got %v", text, err)
		}
	}
}

func TestNothingIsSealedDuringAnUpgrade(t *testing.T) {
	tooOld := errors.New("too old")
	for _, opts := range []configs.Options{
		{CheckFollowers: func() error { return tooOld }}, {CheckCommand: func(string) error { return tooOld }},
	} {
		v := newVault(t, opts, "a.yaml", "p: hunter2")
		_, err := v.Seal(t.Context(), v.sealing(places.Selection{Keys: []string{"p"}}))
		_, valueErr := v.SealValue(t.Context(), v.key, "x", opens{})
		if err == nil || valueErr == nil || len(v.Keyring().Keys()) > 0 {
			t.Errorf("got %v and %v, and %d keys", err, valueErr, len(v.Keyring().Keys()))
		}
	}
}

func TestPublishesWithSealedValues(t *testing.T) {
	v := newVault(t, vaultOptions(), "a.yaml", "p: hunter2")
	v.seal("p")
	value := v.value("next")
	foreign := newVault(t, vaultOptions(), "a.yaml").value("next")
	for content, want := range map[string]string{
		"a: 1\np: " + value[:len(value)-9] + ")": "line 2 has a damaged",
		"a: 1\n\np: " + foreign:                  "line 3 has a value that was sealed with a key",
		"p: hunter2":                             `the key "p" is sealed`,
		"p: [hunter2":                            "has 1 sealed values",
	} {
		_, err := v.WriteOne(t.Context(), catalog.Change{Key: v.key, Content: content}, catalog.Author{})
		if !command.HasCode(err, command.InvalidArgument) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
	index := catalog.MCPIndex("prod", "00000000-0000-0000-0000-000000000000")
	if _, err := v.WriteOne(t.Context(), catalog.Change{Key: index, Content: `"` + value + `"`}, catalog.Author{}); err == nil {
		t.Error("an MCP server got a sealed value")
	}

	// A pasted value needs the permission for the configuration that it came from.
	mine := catalog.Key{Namespace: "prod", Group: "G", DataID: "mine"}
	configstest.Publish(t, v.Store, mine, value)
	_, err := v.Read(t.Context(), mine, &catalog.Client{Opener: opens{"mine"}})
	if secret, ok := errors.AsType[*configs.SecretError](err); !ok || secret.For != v.key {
		t.Errorf("the pasted value: got %v", err)
	}
	if got, err := v.Read(t.Context(), mine, &catalog.Client{Opener: opens{"a.yaml"}}); err != nil || got.Version.Content != "next" {
		t.Errorf("the copy: got %+v, %v", got.Version, err)
	}

	for _, by := range []opens{{}, {"a.yaml"}} {
		change := catalog.Change{Key: v.key, Content: "p: " + value, IfMD5: catalog.Sum("p: hunter2").String()}
		v.TranslateCondition(&change, by)
		if _, err := v.WriteOne(t.Context(), change, catalog.Author{}); (err == nil) != (len(by) > 0) {
			t.Errorf("the MD5 of the opened content as a condition of %q: got %v", by, err)
		}
	}
}

// racingLog runs a function before the next proposal.
type racingLog struct {
	configs.Log
	before func()
}

func (l *racingLog) Propose(ctx context.Context, data []byte) (any, error) {
	if before := l.before; before != nil {
		l.before = nil
		before()
	}
	return l.Log.Propose(ctx, data)
}

func TestPublishesThatRaceWithASealing(t *testing.T) {
	other, log := configstest.New(configs.Unlimited{}, configs.DefaultConfig(), vaultOptions())
	racing := &racingLog{Log: log}
	key := catalog.Key{Namespace: "prod", Group: "G", DataID: "a.yaml"}
	v, beside := vault{configs.New(other.State, racing, configs.Unlimited{}, vaultOptions()), t, key}, vault{other, t, key}
	configstest.Publish(t, other, key, "p: hunter2\nq: first")
	racing.before = func() { beside.seal("p") }
	if _, err := v.WriteOne(t.Context(), catalog.Change{Key: key, Content: "p: hunter2"}, catalog.Author{}); !command.HasCode(err, command.ConfigConflict) {
		t.Errorf("a publish that was checked before the sealing: got %v", err)
	}
	racing.before = func() { configstest.Publish(t, other, key, "q: second") }
	v.seal("q")
	if got := v.shown(); got[len(got)-1] != "q: «second»" {
		t.Errorf("after a publish during the sealing: got %q", got)
	}
}

func TestListenersOfSealedValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clear = "p: hunter2\nq: secret2"
		v := newVault(t, vaultOptions(), "a.yaml", clear)
		listen := func(address string, by opens, content string) *configs.Listener {
			l := v.NewListener(catalog.Client{Address: address, Opener: by}, 0, func() {})
			t.Cleanup(l.Close)
			if changed, err := l.Listen(t.Context(), []configs.Known{{Key: v.key, MD5: catalog.Sum(content)}}); err != nil || len(changed) > 0 {
				t.Fatalf("%s is told of %v: %v", address, changed, err)
			}
			return l
		}
		app := listen("app", opens{"a.yaml"}, clear)
		lacking := listen("lacking", opens{}, clear)
		v.seal("p")
		v.seal("q")
		right, wrong := listen("right", opens{}, clear), listen("wrong", opens{}, "p: guess")
		wantNotices := func(ofApp int) {
			t.Helper()
			time.Sleep(time.Second)
			for l, want := range map[*configs.Listener]int{app: ofApp, lacking: 0, right: 0, wrong: 0} {
				if got := l.Take(nil, 10); len(got) != want {
					t.Errorf("got the notices %v, want %d", got, want)
				}
			}
		}
		wantStatus := func(isCurrent bool) {
			t.Helper()
			statuses := v.ListenStatuses(configs.ListenQuery{Key: v.key})
			if s := statuses[0]; s.Current != isCurrent || s.Refused || s.MD5 != v.Peek(v.key).Version(3).MD5.String() {
				t.Errorf("the application has the status %+v", s)
			}
			for _, s := range statuses[1:] { // a right guess must look like a wrong one
				if !s.Refused || s.Version != 0 || s.MD5 != statuses[3].MD5 {
					t.Errorf("a client without the permission has the status %+v", s)
				}
			}
			for _, s := range v.TakeListens() {
				if s.MD5 == catalog.Sum(clear) {
					t.Errorf("the state of %s has the MD5 of the opened content", s.Address)
				}
			}
		}
		wantNotices(0)
		wantStatus(true)
		configstest.Publish(t, v.Store, v.key, "p: "+v.value("next"))
		wantNotices(1)
		wantStatus(false)

		lacking.OpenAs(opens{"a.yaml"})
		lacking.Review(func(catalog.Key) bool { return true })
		if got := lacking.Take(nil, 10); len(got) != 1 {
			t.Errorf("after the grant, got the notices %v", got)
		}
	})
}

// countedOpener counts the checks of its permission.
type countedOpener struct {
	opens
	checks int
}

func (o *countedOpener) MayOpen(namespace, group, dataID string) bool {
	o.checks++
	return o.opens.MayOpen(namespace, group, dataID)
}

func TestStatusChecksAPermissionOnceForEachVersion(t *testing.T) {
	// The store does not run, so no listener is refused in the background.
	store, _ := configstest.New(configs.Unlimited{}, configs.DefaultConfig(), vaultOptions())
	v := vault{store, t, catalog.Key{Namespace: "prod", Group: "G", DataID: "a.yaml"}}
	configstest.Publish(t, store, v.key, "p: "+v.value("guess"))
	by := &countedOpener{opens: opens{"a.yaml"}}
	l := v.NewListener(catalog.Client{Opener: by}, 0, func() {})
	defer l.Close()
	if _, err := l.Listen(t.Context(), []configs.Known{{Key: v.key, MD5: catalog.Sum("p: guess")}}); err != nil {
		t.Fatal(err)
	}
	isCurrent := func() bool { return v.ListenStatuses(configs.ListenQuery{Key: v.key})[0].Current }
	wasCurrent := isCurrent()
	checks := by.checks
	if !wasCurrent || !isCurrent() || by.checks != checks {
		t.Errorf("the listener is not current, or the second status has made %d checks", by.checks-checks)
	}
	other := vault{store, t, catalog.Key{Namespace: "prod", Group: "G", DataID: "b.yaml"}}
	configstest.Publish(t, store, v.key, "p: "+other.value("guess"))
	if isCurrent() {
		t.Error("the status confirms the guess of a pasted value")
	}
}

func TestCannotOpenNamesListenersAndRecentReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := vaultOptions()
		opts.Accounts = openers{"allowed": {"a.yaml"}, "listens": {}, "read": {}, "long-ago": {}}
		v := newVault(t, opts, "a.yaml", "p: hunter2")
		read := func(users ...string) {
			for _, user := range users {
				if _, err := v.Read(t.Context(), v.key, &catalog.Client{User: user}); err != nil {
					t.Fatal(err)
				}
			}
		}
		read("long-ago", "read")
		time.Sleep(23 * time.Hour)
		read("read", "allowed", "deleted")
		time.Sleep(3 * time.Hour)
		l := v.NewListener(catalog.Client{User: "listens"}, 0, func() {})
		defer l.Close()
		if _, err := l.Listen(t.Context(), []configs.Known{{Key: v.key}}); err != nil {
			t.Fatal(err)
		}
		_, err := v.Seal(t.Context(), v.sealing(places.Selection{Keys: []string{"p"}}))
		objections, ok := errors.AsType[*confirm.Objections](err)
		if !ok || len(objections.List) != 2 || objections.List[1].Subject != "prod/G/a.yaml read" || !strings.Contains(err.Error(), "grant listens a.yaml") {
			t.Fatalf("got %v", err)
		}
		if len(v.Keyring().Keys()) > 0 {
			t.Error("the refused sealing has created a key")
		}
		elsewhere := vault{v.Store, t, catalog.Key{Namespace: "test", Group: "G", DataID: "b.yaml"}}
		_, err = v.WriteOne(t.Context(), catalog.Change{Key: v.key, Content: "p: " + elsewhere.value("x")}, catalog.Author{})
		if err == nil || strings.Contains(err.Error(), "grant") || !strings.Contains(err.Error(), "Seal a value of its own") {
			t.Errorf("a value of another configuration: got %v", err)
		}
	})
}

func TestUnknownReadersForADayAfterTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := vaultOptions()
		opts.Accounts = openers{}
		v := newVault(t, opts, "a.yaml", "p: hunter2")
		fresh := catalog.Key{Namespace: "prod", Group: "G", DataID: "new.yaml"}
		for _, want := range []bool{true, false} {
			time.Sleep(23 * time.Hour)
			sealing := v.sealing(places.Selection{Keys: []string{"p"}})
			sealing.DryRun = true
			if got, err := v.Seal(t.Context(), sealing); err != nil || got.HasUnknownReaders != want {
				t.Errorf("the sealing: got %v, %v, want %v", got.HasUnknownReaders, err, want)
			}
			content := "p: " + v.value("next")
			r := configs.Request{Changes: []catalog.Change{{Key: v.key, Content: content}, {Key: fresh, Content: content}}, DryRun: true}
			r.UnknownReaders = map[catalog.Key]bool{}
			if _, err := v.Write(t.Context(), r); err != nil || r.UnknownReaders[v.key] != want || r.UnknownReaders[fresh] {
				t.Errorf("the publish: got %v, %v, want %v", r.UnknownReaders, err, want)
			}
		}
	})
}

func TestOnlyDryRunsAcceptAStandIn(t *testing.T) {
	v := newVault(t, vaultOptions(), "a.yaml", "p: hunter2")
	for keys := range 2 {
		standIn, err := v.PreviewValue(t.Context(), v.key, "next", opens{})
		if err != nil {
			t.Fatal(err)
		}
		for _, isDryRun := range []bool{true, false} {
			_, err := v.Write(t.Context(), configs.Request{Changes: []catalog.Change{{Key: v.key, Content: "p: " + standIn}}, DryRun: isDryRun})
			if (err == nil) != isDryRun {
				t.Errorf("dry run %v: got %v", isDryRun, err)
			}
		}
		if got := len(v.Keyring().Keys()); got != keys {
			t.Errorf("got %d keys, want %d", got, keys)
		}
		anybody, _ := (*sealed.Ring)(nil).With(sealed.PreviewKey())
		if text, _, _ := anybody.Open(standIn); text != "xxxx" || len(standIn) != len(v.value("next")) {
			t.Errorf("the stand-in holds %q, or has another size than the value", text)
		}
	}
}

func TestSealingSurvivesASnapshotAndLeavesNoClearText(t *testing.T) {
	v := newVault(t, vaultOptions(), "a.yaml", "p: hunter2", "p: hunter2\nx: 1")
	configstest.Publish(t, v.Store, catalog.Key{Namespace: "test", Group: "G", DataID: "copy"}, "it is hunter2")
	if got := v.seal("p").Duplicates; len(got) != 1 || got[0].Config.Key.DataID != "copy" {
		t.Errorf("got the duplicates %v", got)
	}
	var first, second bytes.Buffer
	restored := configs.NewState(configs.DefaultConfig())
	if err := v.Snapshot()(&first); err != nil {
		t.Fatal(err)
	}
	install, err := restored.Restore(bytes.NewReader(first.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	install()
	if err := restored.Snapshot()(&second); err != nil || first.String() != second.String() || !restored.HasErasures() {
		t.Errorf("the restored state differs: %v", err)
	}
	if n := strings.Count(first.String(), "hunter2"); n != 1 {
		t.Errorf("the snapshot has the password %d times, want only the duplicate", n)
	}
}

func TestErasureNamesAServerThatCannotPurge(t *testing.T) {
	v := newVault(t, configs.Options{
		AwaitPurge:       func(context.Context) error { return errors.New("the disk is full") },
		AutomaticBackups: func() []string { return []string{"before-format-9"} },
	}, "a")
	if got := v.AwaitPurges(t.Context()); len(got) != 1 || got[0].Unpurged != "the disk is full" || len(got[0].Copies) != 1 {
		t.Errorf("got %+v", got)
	}
}
