package configs_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// team works on one data ID in several namespaces. Its server keeps six old versions.
type team struct {
	*testing.T
	store   *configs.Store
	dataID  string
	exports map[string]archive.Note
	steps   int
	// accepted is what the next submissions accept.
	accepted confirm.Accepted
}

func newTeam(t *testing.T, dataID string, opts configs.Options) *team {
	m := &team{T: t, dataID: dataID, exports: map[string]archive.Note{}}
	cfg := configs.DefaultConfig()
	cfg.HistoryVersions = 6
	opts.Keys, opts.CheckSyntax = syntax.Digests, syntax.Check
	opts.Now = func() time.Time { return time.Unix(1.8e9+int64(m.steps), 0) }
	m.store, _ = configstest.New(configs.Unlimited{}, cfg, opts)
	return m
}

func (m *team) key(namespace string) catalog.Key {
	return catalog.Key{Namespace: namespace, Group: "G", DataID: m.dataID}
}

func (m *team) content(namespace string) string {
	if v := m.store.Peek(m.key(namespace)).Live(""); v != nil {
		return v.Content
	}
	return ""
}

// do makes one step. Commas separate the lines of a content.
//
//	dev:a=1,b=2      ann publishes in dev
//	dev-  dev<  dev* ann deletes, rolls back, or fills the history with changes of a comment
//	dev>prod         a copy; dev>prod/b adds only the key b
//	apply:a=1        an apply to prod, under a new label. Without a content, it prunes the configuration
//	export:X         an export of prod, for import:X:a=1 and apply:X:a=1
func (m *team) do(step string) error {
	m.steps++
	sub := configs.Submission{Permissions: administrator{}}
	sub.Author.User, sub.Accepted = "pipeline", m.accepted
	words := strings.Split(step, ":")
	change := catalog.Change{Key: m.key("prod"), Content: strings.ReplaceAll(words[len(words)-1], ",", "\n") + "\n"}
	from, to, isCopy := strings.Cut(step, ">")
	switch name := step[:len(step)-1]; {
	case words[0] == "export":
		list, _ := archive.FromConfigs([]*catalog.Config{m.store.Peek(change.Key)}, fmt.Sprint(m.steps))
		m.exports[words[1]] = list[0].Exported
		return nil
	case step == "apply":
		sub.Author.Source, sub.IsApply, sub.Prune = m.store.Peek(change.Key).Source, true, &configs.Scope{Namespace: "prod"}
		_, err := m.store.Submit(m.Context(), sub)
		return err
	case words[0] == "apply":
		sub.Author.Source, sub.IsApply = fmt.Sprint("job-", m.steps), true
		change.Provenance = m.exports[words[1]].Provenance(true)
	case words[0] == "import":
		change.Provenance = m.exports[words[1]].Provenance(false)
	case isCopy:
		to, only, _ := strings.Cut(to, "/")
		change = catalog.Change{Key: m.key(to), Content: m.content(from), Provenance: &catalog.Provenance{From: new(m.key(from))}}
		if only != "" {
			_, value, _ := strings.Cut(change.Content, only+"=")
			value, _, _ = strings.Cut(value, "\n")
			change.Content = m.content(to) + only + "=" + value + "\n"
			change.Provenance.Keys, change.Provenance.FromVersion = []string{only}, m.store.Peek(m.key(from)).Current.Number
		}
	case strings.HasSuffix(step, "*"):
		content := strings.ReplaceAll(m.content(name), "\n", ",")
		for i := range 8 {
			if err := m.do(fmt.Sprintf("%s:%s#%d", name, content, i)); err != nil {
				return err
			}
		}
		return nil
	default:
		sub.Author.User, change.Key = "ann", m.key(words[0])
		if action, ok := map[byte]catalog.Action{'-': catalog.Delete, '<': catalog.Rollback}[step[len(step)-1]]; ok {
			change = catalog.Change{Action: action, Key: m.key(name)}
		}
	}
	sub.Changes = []catalog.Change{change}
	_, err := m.store.Submit(m.Context(), sub)
	return err
}

// run makes steps that must succeed.
func (m *team) run(steps string) {
	m.Helper()
	for step := range strings.FieldsSeq(steps) {
		if err := m.do(step); err != nil {
			m.Fatalf("%s: %v", step, err)
		}
	}
}

// restart replaces the state with its backup.
func (m *team) restart() {
	m.Helper()
	var backup bytes.Buffer
	if err := m.store.Backup()(&backup); err != nil {
		m.Fatal(err)
	}
	install, err := m.store.Restore(&backup)
	if err != nil {
		m.Fatal(err)
	}
	install()
}

// hotfixOf returns the only objection in err.
func (m *team) hotfixOf(err error) confirm.Objection {
	m.Helper()
	found, ok := errors.AsType[*confirm.Objections](err)
	if !ok || len(found.List) != 1 || found.List[0].Kind != confirm.Hotfix {
		m.Fatalf("got %v, want one objection to a hotfix", err)
	}
	return found.List[0]
}

func TestHotfixes(t *testing.T) {
	const reviewed = "dev:a=1 dev>prod prod>review review:a=99 review>prod"
	for _, tt := range []struct {
		name, steps, last string
		want              string // in the objection to the last step; empty if that passes
	}{
		{"an unchanged file", "apply:a=1,b=1 prod:a=99,b=1", "apply:a=1,b=1", "G/o.properties v2, in which ann has changed a"},
		{"a file with another edit", "apply:a=1,b=1 prod:a=99,b=1", "apply:a=1,b=2", "ann has changed a"},
		{"a file with the hotfix and another edit", "apply:a=1,b=1 prod:a=99,b=1", "apply:a=99,b=2", ""},
		{"a file with one of two hotfixes", "apply:a=1,b=1 prod:a=99,b=1 prod:a=99,b=99", "apply:a=1,b=99", "v2, in which ann has changed a"},
		{"a file that has had the hotfix", "apply:a=1 prod:a=99 apply:a=99", "apply:a=100", ""},
		{"one key changed in two ways", "apply:a=1 prod:a=99", "apply:a=2", "ann has changed a"},
		{"an added and a deleted key", "apply:a=1,b=1 prod:a=1,c=1", "apply:a=2,b=1", "ann has changed b, c"},
		{"a comment, and another order", "apply:a=1,b=1 prod:b=1,#why,a=1", "apply:a=2,b=1", ""},
		{"a hotfix that was taken back", "apply:a=1 prod:a=99 prod<", "apply:a=2", ""},
		{"a hotfix beyond the history", "apply:a=1 prod:a=99 prod*", "apply:a=1", "ann has changed a"},
		{"a first apply", "prod:a=1 prod:a=99", "apply:a=2", ""},
		{"a deletion", "apply:a=1 prod-", "apply:a=1", "ann has deleted"},
		{"a file that comes back", "prod:a=1 export:X prod- apply:a=2 apply", "apply:X:a=2", ""},
		{"a removed file", "apply:a=1 prod:a=99", "apply", "ann has changed a"},

		{"a rollback, and the bad value again", "apply:a=1,b=1 apply:a=bad,b=1 prod<", "apply:a=bad,b=2", "ann has rolled back version 2; correct a"},
		{"a rollback, and a corrected file", "apply:a=1,b=1 apply:a=bad,b=2 prod<", "apply:a=3,b=2", ""},
		{"a rollback, and a corrected source", "dev:a=1 dev>prod dev:a=bad dev>prod prod< dev:a=3", "dev>prod", ""},
		{"a rollback, and the same source", "dev:a=1 dev>prod dev:a=bad dev>prod prod<", "dev>prod", "rolled back version 2"},
		{"a rollback, and then a hotfix", "apply:a=1,b=1 apply:a=bad,b=1 prod< prod:a=1,b=99", "apply:a=3,b=1", "ann has changed a, b"},
		{"a hotfix, a bad edit and its rollback", "apply:a=1,b=1 prod:a=99,b=1 prod:a=99,b=bad prod<", "apply:a=2,b=1", "v2, in which ann has changed a"},

		{"an export, a hotfix, the first apply", "prod:a=1 export:X prod:a=99", "apply:X:a=1", "the apply would undo"},
		{"a hotfix that an export has brought to git", "apply:a=1 prod:a=99 export:X", "apply:X:a=100", ""},
		{"a hotfix since that export", "apply:a=1 prod:a=99 export:X prod:a=1", "apply:X:a=99", "v3, in which ann has changed a"},
		{"a folder without that export", "apply:a=1 prod:a=99 export:X", "apply:a=100", "ann has changed a"},
		{"an export before the last apply", "prod:a=1 export:X apply:X:a=2", "apply:X:a=3", ""},
		{"an export, a hotfix, the first import", "prod:a=1 export:X prod:a=99", "import:X:a=1", "the import would undo"},
		{"an export, a deletion, an import", "prod:a=1 export:X prod-", "import:X:a=1", "ann has deleted"},
		{"an export of an earlier life", "prod:a=1 export:X prod- prod:a=99", "import:X:a=1", "ann has changed a"},
		{"an export beyond the history", "prod:a=1 export:X prod:a=99 prod*", "import:X:a=1", "ann has changed the content"},
		{"an export that is imported twice", "prod:a=1 export:X import:X:a=2", "import:X:a=3", ""},
		{"a hotfix between two imports", "prod:a=1 export:X import:X:a=2 prod:a=99", "import:X:a=3", "ann has changed a"},
		{"two exports", "prod:a=1,b=1 export:X export:Y import:X:a=2,b=1", "import:Y:a=1,b=2", "pipeline has changed a"},
		{"an import into what git owns", "apply:a=1 export:X import:X:a=2", "apply:a=1", "pipeline has changed a"},
		{"many imports into what git owns", "apply:a=1 export:1 import:1:a=1 export:2 import:2:a=1 export:3 import:3:a=1 export:4 import:4:a=1 " +
			"export:5 import:5:a=5", "apply:a=1", "pipeline has changed a"},

		{"a reviewed hotfix", reviewed, "dev>prod", "the copy would undo"},
		{"a reviewed hotfix, with a full history", reviewed + " dev*", "dev>prod", "has changed a"},
		{"a promotion with a full history", "dev:a=1 dev>prod dev* dev:a=2", "dev>prod", ""},
		{"a hotfix with two full histories", "dev:a=1 dev>prod prod:a=99 dev* prod*", "dev>prod", "has changed a"},
		{"a hotfix, and many copies of the target", "dev:a=1 dev>prod dev* prod:a=99 prod>1 prod>2 prod>3 prod>4 prod>5", "dev>prod", "has changed a"},
		{"a proposal", "prod:a=1 prod>review review:a=2", "review>prod", ""},
		{"a hotfix since the proposal", "prod:a=1,b=1 prod>review review:a=2,b=1 prod:a=1,b=99", "review>prod", "has changed b"},
		{"a hotfix since the fifth proposal", "prod:a=1 prod>1 prod>2 prod>3 prod>4 prod>5 5* prod:a=99 prod*", "5>prod", "has changed a"},
		{"a proposal that was begun again", "prod:a=1 prod>review prod:a=99 review- prod>review review:a=2", "review>prod", ""},
		{"equal beginnings", "prod:a=1 dev:a=1 dev:a=2", "dev>prod", ""},
		{"equal beginnings, and a hotfix", "prod:a=1 dev:a=1 dev:a=2 prod:a=99", "dev>prod", "has changed a"},
		{"a first copy", "prod:a=1 prod:a=2 dev:a=3", "dev>prod", ""},
		{"a release that skipped a stage", "dev:a=1 dev>stage stage>prod dev:a=2 dev>prod dev:a=3 dev>stage", "stage>prod", ""},
		{"a stage that lacks that release", "dev:a=1 dev>stage stage>prod dev:a=2 dev>prod", "stage>prod", "has changed a"},
		{"a second release that skips it", "dev:a=1 dev>prod dev:a=2 dev>stage dev:a=3 stage>prod", "dev>prod", ""},
		{"a key that was carried before", "dev:a=1 dev>prod dev:a=2,b=1 dev>prod/b dev:a=2,b=2", "dev>prod", ""},
		{"a hotfix of a carried key", "prod:a=1 dev:a=2,b=1 dev>prod/b prod:a=1,b=99", "dev>prod", "has changed b"},
		{"a hotfix beside a carried key", "dev:a=1 dev>prod prod:a=99 dev:a=1,b=1 dev>prod/b", "dev>prod", "has changed a"},
		{"a hotfix beside a corrected key", "dev:a=1 dev>prod prod:a=99 dev:a=1,b=bad dev>prod/b prod< dev:a=1,b=2", "dev>prod", "ann has changed a"},
		{"a carried key that was corrected", "prod:a=1 dev:a=2,b=bad dev>prod/b prod< dev:a=2,b=2", "dev>prod/b", ""},
		{"a carried key that was deleted", "prod:a=1 dev:a=2,b=1 dev>prod/b prod:a=1", "dev>prod/b", "has changed b"},
		{"a hotfix in both", "dev:a=1,b=1 dev>prod dev:a=1,b=2 prod:a=99,b=1 dev:a=99,b=2", "dev>prod", ""},
		{"a hotfix that the source has had since", "dev:a=1 dev>prod prod:a=99 dev:a=99 dev:a=2", "dev>prod", ""},
		{"a hotfix that the source had given up", "dev:a=1 dev>prod dev:a=99 dev:a=1 prod:a=99", "dev>prod", "has changed a"},
		{"two sources in turn", "day:a=1 night:a=2 day>prod night>prod", "day>prod", "has changed a"},
		{"a deleted target", "dev:a=1 dev>prod prod:a=99 prod-", "dev>prod", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := newTeam(t, "o.properties", configs.Options{})
			m.run(tt.steps)
			m.restart()
			if tt.want == "" {
				m.run(tt.last)
				return
			}
			before := m.store.Peek(m.key("prod"))
			o := m.hotfixOf(m.do(tt.last))
			if !strings.Contains(o.Why.Text, tt.want) || strings.Contains(o.Why.Text, "99") || m.store.Peek(before.Key) != before {
				t.Errorf("got %q, want %q without a value, and no change", o.Why.Text, tt.want)
			}
			if want := fmt.Sprint("prod/G/o.properties@", before.Newest().Number); o.Subject != want {
				t.Errorf("the subject is %s, want %s", o.Subject, want)
			}
			m.accepted = confirm.Accepted{o.Acceptance()}
			m.run(tt.last)
		})
	}
}

func TestContentWithoutKeysIsOneKey(t *testing.T) {
	m := newTeam(t, "o.txt", configs.Options{})
	m.run("apply:a=1,b=1 prod:a=99,b=1")
	m.hotfixOf(m.do("apply:a=99,b=2"))
	m.run("apply:a=99,b=1 apply:a=bad prod<")
	if o := m.hotfixOf(m.do("apply:a=3")); !strings.Contains(o.Why.Text, "ann has rolled back version") {
		t.Errorf("got %s", o.Why.Text)
	}
}

type writerOnly struct{ administrator }

func (writerOnly) MayRead(catalog.Key) bool { return false }

func TestHotfixTellsAWriterNothing(t *testing.T) {
	m := newTeam(t, "o.properties", configs.Options{})
	m.run("apply:a=1 prod:a=1,password=right")
	sub := configs.Submission{Permissions: writerOnly{}, IsApply: true}
	sub.Author.Source, sub.Changes = "git", []catalog.Change{{Key: m.key("prod"), Content: "password=right"}}
	_, err := m.store.Submit(t.Context(), sub)
	if text := m.hotfixOf(err).Why.Text; !strings.HasSuffix(text, "v2, in which somebody has changed or deleted the configuration") {
		t.Errorf("got %s", text)
	}
}

func TestBaseMakesNoVersion(t *testing.T) {
	m := newTeam(t, "o.properties", configs.Options{})
	m.run("prod:a=1 apply:a=1 prod:a=99")
	if _, err := m.store.WriteOne(t.Context(), catalog.Change{Key: m.key("prod"), Content: "a=5", Gray: &catalog.Rule{Tag: "t"}}, catalog.Author{}); err != nil {
		t.Fatal(err)
	}
	m.hotfixOf(m.do("apply:a=1"))
	before := m.store.ChangesSince(0).LastID
	m.run("apply:a=99")
	if n := m.store.Peek(m.key("prod")).Newest().Number; n != 3 {
		t.Errorf("the newest version is %d, want 3", n)
	}
	changes := m.store.ChangesSince(before)
	if changes.Complete || len(changes.Configs) != 1 {
		t.Errorf("a follower gets %+v, want the one key", changes)
	}
	m.run("apply:a=99")
	if m.store.ChangesSince(0).LastID != changes.LastID {
		t.Error("a repeated apply has changed the catalog")
	}
	m.run("apply:a=100")
}

func TestErasedBase(t *testing.T) {
	for _, tt := range []struct {
		name, steps string
		namespace   string // of the erased version
		version     int64
		last        string
		objects     bool
	}{
		{"the leaked file", "apply:a=leaked prod:a=99 prod*", "prod", 1, "apply:a=leaked", true},
		{"a deleted key", "apply:a=leaked,b=1 prod:b=1", "prod", 1, "apply:b=1,a=leaked", true},
		{"a deleted configuration", "apply:a=leaked prod-", "prod", 1, "apply:a=leaked", true},
		{"the leaked export", "prod:a=leaked export:X prod:a=99", "prod", 1, "import:X:a=leaked", true},
		{"the leaked source", "dev:a=leaked dev>prod prod:a=99", "prod", 1, "dev>prod", true},
		{"a leaked key of the source", "prod:b=1 dev:b=1,a=leaked dev>prod/a prod:b=1,a=99", "prod", 2, "dev>prod", true},
		{"the corrected file", "apply:a=leaked prod:a=99", "prod", 1, "apply:a=99", false},
		{"a correction by the file", "apply:a=leaked apply:a=99", "prod", 1, "apply:a=2", false},
		{"a correction in both", "dev:a=leaked dev>prod prod:a=99 dev:a=99 dev:a=99,b=1", "prod", 1, "dev>prod", false},
		{"an erasure in the source", "prod:a=1 prod>review review:a=2", "review", 1, "review>prod", false},
		{"a copy of another key", "dev:a=leaked dev>prod prod:a=99 dev:a=leaked,b=1", "prod", 1, "dev>prod/b", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := newTeam(t, "o.properties", configs.Options{})
			m.run(tt.steps)
			if _, err := m.store.Erase(t.Context(), catalog.Erase{Key: m.key(tt.namespace), Versions: []int64{tt.version}}); err != nil {
				t.Fatal(err)
			}
			m.restart()
			if tt.objects {
				m.accepted = confirm.Accepted{m.hotfixOf(m.do(tt.last)).Acceptance()}
			}
			m.run(tt.last)
		})
	}
}

func TestDeletedNamespaceEndsItsBases(t *testing.T) {
	for _, last := range []string{"apply:a=1", "import:X:a=1", "prod:a=5 dev>prod"} {
		m := newTeam(t, "o.properties", configs.Options{})
		m.run("dev:a=1 dev>prod apply:a=1 export:X prod-")
		if err := m.store.EndBases(t.Context(), "prod"); err != nil {
			t.Fatal(err)
		}
		m.restart()
		m.run(last)
	}
}

func TestHotfixOutlivesItsNamespace(t *testing.T) {
	for _, last := range []string{"apply:a=1", "import:X:a=1", "dev>prod"} {
		m := newTeam(t, "o.properties", configs.Options{})
		m.run("dev:a=1 dev>prod apply:a=1 export:X prod:a=99")
		if err := m.store.EndBases(t.Context(), "prod"); err != nil {
			t.Fatal(err)
		}
		m.hotfixOf(m.do(last))
	}
}

func TestExportCountsOnlyWhereItCameFrom(t *testing.T) {
	m := newTeam(t, "o.properties", configs.Options{})
	m.run("prod:a=1 export:X prod:a=99")
	note := m.exports["X"]
	m.exports["namespace"] = archive.Note{ID: "1", Namespace: "dev", Created: note.Created, Version: 1}
	m.exports["server"] = archive.Note{ID: "2", Namespace: "prod", Created: note.Created - 1, Version: 1}
	m.run("import:namespace:a=2 import:server:a=3")
}

func TestBasesAndPruning(t *testing.T) {
	m := newTeam(t, "o.properties", configs.Options{})
	prune := func(p *catalog.Prune) (numbers []int64) {
		data, _ := catalog.Encode(p)
		m.store.Apply(data, 0, 0)
		if c := m.store.Peek(m.key("prod")); c != nil {
			m.restart()
			for _, v := range c.Versions {
				numbers = append(numbers, v.Number)
			}
		}
		return numbers
	}
	m.run("apply:a=1 prod:a=2 prod:a=3 prod:a=4 prod:a=5")
	if got := prune(&catalog.Prune{Versions: 1}); !slices.Equal(got, []int64{1, 4, 5}) {
		t.Errorf("after a limit of one version: got %v", got)
	}
	request := configs.UndoRequest{Scope: configs.Scope{Namespace: "prod"}, Since: time.Unix(1.8e9+2, 0), Permissions: administrator{}}
	undo, err := m.store.PlanUndo(t.Context(), request)
	if err != nil || len(undo.Unknown) != 1 {
		t.Errorf("a rollback to the time of a pruned version: got %+v, %v", undo, err)
	}
	if got := prune(&catalog.Prune{Bytes: 400}); !slices.Equal(got, []int64{1, 5}) {
		t.Errorf("with room for one version: got %v", got)
	}
	if err := m.do("prod<"); codeOf(err) != command.ConfigNotFound {
		t.Errorf("a rollback beyond the pruned versions: got %v", err)
	}
	m.run("prod-")
	if got := prune(&catalog.Prune{Bytes: 600}); !slices.Equal(got, []int64{1, 6}) || m.content("prod") != "" {
		t.Errorf("after a deletion: got %v and the content %q", got, m.content("prod"))
	}
	m.hotfixOf(m.do("apply:a=1"))
	if got := prune(&catalog.Prune{Before: 2e12}); got != nil {
		t.Errorf("long after the deletion: got %v", got)
	}
	m.run("apply:a=1 prod:a=2")
	if got := prune(&catalog.Prune{Bytes: 100}); !slices.Equal(got, []int64{2}) {
		t.Errorf("without room for the base: got %v", got)
	}
	m.run("apply:a=3")
}

func TestFollowerGetsTheBases(t *testing.T) {
	for _, isOld := range []bool{false, true} {
		primary, follower := newTeam(t, "o.properties", configs.Options{}), newTeam(t, "o.properties", configs.Options{})
		follower.run("prod:other=1 prod:other=2 prod-") // so its numbers differ
		primary.run("apply:a=1,b=1 prod:a=99,b=1")
		k := primary.store.Peek(primary.key("prod")).CopySince(0)
		if isOld {
			k.ToFormat8()
		}
		if err := follower.store.ApplyCopy(&catalog.Copy{Keys: []*catalog.CopiedKey{k}, Converts: true}); err != nil {
			t.Fatal(err)
		}
		if k.BringsBases(follower.store.Peek(k.Key)) {
			t.Error("the bases differ after the copy")
		}
		follower.hotfixOf(follower.do("apply:a=1,b=1"))
		follower.run("apply:a=99,b=2")
	}
}

func TestHotfixesDuringAnUpgrade(t *testing.T) {
	oldMember := errors.New("member 2 runs v1.4")
	m := newTeam(t, "o.properties", configs.Options{CheckCommand: func(string) error { return oldMember }})
	m.run("apply:a=1 apply:a=1 export:X dev:a=7 dev>new prod:a=99")
	copied := configs.Request{Changes: []catalog.Change{{Key: m.key("stage"), Content: "a=7\n"}}, Message: "copied from dev/G/o.properties, version 1 by ann"}
	if _, err := m.store.Write(t.Context(), copied); err != nil {
		t.Fatal(err)
	}
	m.run("stage:a=99 dev*")
	m.accepted = confirm.Everything()
	for _, step := range []string{"apply:a=2", "import:X:a=2", "dev>prod"} {
		if err := m.do(step); err == nil || !strings.Contains(err.Error(), "finish the upgrade") {
			t.Errorf("%s: got %v", step, err)
		}
	}
	if m.store.Peek(m.key("prod")).Bases != nil || m.store.IsConverted() {
		t.Error("a base was stored beside a member of v1.4")
	}
	oldMember, m.accepted = nil, nil
	m.hotfixOf(m.do("apply:a=2"))
	m.hotfixOf(m.do("dev>stage"))
	m.run("apply:a=99,b=1")
}
