package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSlipsChangeNothing runs commands that would destroy something, or that cannot work, with the result of
// a failed shell command, a repetition, a wrong guess or a wrong server. In a line, "" is an empty
// argument. Standard input is empty.
func TestSlipsChangeNothing(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	other := newWorkplace(t).server.Addr()
	w.write("folder/DEFAULT_GROUP/a.yaml", "a: 1")
	w.write("new.yaml", "a: 2")
	w.write("blank", "\n")
	w.write("empty/.keep", "")
	w.write("backup.key", "# created\nAGE-SECRET-KEY-1EXAMPLE\n")
	w.run("config apply @folder", exitOK)
	w.pipe("a: 3", "config publish a.yaml --gray tag=x", exitOK)
	w.run("services add db", exitOK)
	w.run("services probe --kind none db", exitOK)
	w.run("register --persistent db 127.0.0.1:1", exitOK)
	w.run("backup @good", exitOK)
	w.run("config export @configs.zip", exitOK)
	w.run("services add unused", exitOK)
	state := func() string {
		backup, _ := os.ReadFile(filepath.Join(w.dir, "good"))
		key, _ := os.ReadFile(filepath.Join(w.dir, "backup.key"))
		archive, _ := os.ReadFile(filepath.Join(w.dir, "configs.zip"))
		return w.run("export", exitOK).stdout + string(backup) + string(key) + string(archive)
	}
	before := state()
	for line, want := range map[string]string{
		`config delete ""`:                                  "is empty",
		`config delete`:                                     "number of arguments (0)",
		`config delete -s ` + other + ` a.yaml`:             "no configuration",
		`config publish a.yaml`:                             "content is missing",
		`config publish a.yaml -`:                           "",
		`config publish a.yaml @blank`:                      "",
		`config publish a.yaml ""`:                          "argument 2 is empty",
		`config publish --gray "" a.yaml @new.yaml`:         "--gray is empty",
		`config publish --gray 5% --gray 50% a.yaml @blank`: "given twice",
		`config publish --if-version "" a.yaml @new.yaml`:   "if-version",
		`config rollback a.yaml ""`:                         "argument 2 is empty",
		`config rollback --to 1h -g ""`:                     "--group is empty",
		`config rollback --to 1h ""`:                        "argument 1 is empty",
		`config rollback --to 1h`:                           "deletes all",
		`config apply --prune @empty`:                       "has no configurations",
		`config apply --prune ""`:                           "is empty",
		`config import --overwrite -`:                       "it is empty",
		`config import @good`:                               "rollcall restore",
		`deregister db ""`:                                  "is empty",
		`deregister db :1`:                                  "not an address",
		`weight db 127.0.0.1:1 ""`:                          "is empty",
		`services delete db`:                                "",
		`services delete -n "" unused`:                      "--namespace is empty",
		`services delete -n prod -n public unused`:          "given twice",
		`problems silence --for 1h -m x ""`:                 "argument 1 is empty",
		`problems silence --for 1h -m x -n ""`:              "--namespace is empty",
		`members recover --voters a --data-dir ""`:          "--data-dir is empty",
		`restore --yes --cluster "" @good`:                  "--cluster is empty",
		`backup --recipient "" @good`:                       "--recipient is empty",
		`backup @configs.zip`:                               "refusing to overwrite",
		`services set db`:                                   "at least one setting",
		`namespaces delete ""`:                              "is empty",
		`members drain ""`:                                  "is empty",
		`users password --new-password-file - nacos`:        "new-password-file",
		`restore --yes -`:                                   "",
		`restore --yes --time "" @good`:                     "--time is empty",
		`restore --yes @configs.zip`:                        "rollcall config import",
		`restore @good`:                                     "replaced-data",
		`import configs.zip`:                                "rollcall config import",
		`backup ""`:                                         "argument 1 is empty",
		`backup @backup.key`:                                "private key",
		`backup -s 127.0.0.1:1 @good`:                       "",
		`export @good`:                                      "refusing to overwrite the backup",
		`export @configs.zip`:                               "rollcall config export",
	} {
		words := w.words(line)
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], `""`, "")
		}
		got := run(t, Process{Environ: w.environ, Stdin: strings.NewReader(""), GRPCPort: w.grpcPort()}, words...)
		if got.code == exitOK || !strings.Contains(got.stderr, want) {
			t.Errorf("%s: got %+v, want a refusal with %q", line, got, want)
		}
		if state() != before {
			t.Fatalf("%s has changed data", line)
		}
	}
}

func TestCommandsThatRemoveForGoodRefuseAnEmptyServer(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	for _, line := range []string{
		"restore file", "members remove a", "settings apply", "sites promote", "sites follow", "sites forget a",
		"namespaces delete a", "services delete a", "users delete a", "roles delete a b",
		"permissions delete a r b", "tokens delete a", "keys delete a", "keys rotate", "certificates delete a",
	} {
		w.run(line+" --server=", exitUsage, "--server is empty")
		w.run(line+" --client-config=", exitUsage, "--client-config is empty")
	}
}

func TestEmptyTargetsAreRefused(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("a.yaml", "a: 1")
	for _, line := range []string{"config publish a.yaml @a.yaml", "config export @out", "register --persistent db 127.0.0.1:1", "weight db 127.0.0.1:1 2"} {
		for _, flag := range []string{"--namespace", "--server", "--client-config"} {
			w.run(line+" "+flag+"=", exitUsage, flag+" is empty")
		}
		w.with("ROLLCALL_NAMESPACE=").run(line, exitOK)
	}
	w.run("config get a.yaml", exitFailed)
	w.run("config copy -n public a.yaml b.yaml --to-namespace=", exitUsage, "--to-namespace is empty")
}

func TestPipesSayWhatTheyLeaveOut(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run("register --persistent -g PAY billing 127.0.0.1:1", exitOK)
	w.run("register --persistent db 127.0.0.1:1", exitOK)
	w.run("register --persistent --disabled db 127.0.0.1:2", exitOK)
	for line, hidden := range map[string]string{"services": "billing", "instances db": "127.0.0.1:2"} {
		got := w.run(line, exitOK)
		if strings.Contains(got.stdout, hidden) || !strings.Contains(got.stderr, "left out (1)") {
			t.Errorf("%s: got %+v, want the rows of a client and a note", line, got)
		}
	}
	for _, line := range []string{"services -g PAY", "instances PAY@@billing"} {
		if got := w.run(line, exitOK); got.stderr != "" {
			t.Errorf("%s leaves nothing out, but says %q", line, got.stderr)
		}
	}
	w.run("problems", exitOK)
}
