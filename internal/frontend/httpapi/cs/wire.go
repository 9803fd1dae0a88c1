package cs

import (
	"cmp"
	"encoding/json"
	"math"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// item is a configuration in the answers of v1 and v2.
type item struct {
	ID      int64   `json:"id,string"`
	DataID  string  `json:"dataId"`
	Group   string  `json:"group"`
	Content *string `json:"content"`
	MD5     *string `json:"md5"`
	DataKey *string `json:"encryptedDataKey"`
	Tenant  string  `json:"tenant"`
	App     string  `json:"appName"`
	Type    *string `json:"type"`
}

// tenant returns a namespace as v1 and v2 show it.
func tenant(key catalog.Key) string {
	if key.Namespace == catalog.DefaultNamespace {
		return ""
	}
	return key.Namespace
}

func (c call) newItem(config *catalog.Config, v *catalog.Version) item {
	key := config.Key
	a := v.Attributes()
	return item{config.ID, key.DataID, key.Group, new(c.x.LongText(v.Content)), new(v.MD5.String()), &v.DataKey, tenant(key), a.App, orNull(a.Type)}
}

// attributes is what the details of v1 add to an item.
type attributes struct {
	Created  int64   `json:"createTime"`
	Modified int64   `json:"modifyTime"`
	User     *string `json:"createUser"`
	Address  string  `json:"createIp"`
	Desc     *string `json:"desc"`
	Use      *string `json:"use"`
	Effect   *string `json:"effect"`
	Schema   *string `json:"schema"`
	Tags     *string `json:"configTags"`
}

func newAttributes(config *catalog.Config) attributes {
	v := config.Current
	a := v.Attributes()
	return attributes{config.Created, v.At, orNull(userOf(v)), addressOf(v), orNull(a.Description), orNull(a.Use), orNull(a.Effect), orNull(a.Schema), orNull(a.Tags)}
}

func userOf(v *catalog.Version) string { return cmp.Or(v.Author().Stated, v.Author().User) }

func addressOf(v *catalog.Version) string {
	if from := cmp.Or(v.Author().StatedFrom, v.Author().From); from.IsValid() {
		return from.String()
	}
	return ""
}

// basic is a configuration in the lists of v3.
type basic struct {
	ID        int64   `json:"id,string"`
	Namespace string  `json:"namespaceId"`
	Group     string  `json:"groupName"`
	DataID    string  `json:"dataId"`
	MD5       *string `json:"md5"`
	Type      *string `json:"type"`
	App       string  `json:"appName"`
	Created   int64   `json:"createTime"`
	Modified  int64   `json:"modifyTime"`
}

func newBasic(config *catalog.Config, v *catalog.Version) basic {
	key := config.Key
	a := v.Attributes()
	return basic{config.ID, key.Namespace, key.Group, key.DataID, new(v.MD5.String()), orNull(a.Type), a.App, config.Created, v.At}
}

// searchResult is a configuration that a search of v3 has found.
type searchResult struct {
	basic
	Desc string `json:"desc,omitempty"`
	Tags string `json:"configTags,omitempty"`
}

// detail is one configuration in v3.
type detail struct {
	basic
	Content string  `json:"content"`
	Desc    *string `json:"desc"`
	DataKey string  `json:"encryptedDataKey"`
	User    *string `json:"createUser"`
	Address *string `json:"createIp"`
	Tags    *string `json:"configTags"`
	Schema  *string `json:"schema,omitempty"`
}

// nacosRule is the rule of a gray version as Nacos stores it. The history has its priority as a
// string.
type nacosRule struct {
	Type     string `json:"type"`
	Version  string `json:"version"`
	Expr     string `json:"expr"`
	Priority any    `json:"priority"`
}

func ruleText(r *catalog.Rule, history bool) string {
	rule := nacosRule{Version: "1.0.0"}
	priority := math.MaxInt32
	switch {
	case r.Addresses != "":
		rule.Type = "beta"
		rule.Expr = r.Addresses
	case r.Tag != "":
		rule.Type = "tag"
		rule.Expr = r.Tag
		priority = priority - 1
	case r.Label != "":
		rule.Type = labelRuleType
		rule.Expr = r.Label
		priority = priority - 2
	default:
		rule.Type = "percent"
		rule.Expr = strconv.Itoa(r.Percent)
		priority = priority - 3
	}
	rule.Priority = priority
	if history {
		rule.Priority = strconv.Itoa(priority)
	}
	return jsonText(rule)
}

// jsonText returns the JSON of strings and numbers, which always encode.
func jsonText(v any) string {
	b, _ := json.Marshal(v)
	return string(b)
}
