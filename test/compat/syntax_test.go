//go:build unix

package compat

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// sample is a content of a type.
type sample struct{ typ, content string }

// passwords are values that people write without quotes.
var passwords = []string{
	"@db@2024", "@abc", "@project.version@", "!Summer24", "!", "!!", "! x", "*abc", "&abc", "&abc def", "%abc", "`abc", "#abc", "a #b", "a#b", "a: b", "a:b",
	"{abc", "{abc}", "[abc", "abc]", "${a:b}", "${a: b}", "|abc", ">abc", "'abc", `"abc`, `"a\d"`, `"a\'"`, `"a\/"`, "'a'b", "- a", "-a", "? a", "?a", ":a", "=", "<<", "~",
	"0x", "0x_", "0b_", "._", "1_", "08", "1:30", "1e", "1e400", "2024-13-45", "*", "*.*", "*/5 * * *", "0 0 * * *", "a@b@c", "中文：值", "a\tb", "a\t", `"a"` + "\t",
	`"\uD83D\uDE00"`, `"\ud83d"`, `"\u12"`, "😀", "!!str 1", "!!int abc", "!!int 12", "!!float 1", "!!bool maybe", "!!set {a}", "!!map [a]", "!!java.util.Date {}",
	"[a,\tb]", "{a:\tb}", "{a:b}", "[a:b]", "[http://h/?a=1]", "{a: 1,}", "[a,,b]", "[::1]", "[::1]:80",
}

var documents = []string{
	"a:\tb", "a:\t\n  b: 1", "a: 1\n\t\nb: 2", "a: 'x'\n\t\nb: 2", "a: 1\t# note", "# a\tb\na: 1", "-\ta", "a\t: b", "a:\n\tb: 1", "a: [\n\tb\n]", "a: |\n  x\ty\n  \tz",
	"sql: |\n  \tselect 1", "a:\n  sql: >-\n    \tselect 1\n    from t\n  b: 1", "sql: |\n\tselect 1",
	"a: &默认 1\nb: *默认", "a: &数据 {x: 1}\nb: &缓存 {y: 1}\nc:\n  <<: [*数据, *缓存]", "a: &默认 1\nb: *其他", "a: &a.b 1\nb: *a.b", "a: &a+b 1\nb: *a+b", "a: &a [*a]",
	"on: 1\nyes: 2", "1: a\n01: b", "1: a\n0x1: b", "1: a\n'1': b", "1.0: a\n1.00: b", "a: 1\n'a': 2", "~: 1\nnull: 2", "on: 1\n'on': 2", "y: 1\nyes: 2", "2024-01-01: a\n'2024-01-01': b",
	"rules:\n- !SHARDING\n  tables: {}", "a:\n  <<: 1", "a: &a {x: 1}\nb:\n  <<: *a\n  x: 2", "%YAML 1.2\n---\na: 1", "%TAG ! tag:example.com,2000:\n---\na: !b 1",
	"a: 1\n---\na: 2\n...\n", "timeout:30", "server:\n  port：8080", "<<<<<<< HEAD\na: 1\n=======\na: 2\n>>>>>>> main",
	strings.Repeat("[", 50) + strings.Repeat("]", 50), strings.Repeat("[", 51) + "a" + strings.Repeat("]", 51), strings.Repeat("[", 60) + strings.Repeat("]", 60),
}

const (
	applicationYAML = `# 订单服务
server:
  port: 8080
spring:
  datasource: &db
    url: jdbc:mysql://db:3306/shop?useSSL=false
    password: "p\u00e4ss" # quoted
  profiles: [dev, 'eu-1']
replica:
  <<: *db
routes:
  - id: orders
    filters:
      - StripPrefix=1
    limits: {rate: 10, burst: ${burst}}
sql: |
  select 1
    from dual
`
	applicationProperties = "# C:\\users\n! \\u\na=1\r\nname = \\u4e2d\\u6587\npath:C:\\\\users\\\n    \\u00\\\n  41\rkey\\ 1 value\n\\\n#x\n"
)

// samples returns the listed contents, and seeded typing mistakes in two ordinary files.
func samples() (all []sample) {
	for _, value := range passwords {
		all = append(all, sample{"yaml", "db:\n  password: " + value + "\n  user: app\n"})
	}
	for _, document := range documents {
		all = append(all, sample{"yaml", document + "\n"}, sample{"yaml", strings.ReplaceAll(document+"\n", "\n", "\r\n")})
	}
	random := rand.New(rand.NewPCG(1, 2))
	mistype := func(text, keys string) string {
		chars := []rune(text)
		typed := []rune(keys)
		at := random.IntN(len(chars))
		if random.IntN(4) == 0 {
			return string(chars[:at]) + string(chars[at+1:])
		}
		return string(chars[:at]) + string(typed[random.IntN(len(typed))]) + string(chars[at:])
	}
	valid := strings.Replace(applicationYAML, "${burst}", "20", 1)
	for range 5000 {
		const keys = "\\\\\\u\n\r #!=:"
		all = append(all,
			sample{"yaml", mistype(valid, " \t\t\n:：-#!@&*%'\"\\[]{},|>?`中")},
			sample{"properties", mistype(mistype(applicationProperties, keys), keys)})
	}
	return append(all, sample{"yaml", applicationYAML})
}

// TestSyntaxAgreesWithJava compares the syntax check with the YAML reader of Spring Boot, which uses
// SnakeYAML, and with java.util.Properties. What they cannot read must get an error or a warning,
// and what they read must not get an error.
func TestSyntaxAgreesWithJava(t *testing.T) {
	all := samples()
	verdicts := readWithJava(t, all)
	for i, s := range all {
		err := syntax.Check(s.typ, "", s.content)
		_, refused := errors.AsType[*syntax.Error](err)
		switch readable := verdicts[i].failure == ""; {
		case readable && refused:
			t.Errorf("Java reads %q, and the check says: %v", s.content, err)
		case !readable && err == nil:
			t.Errorf("the check passes %q, and Java says: %.200s", s.content, verdicts[i].failure)
		case readable && err != nil && claimsFailure.MatchString(err.Error()):
			t.Errorf("Java reads %q, and the check warns: %v", s.content, err)
		}
	}
	t.Logf("compared %d contents", len(all))
}

// claimsFailure matches the warnings that say that Spring fails.
var claimsFailure = regexp.MustCompile(`Spring.*(cannot|refuses|does not know)`)

// javaVerdict has the properties that Java has read, as a map prints them, or why it has failed.
type javaVerdict struct{ properties, failure string }

// readWithJava returns a verdict for each sample. It skips the test if no Java SDK was chosen.
func readWithJava(t *testing.T, all []sample) []javaVerdict {
	if *sdks != "all" && !strings.Contains(*sdks, "java") {
		t.Skip("runs with -sdk all, or with a Java SDK")
	}
	for _, tool := range []string{"java", "mvn"} {
		tooltest.Path(t, tool)
	}
	src := filepath.Join(source(t, "java"), "syntax")
	paths := filepath.Join(t.TempDir(), "classpath")
	execute(t, "mvn", "-q", "-B", "-f", filepath.Join(src, "pom.xml"), "-Dmdep.outputFile="+paths, "dependency:build-classpath")
	classpath, err := os.ReadFile(paths)
	if err != nil {
		t.Fatal(err)
	}
	var input strings.Builder
	for _, s := range all {
		fmt.Fprintln(&input, s.typ, base64.StdEncoding.EncodeToString([]byte(s.content)))
	}
	java := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", strings.TrimSpace(string(classpath)), filepath.Join(src, "Readers.java"))
	java.Stdin = strings.NewReader(input.String())
	printed, err := java.Output()
	lines := strings.Split(strings.TrimRight(string(printed), "\n"), "\n")
	if err != nil || len(lines) != len(all) {
		t.Fatalf("Java gave %d answers for %d contents: %v", len(lines), len(all), err)
	}
	verdicts := make([]javaVerdict, len(all))
	for i, line := range lines {
		encoded, ok := strings.CutPrefix(line, "ok ")
		properties, err := base64.StdEncoding.DecodeString(encoded)
		if !ok || err != nil {
			verdicts[i].failure = line
			continue
		}
		verdicts[i].properties = string(properties)
	}
	return verdicts
}
