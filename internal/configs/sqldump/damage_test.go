package sqldump

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestEachPrefixOfADumpIsRefused(t *testing.T) {
	whole, err := os.ReadFile("testdata/mysqldump.sql")
	if err != nil {
		t.Fatal(err)
	}
	withoutComments := regexp.MustCompile(`(?m)^--.*\n`).ReplaceAll(whole, nil)
	for end, dump := range map[string][]byte{"-- Dump completed": whole, "SET TIME_ZONE=@OLD": withoutComments} {
		for size := 0; size < bytes.LastIndex(dump, []byte(end)); size += 7 {
			if _, err := Read(bytes.NewReader(dump[:size]), Options{}); err == nil {
				t.Fatalf("a dump that ends with %q is accepted", dump[size-60:size])
			}
		}
		if _, err := Read(bytes.NewReader(dump), Options{}); err != nil {
			t.Error(err)
		}
	}
}

func TestSignsOfAnIncompleteDump(t *testing.T) {
	const heading = "-- MySQL dump 10.13  Distrib 9.6.0\n"
	const row = insert + "('a','G','x');\n"
	for sql, sign := range map[string]string{
		heading + row: "line 1 is a mysqldump header",
		heading + row + heading + "-- Dump completed":         "line 1 is a mysqldump header",
		heading + insert + "('a','G','\n-- Dump completed');": "line 1 is a mysqldump header",
		"LOCK TABLES config_info WRITE;\n" + row:              "line 1 locks",
		"BEGIN;\n" + row:                                      "no COMMIT",
		"START TRANSACTION;\n" + row:                          "no COMMIT",
		insert + "('a','G','x')":                              "before its semicolon",
		row + "INSERT INTO his_config_info VALUES (1":         "begins in line 2",
		heading + row + "-- Dump completed\r\n":               "",
		"BEGIN;" + row + "COMMIT":                             "",
		row + "SET FOREIGN_KEY_CHECKS = 1":                    "",
	} {
		_, err := Read(strings.NewReader(sql), Options{})
		incomplete, refused := errors.AsType[*IncompleteError](err)
		if sign == "" && err != nil || sign != "" && (!refused || !strings.Contains(incomplete.Sign, sign)) {
			t.Errorf("%q: got %v, want %q", sql, err, sign)
		}
		d, err := Read(strings.NewReader(sql), Options{AcceptIncomplete: true})
		if err != nil || len(d.Configs) != 1 || refused != (d.Incomplete != nil) {
			t.Errorf("%q, accepted: got %+v, %v", sql, d, err)
		}
	}
}

func TestMD5ChoosesTheReading(t *testing.T) {
	row := func(name, written, md5Of string) string {
		return fmt.Sprintf("INSERT INTO config_info (md5,data_id,group_id,content) VALUES ('%s','%s','G','%s');\n", catalog.Sum(md5Of), name, written)
	}
	for _, test := range []struct{ written, md5Of, want string }{
		{`name=\u8ba2 it''s`, `name=\u8ba2 it's`, `name=\u8ba2 it's`},
		{`a\\d\n`, "a\\d\n", "a\\d\n"},
		{`a\\d\n`, `a\\d\n`, `a\\d\n`},
		{`a\\d\n`, "older", "a\\d\n"},
		{"a\r\nb", "a\r\nb", "a\r\nb"},
		{"a\r\nb", "a\nb", "a\nb"},
		{"\\d\r\nb", "\\d\nb", "\\d\nb"},
	} {
		if got := describe(strings.NewReader(row("a", test.written, test.md5Of))); got != "public/a="+test.want {
			t.Errorf("%q with the md5 of %q: got %q", test.written, test.md5Of, got)
		}
	}
	d, err := Read(strings.NewReader(row("a", `\d`, `\d`)+row("edited", `\w`, "older")), Options{})
	if err != nil || len(d.Notes) != 2 || !strings.Contains(d.Notes[1], "G/edited (line 2) may have lost") {
		t.Errorf("a row without a fitting md5: got %+v, %v", d, err)
	}
}

func TestTwins(t *testing.T) {
	const sql = `INSERT INTO config_info (data_id,group_id,tenant_id,content,gmt_modified) VALUES ('a','G','','1','2025-01-02'),` +
		`('a','G','public','2',NOW()),('b','G','public','4',NULL),('b','G','','3',NULL),('c','H','','5',NULL),('p','G','prod','6',NULL);`
	_, err := Read(strings.NewReader(sql), Options{})
	twins, ok := errors.AsType[*TwinsError](err)
	if !ok || len(twins.Pairs) != 2 || !strings.Contains(twins.Pairs[0], `tenant_id "" in line 1, 1 bytes, changed 2025-01-02`) {
		t.Fatalf("got %#v", err)
	}
	for o, want := range map[Options]string{{Namespace: "prod"}: "6", {Group: "H"}: "5", {Prefer: EmptySide}: "1356", {Prefer: PublicSide}: "2456"} {
		d, err := Read(strings.NewReader(sql), o)
		if err != nil {
			t.Fatalf("%+v: %v", o, err)
		}
		got := ""
		for _, c := range d.Configs {
			got += c.Content
		}
		if got != want {
			t.Errorf("%+v: got the contents %s, want %s", o, got, want)
		}
	}
}

func TestKindsOfFiles(t *testing.T) {
	const sql = insert + "('a','G','x');"
	gzipped := func(text string) string {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		_, _ = w.Write([]byte(text))
		_ = w.Close()
		return b.String()
	}
	zipped := func(text string, names ...string) string {
		var b bytes.Buffer
		w := zip.NewWriter(&b)
		for _, name := range names {
			entry, _ := w.Create(name)
			_, _ = entry.Write([]byte(text))
		}
		_ = w.Close()
		return b.String()
	}
	const read, notADump = "public/a=x", "not a dump"
	for name, test := range map[string]struct{ file, want string }{
		"text":                   {sql, read},
		"gzip":                   {gzipped(sql), read},
		"ZIP":                    {zipped(sql, "nacos.sql", "__MACOSX/._nacos.sql"), read},
		"ZIP of a folder":        {zipped(sql, "backup/nacos.sql"), read},
		"an export":              {zipped(sql, "G/nacos.sql", ".metadata.yml"), notADump},
		"a configuration in SQL": {zipped("SELECT 1", "G/query.sql"), notADump},
		"YAML":                   {"a: 1", notADump},
		"nothing":                {"", "it is empty"},
		"xz":                     {"\xfd7zXZ\x00", "compressed with xz"},
		"tar":                    {gzipped(strings.Repeat("\x00", 257) + "ustar"), "tar file"},
		"ANSI":                   {`/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO,ANSI' */;INSERT INTO "config_info" ("data_id","group_id","content") VALUES ('a','G','x');`, read},
		"Navicat for PostgreSQL": {`DROP TABLE IF EXISTS "public"."config_info";`, "PostgreSQL"},
		"pg_dump":                {"--\n-- PostgreSQL database dump\n--\n\\restrict x\nCOPY public.config_info", "dump of PostgreSQL"},
		"SQL Server":             {"INSERT INTO [dbo].[config_info] VALUES (1);", "SQL Server"},
	} {
		dump, _, err := Open("-", strings.NewReader(test.file))
		got := notADump
		if err != nil {
			got = err.Error()
		} else if dump != nil {
			got = describe(dump)
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
