package cs

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// export answers with an archive of the configurations with the parameter ids, or else of those
// that match the filters.
func (c call) export() error {
	found, err := c.exported()
	if err != nil {
		return err
	}
	if err := budget.Reserve(c.x.Context(), archive.WriteMemory(found)); err != nil {
		return err
	}
	names := map[[2]string]bool{}
	for _, config := range found {
		name := [2]string{config.Key.Group, config.Key.DataID}
		if names[name] {
			return modern.InvalidParameter(fmt.Sprintf("the ids select %s/%s in several namespaces; export each namespace separately", name[0], name[1]))
		}
		names[name] = true
	}
	audited.DiscloseCurrent(c.x, found)
	list, note := archive.FromConfigs(found, "")
	for i := range list {
		list[i].Tags = "" // the recorded exports of Nacos have none
	}
	if note != "" {
		c.x.SetHeader("X-Rollcall-Reason", httpd.ErrorText(note))
	}
	format := archive.Current
	now := time.Now()
	if c.version == 1 && c.param("exportV2") != "true" {
		format = archive.Old
	}
	c.x.SetHeader("Content-Disposition", "attachment;filename=nacos_config_export_"+now.Format("20060102150405")+".zip")
	c.x.StreamLarge("application/octet-stream", func(w io.Writer) error { return archive.Write(w, format, list, now) })
	return nil
}

func (c call) exported() ([]*catalog.Config, error) {
	ids, err := c.ids()
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(c.sync(), c.Store.CheckHold()); err != nil { // an export is a backup, and must not be stale
		return nil, err
	} else if len(ids) > 0 {
		return c.byIDs(auth.Read, c.source(), ids)
	}
	namespace, err := c.namespaceIn(c.namespace, true)
	if err != nil {
		return nil, err
	}
	found, err := c.find(configs.Query{Namespace: namespace, Group: c.param(c.group), DataID: c.param("dataId"), App: c.param("appName"), Wildcards: true})
	return found.Configs, err
}

func (c call) sync() error { return c.Store.CheckCurrent(c.x.Context()) }

// failure is an import or clone that stored nothing. Nacos answers it with status 200.
type failure struct {
	code       int
	v1, modern string // the messages
}

var (
	noNamespace = failure{100001, "目标 namespace 不存在", "namespace not exist"}
	badMetadata = failure{100002, "导入的元数据非法", "Imported metadata is invalid"}
	noData      = failure{100005, "导入的文件数据为空", "Imported file data is empty"}
	noSelection = failure{100006, "没有选择任何配置", "No configuration selected"}
)

// refuse answers with a failure and returns errAnswered. The reason goes in a header.
func (c call) refuse(f failure, reason string) error {
	if reason != "" {
		c.x.SetHeader("X-Rollcall-Reason", httpd.ErrorText(reason))
	}
	return c.refuseWith(f, map[string]int{"succCount": 0})
}

func (c call) refuseWith(f failure, data any) error {
	answer := envelope{f.code, &f.v1, data}
	if c.version == 3 {
		answer.Message = &f.modern
		if f == noNamespace {
			answer.Code = int(modern.NamespaceNotExist)
		}
	}
	return cmp.Or(c.send(answer), errAnswered)
}

// target returns the namespace that an import or clone writes to.
func (c call) target(param string) (string, error) {
	namespace, err := c.namespaceIn(param, true)
	if err == nil {
		err = c.permitSome(auth.Write, namespace)
	}
	if err == nil && namespace != catalog.DefaultNamespace && !c.HasNamespace(namespace) {
		// It may have been created through another member just now.
		if err = c.sync(); err == nil && !c.HasNamespace(namespace) {
			err = c.refuse(noNamespace, "")
		}
	}
	return namespace, err
}

// policy reads the policy for keys that exist.
func (c call) policy() (configs.ImportPolicy, error) {
	switch c.param("policy") {
	case "", "ABORT":
		return configs.StopAtExisting, nil
	case "SKIP":
		return configs.SkipExisting, nil
	case "OVERWRITE":
		return configs.OverwriteExisting, nil
	}
	return 0, &httpd.ParamError{Name: "policy", Reason: "it must be ABORT, SKIP or OVERWRITE"}
}

// summary is the result of an import or clone.
type summary struct {
	Stored            int            `json:"succCount"`
	SkipCount         int            `json:"skipCount"`
	Failed            []entryName    `json:"failData,omitempty"`
	Skipped           []entryName    `json:"skipData,omitempty"`
	UnrecognizedCount int            `json:"unrecognizedCount,omitempty"`
	Unrecognized      []unrecognized `json:"unrecognizedData,omitempty"`
}

type entryName struct {
	DataID string `json:"dataId"`
	Group  string `json:"group"`
}

type unrecognized struct {
	Name string `json:"itemName"`
}

// store imports the changes if the caller may write all of them.
func (c call) store(changes []catalog.Change, policy configs.ImportPolicy, message string) (summary, error) {
	for i := range changes {
		if err := c.permit(auth.Write, changes[i].Key); err != nil {
			return summary{}, err
		}
	}
	result, err := c.Store.Import(c.x.Context(), configs.Request{Changes: changes, Author: c.author(), Message: message}, policy)
	if invalid, ok := errors.AsType[*configs.InvalidChange](err); ok {
		return summary{}, modern.InvalidParameter(invalid.Error()) // it names the key, which the texts of Nacos do not
	}
	s := summary{Stored: result.Stored, SkipCount: len(result.Skipped)}
	if key := result.StoppedAt; key != nil {
		s.Failed = []entryName{{key.DataID, key.Group}}
	}
	for _, key := range result.Skipped {
		s.Skipped = append(s.Skipped, entryName{key.DataID, key.Group})
	}
	return s, err
}

func (c call) importArchive() error {
	policy, err := c.policy()
	if err != nil {
		return err
	}
	param := c.namespace
	if c.version == 1 {
		param = "namespace"
	}
	data, sent := c.x.Params().File("file")
	if !sent {
		c.x.SetHeader("X-Rollcall-Reason", "send the archive as the part named file of a multipart form, as with curl -F file=@configs.zip")
		return c.refuseWith(noData, struct{}{})
	}
	namespace, err := c.target(param)
	if err != nil {
		return err
	}
	a, err := c.unpack(data)
	if err != nil {
		return err
	}
	changes := make([]catalog.Change, len(a.Configs))
	for i, config := range a.Configs {
		changes[i] = config.Change(namespace)
	}
	s, err := c.store(changes, policy, "import")
	if err != nil {
		return err
	}
	for _, skipped := range a.Skipped {
		s.Unrecognized = append(s.Unrecognized, unrecognized{c.describe(skipped)})
	}
	s.UnrecognizedCount = len(s.Unrecognized)
	return c.answerRest("import success", s)
}

// unpack returns an archive with at least one configuration, or answers why there is none.
func (c call) unpack(data []byte) (*archive.Archive, error) {
	a, err := archive.ReadContext(c.x.Context(), data, archive.Limits{Content: c.Store.Config().MaxContent})
	switch {
	case err != nil && !archive.IsInvalid(err):
		return nil, err
	case errors.Is(err, archive.ErrMetadata):
		return nil, c.refuse(badMetadata, err.Error())
	case err != nil && !bytes.HasPrefix(data, []byte("PK")):
		return nil, c.refuse(noData, err.Error())
	case err != nil: // Nacos has no message for these
		return nil, c.refuse(failure{noData.code, err.Error(), err.Error()}, "")
	case len(a.Configs) > 0:
		return a, nil
	case len(a.Skipped) > 0:
		return nil, c.refuse(noData, fmt.Sprintf("all %d entries were left out; the first is %q: %s", len(a.Skipped), a.Skipped[0].Name, a.Skipped[0].Reason))
	}
	return nil, c.refuse(noData, "")
}

// describe names an entry that was left out, in the words of Nacos where it has some.
func (c call) describe(s archive.Skipped) string {
	prefixes := map[string]string{archive.ReasonUnlisted: "未在元数据中找到: ", archive.ReasonNoFile: "未在文件中找到: "}
	if c.version == 3 && !c.console {
		prefixes = map[string]string{archive.ReasonUnlisted: "Item not found in metadata: ", archive.ReasonNoFile: "Item not found in file: "}
	}
	reason := s.ReasonCode.Name()
	if prefix := prefixes[reason]; prefix != "" || s.Harmless || reason == archive.ReasonPath {
		return prefix + s.Name
	}
	return s.Name + " (" + s.Reason + ")"
}

// cloneItem is an entry in the body of a clone. The admin route has its own names.
type cloneItem struct {
	CfgID        json.Number `json:"cfgId"`
	DataID       string      `json:"dataId"`
	Group        string      `json:"group"`
	ConfigID     json.Number `json:"configId"`
	TargetDataID string      `json:"targetDataId"`
	TargetGroup  string      `json:"targetGroupName"`
}

// cloneItems decodes the body, and returns its items with their IDs.
func (c call) cloneItems() (items []*cloneItem, ids []int64, err error) {
	body := c.x.Body()
	commas := bytes.Count(body, []byte(","))
	if commas > 3*configs.MaxChanges {
		return nil, nil, modern.InvalidParameter(fmt.Sprintf("there are more than %d items; split the request", configs.MaxChanges))
	}
	// An item has at least one comma, and usually two or three.
	if err := budget.Reserve(c.x.Context(), configs.WriteMemory(commas/2, int64(len(body)))); err != nil {
		return nil, nil, err
	}
	if json.Unmarshal(body, &items) != nil {
		return nil, nil, modern.InvalidParameter("the body must be a JSON array of objects with the IDs of configurations")
	}
	kept := items[:0]
	for _, item := range items {
		if item == nil { // the consoles send null for rows that are not selected
			continue
		}
		id, err := parseID("cfgId", string(cmp.Or(item.ConfigID, item.CfgID)))
		if err != nil {
			return nil, nil, err
		}
		kept = append(kept, item)
		ids = append(ids, id)
	}
	return kept, ids, nil
}

func (c call) clone() error {
	policy, err := c.policy()
	if err != nil {
		return err
	}
	items, ids, err := c.cloneItems()
	if err != nil {
		return err
	} else if len(items) == 0 {
		return c.refuse(noSelection, "")
	}
	namespace, err := c.cloneTarget()
	if err != nil {
		return err
	}
	if err := c.sync(); err != nil {
		return err
	}
	found, err := c.byIDs(auth.Read, c.cloneSource(), ids)
	if err != nil {
		return err
	}
	changes, dropsTags := cloneChanges(items, ids, found, namespace)
	if dropsTags {
		c.x.SetHeader("X-Rollcall-Reason", "as in Nacos, a clone has no tags. To copy tags, use the Rollcall console, or `rollcall config export` and `import`")
	}
	if len(changes) == 0 {
		return c.refuse(noData, "none of the IDs matches a configuration of the source namespace")
	}
	s, err := c.store(changes, policy, "clone")
	if err != nil {
		return err
	}
	audited.DiscloseCurrent(c.x, found) // the copies may have other readers
	return c.answerRest("Clone Completed Successfully", s)
}

// cloneSource returns the namespace that a clone names as its source, or "".
func (c call) cloneSource() string {
	own := c.param("namespaceId")
	if !c.console && own == c.param(c.namespace) {
		own = "" // it names the target
	}
	return cmp.Or(c.param("sourceNamespaceId"), own)
}

// cloneTarget returns the namespace that a clone writes to. The three routes have three names for it, and a
// wrong one must not stand for public.
func (c call) cloneTarget() (string, error) {
	param := c.namespace
	if c.console {
		param = "targetNamespaceId"
	}
	if _, sent := c.x.Params().Raw(param); !sent {
		text := "Required parameter '" + param + "' type String is not present; it names the namespace to copy to"
		return "", &modern.Fault{Status: 400, Code: modern.ParameterMissing, Data: text}
	}
	return c.target(param)
}

// cloneChanges returns the copies of the items whose IDs were found, and whether one of them loses tags.
func cloneChanges(items []*cloneItem, ids []int64, found []*catalog.Config, namespace string) (changes []catalog.Change, dropsTags bool) {
	sources := map[int64]*catalog.Config{}
	for _, config := range found {
		sources[config.ID] = config
	}
	for i, item := range items {
		source := sources[ids[i]]
		if source == nil {
			continue
		}
		change := source.Current.CopyTo(catalog.Key{
			Namespace: namespace,
			Group:     cmp.Or(item.TargetGroup, item.Group, source.Key.Group),
			DataID:    cmp.Or(item.TargetDataID, item.DataID, source.Key.DataID),
		})
		dropsTags = dropsTags || change.Patch.Tags != nil
		change.Patch.Tags = nil // the recorded clones of Nacos have none
		changes = append(changes, change)
	}
	return changes, dropsTags
}
