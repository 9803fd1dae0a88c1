package sqldump

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"github.com/rollcall-registry/rollcall/internal/configs"
)

const insert = "INSERT INTO config_info (data_id, group_id, content) VALUES "

// describe returns the configurations of a dump, or the error.
func describe(r io.Reader) string {
	d, err := Read(r, Options{})
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, c := range d.Configs {
		all = append(all, fmt.Sprintf("%s/%s=%s", c.Key.Namespace, c.Key.DataID, c.Content))
	}
	return strings.Join(all, " ")
}

func TestStatements(t *testing.T) {
	const two = "INSERT INTO config_info (id, data_id, group_id, content) VALUES (1,'a','G','x'),(2,'b','G','y');"
	for name, test := range map[string]struct{ sql, want string }{
		"escapes":          {insert + `('a','G','\'''\"\\\n\r\t\Z\%\_\q;')`, "public/a=''\"\\\n\r\t\x1a\\%\\_q;"},
		"no escapes":       {`SET SESSION sql_mode='NO_BACKSLASH_ESCAPES';` + insert + `('a','G','c:\n\')`, `public/a=c:\n\`},
		"kinds of strings": {insert + `("a",N'G',_utf8mb4'x' "y"), (0x62,X'47',_binary 0xE8AEA2)`, "public/a=xy public/b=订"},
		"comments":         {"--x'\n# '\n/* '; */" + insert + "-- '\n('a','G','-- #/*')", "public/a=-- #/*"},
		"Nacos 1 without columns": {
			"insert config_info value (1,'a','G','x','md5',now(),CURRENT_TIMESTAMP,NULL,'ip','','dev',NULL,NULL,NULL,'text',NULL)", "dev/a=x",
		},
		"columns in another order": {
			"CREATE TABLE IF NOT EXISTS `config_info` (`content` text, n decimal(1,2), data_id char(9), KEY k (a,b)) COMMENT='config_info';" +
				"ALTER TABLE config_info ADD COLUMN group_id char(9) AFTER content, ADD INDEX i (n); INSERT INTO config_info VALUES ('x','G',-1.5,'a')",
			"public/a=x",
		},
		"SET and variables": {"SET @ns := 'dev', @old=@@sql_mode; INSERT INTO config_info SET data_id='a', group_id='G', tenant_id=@ns, content=CONCAT('x',@ns)", "dev/a=xdev"},
		"MariaDB's sandbox": {"/*!999999\\- enable the sandbox mode */ \n" + insert + "('a','G','x')", "public/a=x"},
		"a database":        {"USE nacos\nINSERT INTO `nacos`.`config_info` (data_id, group_id, content) VALUES ('a','G','x');" + insert + "('b','G','y')", "public/a=x public/b=y"},
		"REPLACE":           {two + "REPLACE INTO config_info (data_id, group_id, content) VALUES ('a','G','z')", "public/a=z public/b=y"},
		"IGNORE":            {two + "INSERT IGNORE INTO config_info (data_id, group_id, content) VALUES ('a','G','z')", "public/a=x public/b=y"},
		"ON DUPLICATE KEY":  {two + insert + "('a','G','z') ON DUPLICATE KEY UPDATE content=VALUES(content), md5=MD5(content)", "public/a=z public/b=y"},
		"UPDATE":            {two + "UPDATE config_info SET content=REPLACE(`content`,'x','xx'), md5='1' WHERE id=1 AND data_id IN ('a','b')", "public/a=xx public/b=y"},
		"UPDATE of md5":     {two + "UPDATE config_info SET md5=MD5(content) WHERE md5 IS NULL OR 1", "public/a=x public/b=y"},
		"DELETE":            {two + "DELETE FROM config_info WHERE data_id='a'", "public/b=y"},
		"TRUNCATE":          {two + "TRUNCATE TABLE config_info;" + insert + "('a','G','z')", "public/a=z"},
		"DROP":              {two + "DROP TABLE IF EXISTS other, config_info;" + insert + "('a','G','z')", "public/a=z"},
		"a procedure":       {"DELIMITER $$\nCREATE PROCEDURE p() BEGIN SELECT 1; END$$\nDELIMITER ;\n" + insert + "('a','G','x')", "public/a=x"},
		"twins of Nacos 3":  {"INSERT INTO config_info (data_id,group_id,tenant_id,content) VALUES ('a','G','','x'),('a','G','public','x')", "public/a=x"},
	} {
		if got := describe(strings.NewReader(test.sql + ";")); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	for sql, want := range map[string]string{
		insert + "('b','G','secret":                                   "does not end",
		insert + "('b','G','secret'":                                  "may be incomplete",
		insert + "('b','G','it's secret')":                            `")" is expected`,
		insert + "('b','secret')":                                     "2 values for 3 columns",
		insert + "('a','G','secret')":                                 "has the same unique key as the row in line 1",
		insert + "('b','G','secret \xb6\xa9')":                        "may be GBK",
		insert + "('b','G',LOAD_FILE('secret'))":                      "content is computed",
		insert + "('b','G','secret') " + insert + "('c','G','x')":     "end of the statement",
		"INSERT INTO users VALUES (1) " + insert + "('c','G','x')":    "a ; is missing",
		"INSERT INTO config_info SELECT * FROM other":                 `"VALUES" is expected`,
		`INSERT INTO "config_info" VALUES (1)`:                        "`rollcall import`",
		"UPDATE config_info SET content='secret' WHERE id=1":          "is not in the dump",
		"DELETE FROM config_info WHERE data_id LIKE 'a%'":             `"=" is expected`,
		"DELETE FROM config_info WHERE data_id='b' OR 1":              "end of the statement",
		"LOAD DATA INFILE 'rows' INTO TABLE config_info":              "not supported",
		"ALTER TABLE config_info DROP COLUMN effect":                  "renames or removes",
		"SOURCE more.sql":                                             "such as SOURCE",
		"SET standard_conforming_strings = on":                        "PostgreSQL",
		"USE other;" + insert + "('a','G','x');":                      "both have configurations",
		"/* secret":                                                   "comment does not end",
		"I\x00N\x00":                                                  "UTF-16",
		insert + "('b','G'," + strings.Repeat("CONCAT(", 99) + "'x')": "nested too deeply",
		"UPDATE config_info SET " + strings.Repeat("content=REPLACE(content,'x','"+strings.Repeat("x", 1000)+"'),", 3) + "md5=''": "more than 128 MiB",
	} {
		got := describe(strings.NewReader(insert + "('a','G','x');\n\n" + sql))
		if !strings.HasPrefix(got, "line 3: ") || !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%.80q: got %q, want line 3 and %q, and no content", sql, got, want)
		}
	}
	if _, err := Read(strings.NewReader("CREATE TABLE config_info (id int);"), Options{}); !errors.Is(err, ErrNoConfigs) {
		t.Errorf("a schema without data: got %v", err)
	}
}

// TestMysqldump reads what mariadb-dump wrote, in the forms in which people keep such a file.
func TestMysqldump(t *testing.T) {
	plain, err := os.ReadFile("testdata/mysqldump.sql")
	if err != nil {
		t.Fatal(err)
	}
	windows := bytes.ReplaceAll(plain, []byte("\n"), []byte("\r\n"))
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(windows)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(plain)
	_ = w.Close()
	for name, file := range map[string][]byte{"plain": plain, "CRLF": windows, "BOM": append([]byte("\ufeff"), plain...), "UTF-16": utf16, "gzip": packed.Bytes()} {
		d, err := Read(bytes.NewReader(file), Options{})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got strings.Builder
		for _, c := range d.Configs {
			fmt.Fprintf(&got, "%s %q %s %q", c.Key, c.Content, *c.Patch.Type, c.DataKey)
			for _, attribute := range []*string{c.Patch.App, c.Patch.Description, c.Patch.Tags} {
				if attribute != nil {
					got.WriteString(" " + *attribute)
				}
			}
			got.WriteString("\n")
		}
		fmt.Fprintln(&got, d.Namespaces)
		for _, s := range d.Skipped {
			fmt.Fprintln(&got, strings.Split(s.Name, " (")[0])
		}
		const want = `public/DEFAULT_GROUP/orders.yaml "# 订单\r\nname: 'it''s'\r\npath: \"C:\\\\logs\"\r\n" yaml "" shop 订单服务 core,web
7c1e52b4/SHOP/cipher-db.properties "c2VjcmV0" properties "a2V5"
unlisted/SHOP/a.json "{}" json ""
[{7c1e52b4 生产 live traffic} {empty Empty } {unlisted unlisted }]
public/DEFAULT_GROUP/blank
the table config_info_beta
the table his_config_info
`
		if got.String() != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, &got, want)
		}
	}
	if got := describe(bytes.NewReader(packed.Bytes()[:packed.Len()-20])); !strings.Contains(got, "cannot be read further") {
		t.Errorf("a truncated gzip file: got %.80q", got)
	}
}

func FuzzRead(f *testing.F) {
	dump, err := os.ReadFile("testdata/mysqldump.sql")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(dump))
	f.Add("SET @a='x';" + insert + "('a','G',CONCAT(@a,0x41)) ON DUPLICATE KEY UPDATE content=VALUES(content);DELETE FROM config_info WHERE data_id IN ('b')")
	f.Add("DELIMITER //\nALTER TABLE config_info ADD x int FIRST//UPDATE config_info SET content=REPLACE(content,'a','b')")
	f.Fuzz(func(t *testing.T, sql string) {
		d, err := Read(strings.NewReader(sql), Options{AcceptIncomplete: true})
		if err != nil {
			return
		}
		for _, c := range d.Configs {
			if configs.CheckKey(c.Key) != nil || !utf8.ValidString(c.Content) || c.Content == "" {
				t.Errorf("%q with the content %q cannot be stored", c.Key, c.Content)
			}
		}
	})
}
