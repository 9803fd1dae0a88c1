package server

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// restoreObjections returns what a restore would replace. What every new server has does not count: the switches, the
// Nacos generation and the first administrator.
func (c *components) restoreObjections() (found []confirm.Objection, err error) {
	if c.log.IsClustered() {
		return nil, ops.ErrCluster
	}
	object := func(subject, what string) {
		found = append(found, confirm.Objection{Kind: confirm.ReplacedData, Subject: subject, Why: phrase.Plain("the backup would replace " + what)})
	}
	if usage := c.configState.Usage(); usage.Configs+usage.OldVersions > 0 {
		object("configurations", fmt.Sprintf("the configurations (%d) and their history", usage.Configs))
	}
	records, err := c.countRegistryRecords()
	if records["namespace"] > 0 {
		object("namespaces", fmt.Sprintf("the namespaces (%d)", records["namespace"]))
	}
	delete(records, "namespace")
	delete(records, "switches")
	if len(records) > 0 || len(c.mustRun.Since()) > 0 {
		object("services", fmt.Sprintf("the stored services (%d), persistent instances (%d), overrides and marks", records["service"], records["instance"]))
	}
	d := c.directory
	users, permissions := len(d.Users()), len(d.Permissions())
	credentials := len(d.MachineTokens()) + len(d.AccessKeys()) + len(d.Certificates())
	if users > 1 || permissions+credentials > 0 {
		object("accounts", fmt.Sprintf("the accounts (users: %d, permissions: %d, tokens, keys and certificates: %d), "+
			"unless the server keeps them because the backup is its own",
			users, permissions, credentials))
	}
	return found, err
}

// countRegistryRecords counts the lines that a backup has for the registry, by kind.
func (d *domains) countRegistryRecords() (map[string]int, error) {
	var lines bytes.Buffer
	for _, domain := range d.table.Only("") {
		if write := domain.FSM.Backup(); write != nil {
			if err := write(&lines); err != nil {
				return nil, err
			}
		}
	}
	records := map[string]int{}
	for decoder := json.NewDecoder(&lines); decoder.More(); {
		var record map[string]json.RawMessage
		if err := decoder.Decode(&record); err != nil {
			return nil, err
		}
		for kind := range record {
			records[kind]++
		}
	}
	return records, nil
}
