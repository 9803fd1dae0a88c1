package mcp

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/mcp/jsonobject"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Delete deletes one version of an MCP server, or all if the target names none. An unknown version is no error. If the
// latest version goes, the last remaining one follows it. Services that were created for the deleted versions go too.
// So do those that a failed write or deletion has left, even if the server no longer exists.
func (d *Directory) Delete(ctx context.Context, caller *Caller, t Target) error {
	r, err := d.begin(ctx, caller, strings.Clone(t.Namespace))
	if err != nil {
		return err
	}
	var services []fixedService
	err = r.retry(func() (err error) {
		services, err = r.deleteVersions(t)
		return err
	})
	if err != nil {
		return err
	}
	for _, f := range services {
		if err := f.settle(f.match); err != nil {
			return err
		}
	}
	return nil
}

// PlanOf identifies an MCP server with its versions, in the order of its index; see package confirm.
func PlanOf(id string, versions []string) string { return confirm.PlanOf(id, versions) }

// DeletionObjections returns those to deleting versions of an MCP server. Deletions use Nacos's route, on which nobody can
// accept an objection, so the caller checks them, and sends the [PlanOf] what it has checked.
// shown is the name of the namespace for people.
func DeletionObjections(namespace, shown, name, latest string, versions []string) (found []confirm.Objection) {
	for _, version := range versions {
		what := "version " + version
		if version == latest {
			what += ", the latest,"
		}
		why := fmt.Sprintf("%s of the MCP server %s in the namespace %s would be deleted, with its tools and fixed addresses", what, name, shown)
		found = append(found, confirm.Objection{Kind: confirm.MCPDeletion, Subject: namespace + "/" + name + "@" + version, Why: phrase.Plain(why)})
	}
	return found
}

// deleteVersions deletes the configurations, and returns the services that are no longer needed.
func (r *request) deleteVersions(t Target) ([]fixedService, error) {
	x, err := r.find(auth.Write, t)
	if command.HasCode(err, command.ConfigNotFound) && t.Name != "" {
		return r.leftServices(t, err)
	} else if err != nil {
		return nil, err
	}
	if t.Name != "" && t.Name != x.name {
		return nil, errOtherName(x.id, t.Name)
	}
	if !r.isCurrent {
		return nil, r.store.ErrOutdated()
	}
	var versions []string
	for _, v := range x.versions {
		versions = append(versions, v.Text("version"))
	}
	if err := confirm.CheckPlan(t.IfPlan, PlanOf(x.id, versions)); err != nil { // the write has this index as its condition
		return nil, conflict(phrase.Of(err))
	}
	gone := *x
	isGone := func(v jsonobject.Object) bool { return t.Version == "" || v.Text("version") == t.Version }
	gone.versions = slices.DeleteFunc(slices.Clone(x.versions), func(v jsonobject.Object) bool { return !isGone(v) })
	x.versions = slices.DeleteFunc(x.versions, isGone)
	changes, err := r.deletions(x, t.Version)
	if err != nil {
		return nil, err
	}
	if len(changes) == 0 && len(gone.versions) == 0 {
		return r.unusedServices(&gone, x, t.Version)
	}
	if claim := r.store.Peek(claimKey(x.namespace, x.name)); len(x.versions) == 0 && claim.Live("") != nil && claim.Current.Content == indent(x.claim()) {
		x.claims = []catalog.Change{{Action: catalog.Delete, Key: claim.Key}}
	}
	if len(x.versions) > 0 && x.find(x.latest) < 0 {
		x.promote(x.versions[len(x.versions)-1].Text("version"), r.store.Now().UTC().Format(time.RFC3339))
		spec, err := r.peekSpec(x.specKey(x.latest))
		if err != nil {
			return nil, err
		}
		if spec != nil {
			x.summarize(spec)
		}
	}
	services, err := r.unusedServices(&gone, x, t.Version)
	if err != nil {
		return nil, err
	}
	write, err := r.prepare(x, catalog.MCPNote{Action: catalog.MCPDeleted, Version: strings.Clone(t.Version)}, changes)
	if err != nil {
		return nil, err
	}
	return services, r.write(write)
}

// leftServices returns the services that remain of a server that does not exist. If there are none, it returns notFound.
func (r *request) leftServices(t Target, notFound error) ([]fixedService, error) {
	if x, err := r.byName(t.Name); x != nil || err != nil {
		return nil, cmp.Or(err, notFound)
	}
	none := &index{namespace: r.namespace, id: derivedID(r.namespace, t.Name, 0), name: strings.Clone(t.Name)}
	services, err := r.unusedServices(none, none, t.Version)
	if err == nil && len(services) == 0 {
		return nil, notFound
	}
	return services, err
}

// deletions returns the deletions of the configurations of a version. If the index has no versions left, they include
// all other configurations with the server's ID, because Nacos loses versions from its index.
func (r *request) deletions(x *index, version string) (changes []catalog.Change, err error) {
	var found []*catalog.Config
	if len(x.versions) > 0 {
		found = append(found, r.store.Peek(x.specKey(version)))
		for i := range attachments {
			found = append(found, r.store.Peek(attachments[i].key(x.namespace, x.id, version)))
		}
	} else {
		found, err = r.store.SearchCurrent(r.ctx, configs.Query{Namespace: x.namespace, Group: AllGroups, DataID: x.id + "-*", Wildcards: true})
	}
	for _, c := range found {
		if c.Exists() && c.Key.IsMCP() && c.Key != x.key() {
			changes = append(changes, catalog.Change{Action: catalog.Delete, Key: c.Key})
		}
	}
	return changes, err
}

// unusedServices returns the services that were created for a version, or for all if that is empty or gone has the last one.
// It leaves out those to which a version of kept or another server of that name may refer. The caller must be allowed to change them.
func (r *request) unusedServices(gone, kept *index, version string) (services []fixedService, err error) {
	known, err := r.allNames()
	if err != nil || known.namesakes(kept) > 0 {
		return nil, err
	}
	unused := map[registry.ServiceKey]bool{}
	all, _ := r.naming.Services(r.namespace, EndpointGroup, 0, -1)
	isWhole := version == "" || len(gone.versions) > 0 && len(kept.versions) == 0
	for _, service := range all {
		if isOwnService(service, r.namespace, gone.name) && (isWhole || service == ownService(r.namespace, gone.name, version)) {
			unused[service] = true
		}
	}
	err = r.eachSpec(gone, func(_ string, spec jsonobject.Object) {
		if service, ok := backendService(spec, r.namespace); ok && isOwnService(service, r.namespace, gone.name) {
			unused[cloneService(service)] = true
		}
	})
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(unused, func(service registry.ServiceKey, _ bool) bool { return !isMarked(r.naming.Service(service)) })
	if len(unused) == 0 {
		return nil, nil
	}
	err = r.eachSpec(kept, func(_ string, spec jsonobject.Object) {
		service, _ := backendService(spec, r.namespace)
		delete(unused, service)
	})
	if err != nil {
		return nil, err
	}
	for _, service := range slices.SortedFunc(maps.Keys(unused), registry.ServiceKey.Compare) {
		if err := r.requireService(auth.Write, service); err != nil {
			return nil, err
		}
		services = append(services, fixedService{request: r, key: service, spec: gone.specKey(strings.TrimPrefix(service.Name, gone.name+"::"))})
	}
	return services, nil
}
