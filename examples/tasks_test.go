//go:build integration && unix

package examples

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// task says what a page of the manual expects its reader to have, and to do between its commands.
type task struct {
	until   string            // a heading from which another test follows the page
	next    string            // a page that continues the example
	setup   string            // commands that run first
	before  map[string]string // commands that run before the first command that contains the key
	replace []string          // pairs of a placeholder and its value
	skip    []string          // parts of commands that need something that the test does not have
	needs   string            // a program without which the page is skipped
}

const (
	// statusPort moves the port of a mirror to the address of the test.
	statusPort = " --status-listen 127.0.0.1:7850"

	running = "rollcall serve\n"
	orders  = "rollcall register --beat orders 127.0.0.1:8080\n"
	prod    = "rollcall namespaces add prod\necho 'pool: 20' | rollcall config publish -n prod orders.yaml\n"

	secondMember = "$(rollcall members | awk '/127.0.0.2:7848/ {print $1}')"
	threeMembers = "until [ $(rollcall members | grep -cE '(leader|voter) +up') = 3 ]; do sleep 0.2; done"

	// Another Rollcall stands in for Nacos.
	nacos = "cp admin-password nacos-password\nrollcall serve --data-dir nacos\n" + prod
)

// tasks returns the pages whose commands must succeed with a login. The webhook is the URL of a receiver.
func tasks(webhook string) map[string]task {
	return map[string]task{
		"backups.md": {
			needs: "age-keygen",
			replace: []string{
				"/mnt/backups/rollcall", "$PWD/backups", "age1...", "$(age-keygen -y backup.key)",
				"--time 2h", "--time 0s",
				"rollcall doctor", "{ rollcall doctor || true; }", // it objects to backups on the disk of the data
			},
			before: map[string]string{
				"rollcall backups":        "until rollcall backups | grep encrypted; do sleep 0.2; done",
				"rollcall.yaml --restore": "kill $server; wait $server; server=; mv rollcall-data lost\n", // the restore
			},
		},
		"changing-configurations.md": {
			replace: []string{"2026-12-26T05:43:14.539Z", "$since"},
			before:  map[string]string{"--to 1h": "since=$(date -u +%FT%T.%3NZ)\necho 'pool: 2' | rollcall config publish orders.yaml"},
		},
		"keys.md": {
			before: map[string]string{
				"roles add proposers": "printf 'a password of a colleague' > colleague; rollcall users add alice --new-password-file colleague",
				"roles add reviewers": "rollcall users add bob --new-password-file colleague",
			},
		},
		"cli.md": {
			setup:   running + "rollcall register --beat orders 10.0.0.7:8080\n" + orders,
			replace: []string{"10.0.0.1", "127.0.0.1", "--wait 15s", "--wait 1s"},
			skip:    []string{"completion zsh"},
		},
		"cluster.md": {
			until:   "## In production", // testProduction
			next:    "upgrade.md",
			replace: []string{"96e56c67", secondMember, "./rollcall-new serve", "rollcall serve"},
			before: map[string]string{
				"rollcall login":   "until rollcall ready; do sleep 0.2; done",
				"rollcall members": threeMembers,
			},
			skip: []string{"kubectl", "chart-password", "mv rollcall-data"}, // test/upgrade has the earlier releases
		},
		"members.md": {
			until:   "## Move to new machines", // TestReplacement in test/deployments
			replace: []string{"96e56c67", secondMember},
			before:  map[string]string{"members remove": threeMembers + "\nkill ${others[1]}; wait ${others[1]}"},
		},
		"connect.md": {
			until: "## Prepare for production", // TestProduction in test/deployments
			setup: running + "rollcall namespaces add dev\nrollcall register -n dev orders 127.0.0.1:8080\n" +
				"echo 'a: 1' | rollcall config publish -n dev orders.yaml\n",
		},
		"develop.md": {
			setup:  "mkdir -p configs/DEFAULT_GROUP\necho 'greeting: Hello' > configs/DEFAULT_GROUP/greeter.yaml\n",
			before: map[string]string{"roles add": "rollcall namespaces add test\nrollcall users add dana --new-password-file admin-password"},
			skip:   []string{"mvn ", "java ", "docker "}, // testJUnit and testOnePort
		},
		"company-login.md": {setup: running + "rollcall namespaces add dev\nrollcall roles add dev nacos\n", skip: []string{"--sso", "--device", "--account"}},
		"concepts.md":      {setup: running},
		"dns.md":           {},
		"importing.md":     {},
		"mcp.md": {
			// Two published versions stand in for providers; examples/mcp has real ones.
			setup: running + "rollcall namespaces add prod\nrollcall users add weather --new-password-file admin-password\n" +
				`for v in 1.0.0 1.1.0; do echo '{"name": "weather", "version": "'$v'", "protocol": "mcp-sse", ` +
				`"backendEndpoints": [{"address": "10.0.0.7", "port": 8000}], "toolSpec": {"tools": [{"name": "get_alerts"}]}}' | ` +
				"rollcall mcp publish - || break; done\n",
		},
		"monitoring.md": {setup: running + "mkdir -p deploy/prometheus\n", skip: []string{"cd deploy"}},
		"moving.md": {
			setup: nacos +
				"echo app | rollcall config publish mapping/example.Greeter\necho x | rollcall config publish cipher-aes-db.properties\n",
			replace: []string{
				"10.0.0.1", "127.0.0.1", "10.0.0.2", "127.0.0.2", "/var/lib/rollcall", "data",
				"mirror all", "mirror all" + statusPort, "mirror status", "mirror status" + statusPort,
			},
			before: map[string]string{
				"mirror status": "until rollcall mirror status" + statusPort + "; do sleep 0.2; done",
				"--back":        "kill $!; wait $!",
			},
			skip: []string{"mirror resolve"}, // it needs a conflict
		},
		"nacos-users.md": {skip: []string{"docker "}}, // test/containers
		"outage.md": {
			setup:   fmt.Sprintf("echo 'notify: {targets: [{format: webhook, url: %q}]}' > rollcall.yaml\nrollcall serve --config rollcall.yaml\n", webhook),
			replace: []string{"sleep 2;", "until rollcall instances payments; do sleep 0.2; done;", "sleep 5;", "until [ -s caller.log ]; do sleep 0.2; done;"},
		},
		"operations.md": {replace: []string{"3f2a91", ""}},
		"ports.md": {
			needs: "openssl",
			setup: "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 " +
				"-keyout key.pem -out cert.pem && cp cert.pem ca.pem\n",
			replace: []string{"localhost", "127.0.0.1"},
		},
		"problems.md": {
			setup:   running + prod,
			replace: []string{"unsilence 3", "unsilence 1"},
			skip:    []string{"problems resolve", "silence --problem"}, // a problem takes minutes to open
		},
		"secrets.md": {
			setup: running + "rollcall namespaces add prod\nopenssl rand -hex 16 | rollcall users add shop --new-password-file -\nrollcall roles add shop shop\n" +
				"printf 'db:\\n  password: hunter2\\n' | rollcall config publish -n prod shop.yaml\nprintf 'a new password' > new-password\n",
			replace: []string{"--value-file -", "--value-file new-password"},
			needs:   "openssl",
		},
		"security.md": {
			setup: "head -c 48 /dev/urandom | base64 > nacos-key; printf 'a password of alice' > password\n",
			replace: []string{
				"rollcall login nacos", "rollcall login --password-file admin-password nacos",
				"users add alice", "users add alice --new-password-file password",
			},
		},
		"troubleshooting.md": {
			setup:   running + orders,
			replace: []string{"1796024277100_10.0.0.5_33506", "$(rollcall clients | awk '/grpc/ {print $1; exit}')"},
		},
	}
}

// testedElsewhere has the other pages with commands, and the tests that cover their topics.
var testedElsewhere = map[string]string{
	"getting-started.md": "testManual",
	"sites.md":           "testSitesDrill",
	"deploy.md":          "test/deployments",
	"render.md":          "testNginx and testRenderPage",
	"rotate.md":          "TestReplacement in test/deployments",
	"sdk.md":             "testSDKPage",
	"install.md":         "testGoInstall, and TestInstallationPage in release",
	"kubernetes.md":      "deploy/manual_test.go",
	"notifications.md":   "deploy/manual_test.go",
	"performance.md":     "bench/fleet",
}

// testTasks pastes the commands of the pages for tasks into a shell whose servers require a login.
// Unlike testManual, it checks exit codes and not output, because these pages show examples of a larger system.
func testTasks(t *testing.T, binary string) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses")
	}
	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhook.Close)
	// The terminal replaces 127.0.0.1 with an address of its own.
	known := tasks(strings.Replace(webhook.URL, "127.0.0.1", "localhost", 1))
	paths, err := filepath.Glob("../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	continuing := map[string]bool{}
	for _, task := range known {
		continuing[task.next] = true
	}
	for _, path := range paths {
		name := filepath.Base(path)
		task, ok := known[name]
		page := readPages(t, name)
		if task.until != "" {
			page, _, _ = strings.Cut(page, task.until)
		}
		commands := commandsOfPage(page)
		switch {
		case ok:
			if task.next != "" {
				commands = append(commands, commandsOfPage(readPages(t, task.next))...)
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				task.follow(t, binary, commands)
			})
		case len(commands) > 0 && !continuing[name] && testedElsewhere[name] == "":
			t.Errorf("no test pastes the commands of docs/%s: add the page to tasks", name)
		}
	}
}

var (
	codeBlock = regexp.MustCompile("(?s)```(sh|console)\n(.*?)```")
	comment   = regexp.MustCompile(`(^|\s+)# .*`)
	// foreign matches commands that would change the machine or reach another one.
	foreign = regexp.MustCompile(`^(kubectl|helm|systemctl|prometheus) |s3://|example\.com|--check-url`)
	// optional matches commands of programs that a machine may lack.
	optional = regexp.MustCompile(`\b(dig|jq|curl|openssl) `)
	// endless matches commands that run until the reader stops them, except for servers.
	endless = regexp.MustCompile(`^rollcall (register .*--beat|mirror all)`)
)

// commandsOfPage returns the commands in the code blocks of a page.
func commandsOfPage(page string) (commands []string) {
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		if strings.Contains(block[2], "<<") { // a here-document has several lines
			commands = append(commands, block[2])
			continue
		}
		for line := range strings.Lines(strings.ReplaceAll(block[2], "\\\n", "")) {
			command, prompted := strings.CutPrefix(strings.TrimSpace(line), "$ ")
			command = comment.ReplaceAllString(command, "")
			command = strings.TrimSuffix(command, " &&") // each step must succeed anyway
			if command != "" && (prompted || block[1] == "sh") {
				commands = append(commands, command)
			}
		}
	}
	return commands
}

func (task task) follow(t *testing.T, binary string, commands []string) {
	if task.needs != "" {
		tooltest.Path(t, task.needs)
	}
	term := newTerminal(t, binary)
	hosts := strings.NewReplacer("127.0.0.2", servertest.OwnHost(), "127.0.0.3", servertest.OwnHost())
	runAll := func(script string) {
		for command := range strings.Lines(script) {
			term.succeed(hosts.Replace(strings.TrimSpace(command)))
		}
	}
	runAll("set -o pipefail; umask 077; echo 'plum tree in winter' > admin-password\n" +
		"export ROLLCALL_AUTH=on ROLLCALL_ADMIN_PASSWORD_FILE=$PWD/admin-password ROLLCALL_USER=nacos ROLLCALL_PASSWORD_FILE=$PWD/admin-password\n" +
		task.setup)
	for _, command := range commands {
		command = strings.NewReplacer(task.replace...).Replace(command)
		command = strings.Replace(command, "serve --auth=off", "serve", 1)
		program := optional.FindStringSubmatch(command)
		skipped := slices.ContainsFunc(task.skip, func(part string) bool { return strings.Contains(command, part) })
		if skipped || foreign.MatchString(command) {
			t.Logf("skipped: %s", command)
			continue
		}
		if program != nil && !installed(program[1]) {
			t.Run(program[1], func(t *testing.T) { tooltest.Missing(t, program[1]) })
			continue
		}
		for part, script := range task.before {
			if strings.Contains(command, part) {
				delete(task.before, part)
				runAll(script)
			}
		}
		term.succeed(hosts.Replace(command))
	}
}

// succeed runs a command and checks its exit code. A command that keeps running goes to the background
// as the reader's other terminal. A server without --data-dir replaces the previous one, whose
// process is $server; the processes of the other servers are in the array $others.
func (term *terminal) succeed(command string) {
	t := term.t
	t.Helper()
	log := filepath.Join(t.TempDir(), "output")
	script := term.local.Replace(command)
	await := func(pattern string) string {
		return fmt.Sprintf("until grep -q %q %q; do kill -0 $! || break; sleep 0.1; done; kill -0 $!", pattern, log)
	}
	serves := strings.HasPrefix(command, "rollcall serve") && !strings.Contains(command, "--check")
	switch {
	case serves && strings.Contains(command, "--config rollcall.yaml --data-dir"): // a founder is ready only with the others
		script += " & others+=($!)"
	case serves && strings.Contains(command, "--data-dir"):
		script += " & others+=($!); " + await("^ready")
	case serves:
		script = `[ -z "$server" ] || { kill $server; wait $server; }; ` + script + " & server=$!; " + await("^ready")
	case endless.MatchString(command) && !strings.Contains(command, " & "):
		script += " & " + await(".")
	}
	if _, err := fmt.Fprintf(term.input, "{\n%s\n} </dev/null >%q 2>&1\necho $? >%[2]q.done\n", script, log); err != nil {
		t.Fatal(err)
	}
	var code string
	eventually(t, "this command has ended: "+command, func() bool {
		text, _ := os.ReadFile(log + ".done") // missing while the command runs
		code = strings.TrimSpace(string(text))
		return code != ""
	})
	output, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	differs := code == "3" && (strings.Contains(command, "--dry-run") || strings.Contains(command, "config diff"))
	takenBack := code == "1" && strings.Contains(string(output), "the rollout was rolled back")
	notListed := code == "1" && strings.HasPrefix(command, "rollcall why") && strings.Contains(string(output), "It was removed at")
	if code != "0" && !differs && !takenBack && !notListed {
		t.Errorf("%s\nexits with %s and prints\n%s", command, code, output)
	}
}

func installed(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}
