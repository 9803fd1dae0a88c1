package mutants

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var plant = flag.Bool("plant", false, "run TestMutants, which compiles the server once for each fault")

// root is the folder of the module.
const root = "../.."

// mutant is a fault, with the test that must find it.
type mutant struct {
	name string
	// The fault replaces the text right, which must occur once in file, by wrong.
	file, right, wrong string
	pkg, test          string
	// finding is a text in the output of the failed test. It shows that the intended rule has found the fault.
	finding string
}

func mutants() []mutant {
	return []mutant{
		{
			name:  "instances of a lost member leave at once",
			file:  "internal/cluster/lostmembers.go",
			right: "t.declare(run, registry.RunDetached, now)",
			wrong: "t.declare(run, registry.RunLost, now)",
			pkg:   "./server", test: "TestProviderStaysListedWhileItMoves", finding: "A move makes no gap",
		},
		{
			name:  "no tombstones",
			file:  "internal/naming/registry/tombstone.go",
			right: "c.tombstones[ref] = append(list, added)",
			wrong: "c.tombstones[ref] = list",
			pkg:   "./internal/naming/replica", test: "TestLaterRequestWins",
		},
		{
			name:  "a close after a takeover waits",
			file:  "internal/naming/reconnect/servers.go",
			right: "hasTakenOver && areMoving",
			wrong: "hasTakenOver && (areMoving || true)",
			pkg:   "./server", test: "TestCloseRemovesAtOnceAfterARecovery", finding: "Stopped providers leave",
		},
		{
			name:  "deadlines are doubled",
			file:  "internal/naming/reconnect/waits.go",
			right: "w.timeLeft(now, a.At, deadline, hold)",
			wrong: "w.timeLeft(now, a.At, 2*deadline, hold)",
			pkg:   "./server", test: "TestDeadProvidersBecomeUnhealthyInTime", finding: "healthy after its deadline",
		},
		{
			name:  "a queued command is lost at its timeout",
			file:  "internal/naming/replica/propose.go",
			right: "r.queued = append(r.queued, q)",
			wrong: "continue",
			pkg:   "./internal/naming/replica", test: "TestQueuedCommandIsProposedAgain",
		},
		{
			name:  "dead providers of a lost member stay healthy",
			file:  "internal/cluster/lostmembers.go",
			right: "Client: v.Client, Unhealthy: true",
			wrong: "Client: v.Client, Unhealthy: false",
			pkg:   "./server", test: "TestDeadProvidersBecomeUnhealthyInTime", finding: "healthy after its deadline",
		},
		{
			name:  "backdated lists are not pushed again",
			file:  "server/listtime.go",
			right: "func(registry.ServiceKey) bool { return true }",
			wrong: "func(registry.ServiceKey) bool { return false }",
			pkg:   "./server", test: "TestBackdatedListIsPushedAgain", finding: "has the ports [1 2], want [1]",
		},
	}
}

func TestMutants(t *testing.T) {
	if !*plant {
		t.Skip("compiles the server several times; make test-mutants runs it")
	}
	t.Setenv("ROLLCALL_TEST_RECORDS", t.TempDir()) // failed simulations save their records
	for _, m := range mutants() {
		t.Run(m.name, func(t *testing.T) {
			overlay := m.writeOverlay(t)
			if output, err := m.runTest(t); err != nil || !strings.Contains(output, "--- PASS: "+m.test) {
				t.Fatalf("%s in %s must exist and pass without the fault: %v\n%s", m.test, m.pkg, err, output)
			}
			output, err := m.runTest(t, "-overlay", overlay)
			switch {
			case err == nil:
				t.Errorf("the fault has survived: %s in %s passes with %q in %s", m.test, m.pkg, m.wrong, m.file)
			case !strings.Contains(output, "--- FAIL: "+m.test):
				t.Errorf("%s has not run to its end; adapt the fault if it no longer compiles: %v\n%s", m.test, err, output)
			case !strings.Contains(output, m.finding):
				t.Errorf("%s fails, but without the finding %q:\n%s", m.test, m.finding, output)
			}
		})
	}
}

// writeOverlay writes a copy of the source file with the fault, and returns the argument for go test -overlay.
func (m mutant) writeOverlay(t *testing.T) string {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(root, m.file))
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(source), m.right); n != 1 {
		t.Fatalf("the fault no longer applies: %s has %q %d times, want once; adapt the fault to the code", m.file, m.right, n)
	}
	faulty := writeTemp(t, "faulty.go", []byte(strings.Replace(string(source), m.right, m.wrong, 1)))
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {m.file: faulty}})
	if err != nil {
		t.Fatal(err)
	}
	return writeTemp(t, "overlay.json", overlay)
}

func writeTemp(t *testing.T, name string, content []byte) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// runTest runs the mutant's test with further flags of go test.
func (m mutant) runTest(t *testing.T, flags ...string) (output string, err error) {
	args := append([]string{"test", m.pkg, "-vet=off", "-v", "-run", "^" + m.test + "$"}, flags...)
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = root
	text, err := cmd.CombinedOutput()
	return string(text), err
}
