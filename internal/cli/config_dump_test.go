package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

const nacosDump = `INSERT INTO config_info (data_id, group_id, tenant_id, content, c_desc) VALUES
('shop.yaml', 'DEFAULT_GROUP', '', 'a: 1\n', 'the shop'),
('shop.yaml', 'DEFAULT_GROUP', 'prod', 'a: 2\n', NULL);
INSERT INTO tenant_info (kp, tenant_id, tenant_name) VALUES ('1', 'prod', '生产');
INSERT INTO config_info_beta VALUES (1);
`

func TestConfigImportDump(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	all := w.with("ROLLCALL_NAMESPACE=")
	w.write("nacos.sql", nacosDump)
	w.write("broken.sql", nacosDump+"INSERT INTO config_info SELECT * FROM other;")
	w.write("yaml.sql", nacosDump+"INSERT INTO config_info (data_id, group_id, content) VALUES ('b.yaml', 'G', 'a: [');")

	all.run("config import @broken.sql", exitFailed, "line 6", "nothing was imported")
	all.run("config import @yaml.sql", exitFailed, "(line 6) b.yaml", "--accept 'syntax ")
	all.run("config import --dry-run @nacos.sql", exitDiffers, "namespaces prod, public: 2 would be created")
	all.run("config import -n staging @nacos.sql", exitFailed, "only in [prod public]")
	w.run("config get shop.yaml", exitFailed)

	w.run("config import -n prod @nacos.sql", exitOK,
		"left out the namespace public", "gray releases are not imported", "created namespace prod (生产)", "namespace prod: 1 created")
	w.wantContent("shop.yaml", "a: 2\n")
	all.pipe(nacosDump, "config import -", exitOK, "1 created, 1 unchanged")
	all.run("config get shop.yaml", exitOK, "a: 1")
	w.pipe("a: 3", "config publish shop.yaml", exitOK)
	all.run("config import @nacos.sql", exitFailed, "prod/DEFAULT_GROUP/shop.yaml exists already")
}

func TestDefaultNamespaceDoesNotChangeADump(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t) // its default namespace is prod
	const insert = "INSERT INTO config_info (data_id, group_id, tenant_id, content) VALUES "
	w.write("all.sql", nacosDump)
	w.write("test.sql", insert+"('t.txt', 'DEFAULT_GROUP', 'test', 't');")
	w.write("prod.sql", insert+"('p.txt', 'DEFAULT_GROUP', 'prod', 'p');")

	w.run("config import @all.sql", exitUsage, "prod, public", "-n prod", "-n '*'")
	w.run("config import @test.sql", exitUsage, "ROLLCALL_NAMESPACE")
	w.write("client.yaml", "namespace: prod")
	w.with("ROLLCALL_NAMESPACE=").run("config import --client-config @client.yaml @test.sql", exitUsage, "-n prod")
	w.run("config get t.txt", exitFailed)
	w.run("config get shop.yaml", exitFailed)

	w.run("config import @prod.sql", exitOK, "namespace prod: 1 created")
	w.run("config import -n prod @test.sql", exitOK, "namespace prod: 1 created")
	w.run("config import -n * @all.sql", exitOK, "namespaces prod, public: 2 created")
}

func TestDumpInAFolderIsNoConfiguration(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("project/sql/nacos.sql", nacosDump)
	w.write("queries/report.sql", "SELECT * FROM config_info;\nINSERT INTO my_config_info (a) VALUES (1);")
	w.run("config import @project", exitFailed, "nacos.sql", "name the file itself", "--accept 'dump-in-folder ")
	w.run("config import -g G @project/sql", exitFailed, "name the file itself")
	w.run("config import -g G @queries", exitOK, "1 created")
	w.run("config import --force @project", exitOK, "1 created")
}

func TestServerStartsWithFirstConfigurations(t *testing.T) {
	t.Parallel()
	files := newWorkplace(t)
	files.write("nacos.sql", nacosDump)
	files.write("mounted/web.yaml", "b: 1")
	files.write("git/G/packed.txt", "c")
	files.run("config import @git", exitOK)
	files.run("config export @packed.zip", exitOK)
	sources := func(c *server.Config) {
		c.ImportConfigs = []string{filepath.Join(files.dir, "nacos.sql"), "prod=" + filepath.Join(files.dir, "mounted"), "dev=" + filepath.Join(files.dir, "packed.zip")}
	}
	data := servertest.WithDataDir(t.TempDir())

	w := newWorkplace(t, data, sources)
	w.wantContent("shop.yaml", "a: 2\n")
	w.wantContent("web.yaml", "b: 1")
	w.run("config get -n dev G/packed.txt", exitOK, "c")
	w.run("namespaces", exitOK, "生产", "dev")
	w.run("config delete web.yaml", exitOK)
	w.server.Stop(t)

	// Later starts neither read the files nor bring a deleted configuration back.
	files.remove("nacos.sql")
	w = newWorkplace(t, data, sources)
	w.run("config get web.yaml", exitFailed)
	w.wantContent("shop.yaml", "a: 2\n")
}

func TestConfigImportDoubtfulDump(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	const insert = "INSERT INTO config_info (data_id, group_id, tenant_id, content) VALUES "
	w.write("cut.sql", "-- MySQL dump 10.13\n"+insert+"('a', 'G', 'dev.1', 'x');")
	w.write("twins", insert+"('b', 'G', '', '1'), ('b', 'G', 'public', '2');")

	w.run("config import @cut.sql", exitFailed, "is incomplete", "Dump completed", "--accept 'truncated-dump cut.sql@1'")
	forced := w.run("config import --force @cut.sql", exitOK, "warning: the dump is incomplete", "1 created", "the namespace dev.1 could not be added")
	if strings.Contains(forced.stderr, "namespaces add") {
		t.Errorf("the advice is a command that fails: %s", forced.stderr)
	}
	w.run("config import --force @twins", exitFailed, "--prefer empty", `public/G/b: tenant_id "" in line 1`)
	w.run("config import --prefer public @twins", exitOK, "left out public/G/b", "1 created")
	w.run("config get G/b", exitOK, "2")
	w.pipe("", "config import -", exitFailed, "it is empty")
}
