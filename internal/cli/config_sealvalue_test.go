package cli

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestReplaceASealedValueWithoutAKey(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	for _, c := range []struct{ name, before, after string }{
		{"a.json", `{"password": "hunter2"}`, `{"password": "a\"<b"}`},
		{"a.xml", `<password>hunter2</password>`, `<password>a&#34;&lt;b</password>`},
		{"a.yaml", `url: "redis://:hunter2@host"`, `url: "redis://:a\"<b@host"`},
	} {
		w.pipe(c.before, "config publish "+c.name, exitOK)
		w.run("config seal "+c.name, exitOK)
		stored := w.run("config get "+c.name, exitOK).stdout
		old := regexp.MustCompile(`SEALED\(.*?\)`).FindString(stored)
		line := "config seal " + c.name + " " + old + " --value-file -"
		printed := w.pipe(`a"<b`, line, exitOK).stdout
		w.pipe(strings.Replace(stored, old, strings.TrimSpace(printed), 1), "config publish "+c.name, exitOK)
		w.wantContent(c.name+" --open", c.after)
		w.pipe("x", line, exitFailed, "does not have that sealed value")
	}
	w.pipe("x", "config seal a.json password --value-file -", exitFailed, "give the 'SEALED(…)' that the new value replaces")
}

func TestImportAtStartNamesTheRefusedConfiguration(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("git/G/a.yaml", "a: 1\n")
	w.write("git/G/b.yaml", "p: "+w.pipe("x", "config seal b.yaml p --value-file -", exitOK).stdout)
	got := run(t, Process{}, "serve", "--auth=off", "--listen", "127.0.0.1:0", "--data-dir", t.TempDir(), "--import-configs", filepath.Join(w.dir, "git"))
	if !strings.Contains(got.stderr, "public/G/b.yaml: line 1 has") {
		t.Errorf("got %+v", got)
	}
}

func TestRefusedReadNamesThePermissionForSealedValues(t *testing.T) {
	t.Parallel()
	admin := newWorkplace(t, withLogin).as("nacos")
	proxy := admin.addUser("proxy", "prod:*:*")
	admin.pipe("password: hunter2\n", "config publish a.yaml", exitOK)
	admin.run("config seal a.yaml", exitOK)
	for _, line := range []string{"render --config a.yaml -", "config watch --listen a.yaml"} {
		proxy.run(line, exitFailed, "prod:DEFAULT_GROUP:secret/a.yaml")
	}
}
