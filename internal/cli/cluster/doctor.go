package cluster

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// Thresholds of the checks.
const (
	expiresSoon = 14 * 24 * time.Hour  // a token
	oldKey      = 365 * 24 * time.Hour // a signing key
	clockOffset = 30 * time.Second     // sessions tolerate one minute, signatures 15 minutes
	grpcOffset  = 1000                 // what SDKs add to the port of HTTP
)

// doctor examines one server.
type doctor struct {
	*remote.Client
	server   *url.URL
	grpc     string // host:port
	dataDir  string
	account  string                         // the user whose login is to be explained
	resp     *http.Response                 // the answer of the health check
	offset   time.Duration                  // of the server's clock
	serves   bool                           // it answers requests
	problems func() (opsv1.Problems, error) // asks once
	guarded  bool                           // clients have to log in
}

func DoctorCommand(p *program.Process) *cobra.Command {
	var grpc, dataDir, account string
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check the setup for security risks, unreachable ports and expiring credentials",
		Long: `Check a server, and say what to do about each finding. Run doctor on a client's machine, so that
it also tests the network path.

The checks cover services that are down, harmful configuration versions, authentication, company
login, passwords, keys, tokens, members, disks, the audit trail, backups, certificates, ports,
proxies and clocks. On the server's machine, add --data-dir to also check the file permissions.

Only administrators see keys and tokens. The exit code is 1 if a finding needs action.`,
		Example: `  rollcall doctor --server registry.example:8848 --user nacos --password-file ~/.password
  rollcall doctor --data-dir /var/lib/rollcall --json`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&grpc, "grpc", "", "The `host:port` at which Nacos 2.x and 3.x SDKs reach the server, or off.\nDefault: the port of --server plus 1000.")
	cmd.Flags().StringVar(&dataDir, "data-dir", "", "The server's data `directory`. Use it only on the server's machine.")
	cmd.Flags().StringVar(&account, "account", "", "Explain how the user with this `name` logs in, or why the login is refused.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, _ []string) error {
		d := &doctor{Client: c, server: c.Server(), grpc: grpc, dataDir: dataDir, account: account}
		findings := d.examine(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := c.Show(findings, func(w io.Writer) { printFindings(w, findings) }); err != nil {
			return err
		}
		return exitError(findings)
	})
}

// examine runs the checks. If the server does not answer or is starting, it checks only its files.
func (d *doctor) examine(ctx context.Context) []finding {
	d.problems = sync.OnceValues(func() (opsv1.Problems, error) { return d.askProblems(ctx) })
	checks := []struct {
		name string
		run  probe
	}{
		{"server", d.checkServers},
		{generalCheck, one(d.checkProblems)},
		{"authentication", one(d.checkAuthentication)},
		{"password", one(d.checkPassword)},
		{"signing key", one(d.checkSigningKey)},
		{"tokens", one(d.checkTokens)},
		{"creators", one(d.checkCreators)},
		{"logins", fixed()},
		{"company login", d.checkProviders},
		{"members", d.needsProblems(d.checkMembers)},
		{"nacos-generation", one(d.checkGeneration)},
		{"disk", d.needsProblems(fixed(fine("the disk is writable and has free space")))},
		{"audit trail", fixed()},
		{"configurations", d.needsProblems(d.checkConfigs)},
		{"backups", d.checkBackups},
		{"certificate", one(d.checkCertificate)},
		{"gRPC port", one(d.checkGRPC)},
		{"HTTP/2", one(d.checkHTTP2)},
		{"clock", one(d.checkClock)},
		{"data directory", one(d.checkDataDir)},
	}
	var findings []finding
	for _, check := range checks {
		if !d.serves && check.name != "server" && check.name != "data directory" {
			continue
		}
		for _, f := range d.withProblems(check.name, check.run(ctx)) {
			f.Check = cmp.Or(f.Check, check.name)
			if f.Result != "" {
				findings = append(findings, f)
			}
		}
	}
	return findings
}

// checkServers tries the given servers in turn. The other checks examine the first one that serves requests.
func (d *doctor) checkServers(ctx context.Context) (findings []finding) {
	for i, server := range d.Servers {
		d.server = server
		findings = append(findings, d.checkServer(ctx))
		if d.serves {
			d.Servers = d.Servers[i:]
			break
		}
	}
	return findings
}

func (d *doctor) checkServer(ctx context.Context) finding {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, d.server.JoinPath("/readyz").String(), http.NoBody)
	if err != nil {
		return action("Correct --server.", "%v", err)
	}
	sent := time.Now()
	resp, err := d.HTTP.Do(req)
	if err != nil {
		return action("Check the server, the address and the firewalls between them.", "%v", d.ExplainHTTPError(ctx, d.server, err))
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, remote.MaxErrorText)) // a partial text will do
	if err := d.ProxyRefusal(d.server, resp, text); err != nil {
		return action("Check the proxy and the server.", "%v", err)
	}
	if date, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
		middle := sent.Add(time.Since(sent) / 2)
		d.offset = date.Sub(middle)
	}
	// A member that load balancers should avoid still answers, and can say why.
	avoided := resp.StatusCode == http.StatusServiceUnavailable && resp.Header.Get(opsv1.StateHeader) == opsv1.StateAvoided
	d.resp = resp
	d.serves = avoided || resp.StatusCode != http.StatusServiceUnavailable
	const seeMembers = "`rollcall members` shows the state of each member, and what to do."
	if avoided {
		return action(seeMembers, "%s is not ready: %s", d.server, text)
	}
	if resp.Header.Get(opsv1.StateHeader) == opsv1.StateWaiting {
		manual := d.server.JoinPath("/docs/backups.md").String() + "#servers-that-wait-or-hold"
		return action("For the next steps, see "+manual, "%s: %s", d.server, text)
	}
	if resp.StatusCode != http.StatusOK {
		return action("See the server's log.", "%s answers %s: %s", d.server, resp.Status, strings.TrimSpace(string(text)))
	}
	if warning, ok := strings.CutPrefix(string(text), "ok; "); ok {
		return action(seeMembers, "%s is ready, but %s", d.server, warning)
	}
	return fine("%s is ready", d.server)
}

func (d *doctor) checkClock(context.Context) finding {
	if offset := d.offset.Abs(); offset > clockOffset {
		return action("Synchronize both clocks with NTP.", "the clocks of the server and this machine differ by %s, so signed requests and sessions can fail", offset.Round(time.Second))
	}
	return fine("the clocks of the server and this machine agree")
}

// checkDataDir looks for files that other users of the machine may read: they hold keys.
func (d *doctor) checkDataDir(context.Context) finding {
	if d.dataDir == "" {
		return finding{}
	}
	for _, name := range []string{".", "raft", "history"} {
		path := filepath.Join(d.dataDir, name)
		info, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) && name != "." {
			continue
		}
		if err != nil {
			return action("Correct --data-dir.", "%v", err)
		}
		if runtime.GOOS == "windows" { // Go reports 0777 for every folder there
			return note("Look at them with icacls.", "the permissions of %s are not checked on Windows", d.dataDir)
		}
		if mode := info.Mode().Perm(); mode&0o077 != 0 {
			return action("Restrict access: chmod -R go-rwx "+d.dataDir, "other users of this machine can access %s (%s), "+
				"and the data directory contains keys and password hashes", path, mode)
		}
	}
	return fine("only the owner can read %s", d.dataDir)
}
