package configs_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/test/seedtest"
)

// year is a team that releases to prod from one place: git, dev, or an exported folder. Each value is new.
type year struct {
	*team
	random *rand.Rand
	way    string
	file   map[string]string // what the team edits
	// hotfixes has the keys that somebody has changed in prod, and whose values the file lacks.
	hotfixes map[string]bool
	values   int
}

// write returns a content in the form of [team.do].
func write(keys map[string]string) string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		lines = append(lines, key+"="+keys[key])
	}
	return strings.Join(lines, ",")
}

func (y *year) prod() map[string]string {
	keys := map[string]string{}
	for line := range strings.FieldsSeq(y.content("prod")) {
		if key, value, ok := strings.Cut(line, "="); ok {
			keys[key] = value
		}
	}
	return keys
}

func (y *year) anyKey() string { return fmt.Sprint("k", y.random.IntN(6)) }

func (y *year) edit(keys map[string]string, key string) {
	y.values++
	keys[key] = fmt.Sprint(y.values)
}

// release brings the file to prod. It must meet an objection exactly if it would lose hotfixes, which that names.
func (y *year) release() {
	step := y.way + write(y.file)
	if y.way == "dev:" {
		y.run(step)
		step = "dev>prod"
		if y.random.IntN(4) > 0 { // urgent releases skip the stage
			y.run("dev>stage")
			step = "stage>prod"
		}
	}
	err := y.do(step)
	if len(y.hotfixes) == 0 {
		if err != nil {
			y.Fatalf("%s: %v", step, err)
		}
		return
	}
	o := y.hotfixOf(err)
	for key := range y.hotfixes {
		if _, named, _ := strings.Cut(o.Why.Text, "has changed"); !strings.Contains(named, key) {
			y.Fatalf("%s: %q does not name %s", step, o.Why.Text, key)
		}
	}
	y.accepted = confirm.Accepted{o.Acceptance()}
	y.run(step)
	y.accepted = nil
	clear(y.hotfixes)
}

func (y *year) day(withHotfixes bool) {
	switch n := y.random.IntN(10); {
	case n < 4:
		y.edit(y.file, y.anyKey())
		if y.way == "dev:" {
			y.run(y.way + write(y.file))
		}
	case n < 6:
		y.release()
	case n == 6: // a bad release, its rollback and the correction
		y.release()
		key := y.anyKey()
		y.edit(y.file, key)
		y.release()
		y.run("prod<")
		y.edit(y.file, key)
		y.release()
	case n == 7: // a search and replace in an export, which the file gets too
		y.release()
		y.run("export:Y")
		for range 2 {
			y.edit(y.file, y.anyKey())
			y.run("import:Y:" + write(y.file))
		}
		y.release()
	case n == 8:
		y.restart()
		y.run(fmt.Sprintf("prod>review%[1]d review%[1]d-", y.random.IntN(6)))
	case withHotfixes:
		keys, key := y.prod(), y.anyKey()
		y.edit(keys, key)
		y.hotfixes[key] = true
		if y.random.IntN(2) == 0 {
			y.run("prod:" + write(keys))
		} else {
			y.run(fmt.Sprintf("prod>fix fix:%s fix>prod fix-", write(keys)))
		}
		if y.random.IntN(2) == 0 {
			y.file[key] = keys[key]
			delete(y.hotfixes, key)
			y.release()
		}
	}
}

func TestOrdinaryYearNeedsNoAcceptance(t *testing.T) {
	for seed := range seedtest.Count(30) {
		for _, withHotfixes := range []bool{false, true} {
			t.Run(fmt.Sprint("seed ", seed, ", hotfixes ", withHotfixes), func(t *testing.T) {
				y := &year{
					team: newTeam(t, "o.properties", configs.Options{}), random: rand.New(rand.NewPCG(uint64(seed), 0)),
					way: []string{"apply:X:", "dev:", "import:X:"}[seed%3], file: map[string]string{"k0": "0"}, hotfixes: map[string]bool{},
				}
				y.run("prod:k0=0 stage:k0=0 dev:k0=0 export:X")
				for range 365 {
					y.day(withHotfixes)
				}
			})
		}
	}
}
