package compat

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/test/processtest"
)

// TestUpgradeWithFollower upgrades three members one by one, and then their follower site, while SDKs run at both sites.
func TestUpgradeWithFollower(t *testing.T) {
	all := needed(t, "go-v1", "go-v2", "node-2.6", "python-3.2", "java-1.4", "java-2.5")
	withPreviousRelease(t, all, func(programs prepared) {
		east := newFleet(t, programs, "ROLLCALL_SITE=east")
		west := east.newFollower("west")
		for _, kind := range east.applicationKinds(all) {
			east.deploy(kind, "east", account{})
		}
		for _, d := range all {
			west.deploy(applicationKind{d.name, func(service string, as account) *application { return west.startDriver(d, service, as) }}, "west", account{})
		}
		expectWorking := func(when string) {
			east.expectWorking(when)
			west.call()
			for _, a := range west.running {
				west.awaitListed(a)
				a.awaitGreeting(fmt.Sprint("version-", east.version))
			}
		}
		expectWorking("with the previous release")

		for _, site := range []*fleet{east, west} {
			for n, member := range site.members {
				member.Stop(syscall.SIGTERM)
				member.Binary = programs.Binary
				member.Start()
				member.Await()
				east.awaitMembers()
				expectWorking("after the upgrade of " + site.servers[n])
			}
			if removed := site.paste(t, "rollcall history -n prod --kind removed --json"); strings.Contains(removed, `"removed"`) {
				t.Errorf("the upgrade has removed instances: %s", removed)
			}
			// Upgraded members refuse a copy over existing content until their data is converted.
			east.paste(t, "echo from="+site.servers[0]+" | rollcall config publish copied.properties\n"+
				"echo from=nowhere | rollcall config publish -n prod copied.properties\n"+
				"rollcall config copy copied.properties --to-namespace prod --overwrite --accept hotfix")
			west.await(t, "rollcall config get -n prod copied.properties", site.servers[0])
		}
	})
}

// newFollower starts a site of the previous release that follows f. It shares the address and the certificate of the first member.
func (f *fleet) newFollower(site string) *fleet {
	const address = "10.0.0.1:18848"
	cert := f.path("secrets/cert.pem")
	server := processtest.New(f.t, "--listen", address, "--data-dir", f.t.TempDir(), "--tls-cert", cert, "--tls-key", f.path("secrets/key.pem"),
		"--tls-mode", "both", "--site", site, "--follow", "https://"+strings.Join(f.servers, ",https://"), "--site-ca", cert)
	server.Binary = f.programs.Commands[previousCommand][0]
	server.Env = []string{"ROLLCALL_AUTH=off"}
	server.Start()
	server.Await()
	operator := *f.production
	operator.servers = []string{address}
	operator.exports = "export ROLLCALL_CA_FILE=secrets/cert.pem ROLLCALL_SERVER=https://" + address + "\n"
	operator.await(f.t, "rollcall config get -n prod "+configGroup+"/"+fleetConfig, "greeting")
	return &fleet{production: &operator, t: f.t, programs: f.programs, members: []*processtest.Process{server}}
}
