package mcp

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/mcp/jsonobject"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Create creates an MCP server with its first version, and returns its ID. The name must be free.
func (d *Directory) Create(ctx context.Context, caller *Caller, s Submission) (id string, err error) {
	return d.submit(ctx, caller, &s, policy{creates: true})
}

// UpdateOptions are the choices of [Directory.Update].
type UpdateOptions struct {
	// Latest makes the version the latest one.
	Latest bool
	// ReplaceAddress makes a fixed address replace those that the version has. Otherwise it is added to them.
	ReplaceAddress bool
	// IfRevision, if set, must be the [Detail.Revision] of the version. Otherwise the error has the code ConfigConflict.
	IfRevision string
}

// Update adds a version to an MCP server, or overwrites one.
func (d *Directory) Update(ctx context.Context, caller *Caller, s Submission, opts UpdateOptions) error {
	_, err := d.submit(ctx, caller, &s, policy{overwrites: true, UpdateOptions: opts})
	return err
}

// Release is the call of a provider that starts. It creates the server or adds the version, and returns the server's ID.
// A further version becomes the latest only if it says so. A version that exists already must be equal to the released one.
func (d *Directory) Release(ctx context.Context, caller *Caller, s Submission) (id string, err error) {
	return d.submit(ctx, caller, &s, policy{creates: true, isRelease: true})
}

// policy has what differs between the calls that store a version.
type policy struct {
	creates, overwrites, isRelease bool
	UpdateOptions
}

// maxRetries limits how often a write starts again. Each retry means that another write of the same server has succeeded.
const maxRetries = 20

// errRaced is returned by an attempt whose index has changed since it was read.
var errRaced = errors.New("the index has changed")

// retry calls attempt until it is not overtaken by another write.
func (r *request) retry(attempt func() error) error {
	memory := r.memory
	for range 1 + maxRetries {
		r.memory = memory
		err := attempt()
		if !r.isCurrent && command.HasCode(err, command.ConfigConflict) {
			return r.store.ErrOutdated()
		}
		if !errors.Is(err, errRaced) {
			return err
		}
		r.isCurrent = r.store.Sync(r.ctx)
	}
	return errBusy()
}

func errBusy() error {
	return command.Refusal(command.Unavailable, "", "", phrase.New("mcp-busy", "too many clients are changing this MCP server at once; try again",
		"同时修改该 MCP 服务的客户端太多，请重试。"))
}

func (d *Directory) submit(ctx context.Context, caller *Caller, s *Submission, p policy) (id string, err error) {
	r, err := d.begin(ctx, caller, strings.Clone(s.Namespace))
	if err != nil {
		return "", err
	}
	draft, err := r.parse(s, p.isRelease)
	if err != nil {
		return "", err
	}
	if p.isRelease {
		p.Latest = draft.spec.Child("versionDetail").Get("is_latest") == "true"
	}
	fixed := fixedService{request: r, key: ownService(r.namespace, draft.name, draft.version)}
	var x *index
	err = r.retry(func() (err error) {
		if x, err = r.indexFor(draft, p); err != nil {
			return err
		}
		fixed.spec = x.specKey(draft.version)
		return r.storeVersion(x, draft, p, &fixed)
	})
	if err != nil {
		fixed.withdraw(err)
		return "", err
	}
	return x.id, nil
}

// indexFor returns the index that a draft goes into, if the caller may write it. For a new server it has no versions.
func (r *request) indexFor(d *draft, p policy) (*index, error) {
	claim := r.store.Peek(claimKey(r.namespace, d.name)).Live("") // before the name is found to be free
	withID, err := r.byID(d.id)
	if err != nil {
		return nil, err
	}
	x := withID
	if x == nil || d.name != "" && x.name != d.name {
		if x, err = r.byName(d.name); err != nil {
			return nil, err
		}
	}
	switch {
	case x == nil && p.creates:
		return r.newIndex(d, claim)
	case x == nil && withID == nil:
		return nil, r.errNoServer(auth.Write, Target{Name: cmp.Or(d.name, d.id)}, derivedID(r.namespace, d.name, 0))
	case x == nil:
		x = withID
	}
	if err := r.require(auth.Write, x.key()); err != nil {
		return nil, err
	}
	switch {
	case p.creates && !p.isRelease:
		return nil, conflict(phrase.New("mcp-exists", "the MCP server %{name}.80q exists already; update it instead", "MCP 服务“{name}”已存在，请改为更新它。", x.name))
	case withID != nil && d.name != "" && withID.name != d.name:
		return nil, errOtherName(d.id, d.name)
	}
	return x, nil
}

func conflict(why phrase.Phrase) error { return command.Refusal(command.ConfigConflict, "", "", why) }

func errOtherName(id, name string) error {
	return conflict(phrase.New("mcp-other-name", "the MCP server with the ID %{id}s is not named %{name}.80q, and cannot be renamed; correct or omit the ID",
		"ID 为 {id} 的 MCP 服务不叫“{name}”，而且不能改名。请更正或省略 ID。", id, name))
}

// newIndex returns the index for a name that is free. It never replaces a configuration, not even a damaged index.
func (r *request) newIndex(d *draft, claim *catalog.Version) (*index, error) {
	x := &index{namespace: r.namespace, id: d.id, name: d.name}
	if d.name == "" {
		return nil, missing(serverParam + ".name")
	}
	if d.id != "" && !catalog.IsUUID(d.id) {
		return nil, invalid("id", phrase.New("mcp-id-invalid", "the ID %{id}.80q is no UUID; omit it, and the server chooses one",
			"ID“{id}”不是 UUID。省略它，服务端会自动生成。", d.id))
	}
	for attempt := 0; d.id == "" && (x.id == "" || r.isTaken(x)); attempt++ {
		x.id = derivedID(r.namespace, d.name, attempt)
	}
	if err := cmp.Or(r.require(auth.Write, x.key()), checkNewName(d.name)); err != nil {
		return nil, err
	}
	if d.id != "" && r.isTaken(x) {
		return nil, invalid("id", phrase.New("mcp-id-taken", "another MCP server has the ID %{id}s; omit it, and the server chooses one",
			"另一个 MCP 服务已使用 ID {id}。省略它，服务端会自动生成。", d.id))
	}
	x.claims = r.claimName(x, claim)
	return x, r.store.CheckAbsence(x.key(), r.isCurrent)
}

// claimName returns the changes that let only one of several requests create a server of one name. Those that use the derived ID
// write the same index. Any other publishes the name's claim, which is a condition for all.
func (r *request) claimName(x *index, claim *catalog.Version) []catalog.Change {
	change := catalog.Change{Action: catalog.Delete, Key: claimKey(x.namespace, x.name), IfVersion: new(int64(0))}
	if claim != nil { // the configurations of its server were deleted one by one
		change.IfVersion = new(claim.Number)
	}
	derived := &index{namespace: x.namespace, id: derivedID(x.namespace, x.name, 0), name: x.name}
	if x.id == derived.id {
		return []catalog.Change{change}
	}
	own := x.publish(change.Key, x.claim())
	own.IfVersion = change.IfVersion
	if r.isTaken(derived) {
		return []catalog.Change{own}
	}
	return []catalog.Change{own, {Action: catalog.Delete, Key: derived.key(), IfVersion: new(int64(0))}}
}

// isTaken reports whether the ID of a new index belongs to something else. A server of the same name has just been created
// by another request, which the condition of the write detects.
func (r *request) isTaken(x *index) bool {
	v := r.store.Peek(x.key()).Live("")
	return v != nil && NameOf(v.Content) != x.name
}

// storeVersion writes a draft and the index that lists it.
func (r *request) storeVersion(x *index, d *draft, p policy, fixed *fixedService) error {
	exists := x.stored != nil && r.store.Peek(x.specKey(d.version)).Live("") != nil
	if exists && !p.overwrites {
		return r.repeatRelease(x, d)
	}
	if err := checkNewVersion(d.version); err != nil && !exists {
		return err
	}
	spec := d.specFor(x)
	now := r.store.Now().UTC().Format(time.RFC3339)
	if x.stored == nil {
		spec = spec.With("versionDetail", spec.Child("versionDetail").With("release_date", jsonobject.Quote(now)).String())
	}
	note := catalog.MCPNote{Version: d.version}
	if p.Latest && x.stored != nil && x.latest != d.version {
		note.Action = catalog.MCPMadeLatest
	}
	x.add(d.version)
	if p.Latest || x.stored == nil {
		x.promote(d.version, now)
	}
	if x.latest == d.version {
		x.summarize(spec)
	}
	if len(x.versions) > maxVersions && !exists {
		return command.Refusal(command.LimitExceeded, "", "", phrase.New("mcp-too-many-versions",
			"the MCP server %{name}.80q has %{limit}d versions, which is the limit; delete old ones with `rollcall mcp delete NAME VERSION`",
			"MCP 服务“{name}”已达到 {limit} 个版本的上限，请用 `rollcall mcp delete NAME VERSION` 删除旧版本。", x.name, maxVersions))
	}
	changes := []catalog.Change{x.publish(x.specKey(d.version), spec.String())}
	for i := range attachments {
		key := attachments[i].key(x.namespace, x.id, d.version)
		switch {
		case d.attached[i] != "" && key.Group == catalog.MCPToolsGroup:
			tools, err := r.toolChanges(x, d)
			if err != nil {
				return err
			}
			changes = append(changes, tools...)
		case d.attached[i] != "":
			changes = append(changes, x.publish(key, d.attached[i]))
		case r.store.Peek(key).Exists():
			changes = append(changes, catalog.Change{Action: catalog.Delete, Key: key})
		}
	}
	if p.IfRevision != "" {
		if err := r.numbersOf(x, d.version).require(p.IfRevision, changes); err != nil {
			return err
		}
	}
	write, err := r.prepare(x, note, changes)
	if err != nil {
		return err
	}
	if d.fixed == nil {
		return r.write(write)
	}
	return fixed.commit(write, d.fixed, !exists || p.ReplaceAddress)
}

// repeatRelease accepts the release of a stored version if it changes nothing. It lists the version if the index has lost it.
func (r *request) repeatRelease(x *index, d *draft) error {
	switch isStored, err := r.isStored(x, d); {
	case err != nil:
		return err
	case !isStored:
		return conflict(phrase.New("mcp-version-exists",
			"version %{version}.80q of the MCP server %{name}.80q exists already, with another specification, other tools or a fixed address; release a new version",
			"MCP 服务“{name}”已有版本“{version}”，但规格、工具或固定地址不同。请发布新版本。", d.version, x.name))
	case x.find(d.version) >= 0:
		return nil
	}
	x.add(d.version)
	write, err := r.prepare(x, catalog.MCPNote{Version: d.version}, nil)
	if err != nil {
		return err
	}
	return r.write(write)
}

// maxVersions limits the versions of a server, because each detail lists them all.
const maxVersions = 1000

// publish returns the change that stores a configuration of the server.
func (x *index) publish(key catalog.Key, content string) catalog.Change {
	change := catalog.Change{Key: key, Content: indent(content), Patch: catalog.Patch{Type: new("json"), Tags: new(configTag)}}
	if checkNewName(x.name) == nil { // an imported name may be longer
		change.Patch.App = new(strings.Clone(x.name))
	}
	return change
}

// prepare returns the write of some changes together with the index, if the caller may make it. An index without versions is deleted.
func (r *request) prepare(x *index, note catalog.MCPNote, changes []catalog.Change) (configs.Request, error) {
	change := x.publish(x.key(), x.document().String())
	if len(x.versions) == 0 {
		change = catalog.Change{Action: catalog.Delete, Key: x.key()}
	}
	change.IfVersion = new(int64(0))
	if x.stored == nil {
		change.Patch.Tags = new(configTag + "," + nameTag + x.name)
	} else {
		change.Patch.Tags = nil
		change.IfVersion = new(x.stored.Current.Number)
		if change.Action == catalog.Publish && x.isUnchanged() {
			change.Content, change.Patch = x.stored.Current.Content, catalog.Patch{}
		}
	}
	for _, c := range append(slices.Clip(changes), change) {
		if err := r.require(auth.Write, c.Key); err != nil {
			return configs.Request{}, err
		}
	}
	// The index comes last, so that a gateway that follows it finds the other configurations.
	changes = append(append(changes, x.claims...), change)
	note.Server = x.name
	message := note.Note()
	return configs.Request{Changes: changes, Author: r.caller.Author, Message: message.Text, MessageCode: message.Code, Syntax: configs.SyntaxAccept}, nil
}

func (r *request) write(w configs.Request) error {
	_, err := r.store.Write(r.ctx, w)
	if command.HasCode(err, command.ConfigConflict) {
		return errRaced
	}
	return err
}
