package notify

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// maxTargets limits the targets, each of which has a goroutine and a record in the log.
const maxTargets = 32

// Config says who is notified.
type Config struct {
	Targets    []Target `config:"notify.targets" scope:"leader" value:"target" help:"Webhooks and chats that are notified of problems, recoveries and configuration changes. Define them in the settings file. Give all members of a cluster the same targets."`
	ConsoleURL string   `config:"notify.console-url" scope:"member" value:"URL" help:"Address of the web console for the links in messages, such as https://rollcall.example.com." unset:"the advertised address of the member that sends"`
	Off        bool     `config:"notify.off" scope:"member" bare:"true" help:"Ignore notify.targets, so that a clone or a restore drill sends nothing to the chats of production."`
}

// Target is one receiver of notifications.
type Target struct {
	Name        string `config:"name" help:"Name in logs, problems and commands." unset:"the format, plus a number for duplicates"`
	Format      string `config:"format" enum:"webhook,dingtalk,feishu,wecom,slack" help:"Message format. The webhook format follows the Standard Webhooks specification."`
	URL         string `config:"url" value:"URL" help:"Address that messages are posted to."`
	URLFile     string `config:"url-file" value:"file" help:"File with the address, in place of url. It is read for each message."`
	Secret      string `config:"secret" help:"Secret that signs messages, for webhook, dingtalk and feishu. To rotate a webhook's secret, list both secrets, separated by a space."`
	SecretFile  string `config:"secret-file" value:"file" help:"File with the secret, in place of secret. It is read for each message."`
	HeadersFile string `config:"headers-file" value:"file" help:"File with extra request headers, one per line, such as Authorization: Bearer TOKEN. It is read for each message."`
	Language    string `config:"language" enum:"en,zh" help:"Language of the messages." unset:"en"`

	Namespaces         []string `config:"namespaces" value:"namespace" help:"Send only events from these namespaces. Use IDs, not display names. * matches any text. To include problems of Rollcall itself, list (server) or a single *." unset:"all"`
	ExceptNamespaces   []string `config:"except-namespaces" value:"namespace" help:"Do not send events from the namespaces with these IDs."`
	Applications       []string `config:"applications" value:"application" help:"Send only the problems of these applications. * matches any text. To include configuration changes, add config-changed to kinds. To include problems of Rollcall itself, add (server) to namespaces." unset:"all"`
	ExceptApplications []string `config:"except-applications" value:"application" help:"Send no problems of these applications."`
	Kinds              []string `config:"kinds" value:"kind" help:"Send only these kinds of problems. Add config-changed to include configuration changes. * matches any text, as in member-*." unset:"all"`
	ExceptKinds        []string `config:"except-kinds" value:"kind" help:"Do not send these kinds of problems. Add config-changed to exclude configuration changes."`
	Severities         []string `config:"severities" value:"severity" help:"Send only problems with these severities: critical, warning or note. To include configuration changes, add config-changed to kinds." unset:"critical and warning"`
	FrameworkKeys      bool     `config:"framework-keys" help:"Also report changes of the configurations that frameworks such as Dubbo write."`
}

// Validate returns all errors of the configuration. It reads no files.
func (c Config) Validate() error {
	var errs []error
	if c.ConsoleURL != "" && !isHTTPURL(c.ConsoleURL) {
		errs = append(errs, fmt.Errorf("notify.console-url: %q does not begin with http:// or https:// and a host", c.ConsoleURL))
	}
	if len(c.Targets) > maxTargets {
		errs = append(errs, fmt.Errorf("notify.targets: there are %d targets, and the limit is %d", len(c.Targets), maxTargets))
	}
	seen := map[string]bool{}
	for i, t := range c.named() {
		faults := t.faults()
		if seen[t.Name] {
			faults = append(faults, fmt.Sprintf("the name %q is already used by another target", t.Name))
		}
		seen[t.Name] = true
		for _, fault := range faults {
			errs = append(errs, fmt.Errorf("notify.targets: target %d: %s", i+1, fault))
		}
	}
	return errors.Join(errs...)
}

// CheckFiles reports the files of targets that cannot be read or have no usable content.
func (c Config) CheckFiles() error {
	var errs []error
	for i, t := range c.named() {
		if _, err := t.credentials(); err != nil {
			errs = append(errs, fmt.Errorf("notify.targets: target %d: %w", i+1, err))
		}
	}
	return errors.Join(errs...)
}

// named returns the targets that are in use, each with a name.
func (c Config) named() []Target {
	if c.Off {
		return nil
	}
	targets := slices.Clone(c.Targets)
	count := map[string]int{}
	for i := range targets {
		t := &targets[i]
		if t.Name != "" {
			continue
		}
		count[t.Format]++
		t.Name = t.Format
		if count[t.Format] > 1 {
			t.Name += "-" + strconv.Itoa(count[t.Format])
		}
	}
	return targets
}

func (t *Target) faults() (faults []string) {
	f, known := formats[t.Format]
	if !known {
		faults = append(faults, "format must be webhook, dingtalk, feishu, wecom or slack")
	}
	if (t.URL == "") == (t.URLFile == "") {
		faults = append(faults, "give either url or url-file")
	}
	switch {
	case t.Secret != "" && t.SecretFile != "":
		faults = append(faults, "give either secret or secret-file, not both")
	case known && !f.signs && t.Secret+t.SecretFile != "":
		faults = append(faults, t.Format+` messages are not signed, because the URL contains the credential; remove "secret" or "secret-file"`)
	}
	if err := t.check(credentials{url: t.URL, secret: t.Secret}); err != nil {
		faults = append(faults, err.Error())
	}
	if t.Language != "" && t.Language != "en" && t.Language != "zh" {
		faults = append(faults, fmt.Sprintf("language %q is neither en nor zh", t.Language))
	}
	return append(faults, t.filterFaults()...)
}

func (t *Target) language() language { return language(cmp.Or(t.Language, "en")) }
