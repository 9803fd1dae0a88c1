package legacy

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// maxIPs limits the instances in one request.
const maxIPs = 10_000

// defaultIPPort is the port of an instance if neither the request nor the cluster sets
// one. Source: Nacos naming.core.Cluster.
const defaultIPPort = 80

// ipJSON decodes an instance from JSON.
type ipJSON struct {
	registry.Instance
	id string
}

func newIP() ipJSON {
	return ipJSON{Instance: registry.Instance{
		Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true,
	}}
}

func (e *ipJSON) set(name string, v gjson.Result) bool {
	switch name {
	case "ip":
		return javajson.ReadText(v, &e.IP)
	case "port":
		return javajson.ReadInt(v, &e.Port)
	case "weight":
		return javajson.ReadNumber(v, &e.Weight)
	case "valid", "healthy":
		return javajson.ReadFlag(v, &e.Healthy)
	case "enabled":
		return javajson.ReadFlag(v, &e.Enabled)
	case "marked":
		return javajson.ReadFlag(v, &e.Marked)
	case "clusterName":
		return javajson.ReadText(v, &e.Cluster)
	case "app":
		return javajson.ReadText(v, &e.App) && len(e.App) <= values.MaxApp
	case "instanceId":
		return javajson.ReadText(v, &e.id)
	case "metadata":
		return readMetadata(v, &e.Metadata)
	default:
		return true
	}
}

// instance returns the decoded instance. 0.9 accepts any weight, so it is brought into
// the valid range.
func (e *ipJSON) instance() registry.Instance {
	i := e.Instance
	i.Weight = registry.FitWeight(i.Weight)
	i.HideID = e.id == "" // recorded: api-addip-json
	return i
}

// ipListOf reads the parameter ipList: with json=true a JSON array, otherwise a
// comma-separated list of JSON objects and texts. Instances without a port have port 0.
func ipListOf(p *httpd.Params) ([]registry.Instance, error) {
	text, err := p.Required("ipList")
	if err != nil {
		return nil, err
	}
	if p.BoolStrict("json", false) {
		return parseIPArray(text)
	}
	return parseIPList(text)
}

func parseIPArray(text string) ([]registry.Instance, error) {
	if text == "null" {
		return nil, nil
	}
	array := javajson.Parse(text)
	if !array.IsArray() {
		return nil, unreadableIPs()
	}
	var list []registry.Instance
	var err error
	array.ForEach(func(_, item gjson.Result) bool {
		e := newIP()
		switch {
		case len(list) == maxIPs:
			err = tooManyIPs()
		case !item.IsObject() || !javajson.ReadFields(item, e.set):
			err = unreadableIPs()
		default:
			list = append(list, e.instance())
		}
		return err == nil
	})
	return list, err
}

func unreadableIPs() error { return malformed("ipList", "it is not a JSON array of instances") }

func tooManyIPs() error {
	return illegal("Param 'ipList' is illegal, it has more than %d instances.", maxIPs)
}

func parseIPList(text string) ([]registry.Instance, error) {
	var list []registry.Instance
	for rest := strings.TrimRight(text, ","); rest != ""; {
		if len(list) == maxIPs {
			return nil, tooManyIPs()
		}
		var item string
		item, rest = cutItem(rest)
		i, ok := parseIP(item)
		if !ok {
			return nil, illegal("malfomed ip config: %s", item)
		}
		list = append(list, i)
	}
	return list, nil
}

// cutItem cuts the first item off a comma-separated list. Commas within a JSON object
// do not separate items.
func cutItem(text string) (item, rest string) {
	text = strings.TrimLeft(text, " ")
	end := 0
	if strings.HasPrefix(text, "{") {
		dec := json.NewDecoder(strings.NewReader(text))
		var object json.RawMessage
		if dec.Decode(&object) == nil {
			end = int(dec.InputOffset())
		}
	}
	if comma := strings.IndexByte(text[end:], ','); comma >= 0 {
		return text[:end+comma], text[end+comma+1:]
	}
	return text, ""
}

func parseIP(item string) (registry.Instance, bool) {
	e := newIP()
	var ok bool
	if strings.HasPrefix(item, "{") {
		object := javajson.Parse(item)
		ok = object.IsObject() && javajson.ReadFields(object, e.set)
	} else {
		ok = e.setText(item)
	}
	return e.instance(), ok
}

// setText parses address[:port][_weight[_valid[_marked]]][_cluster]. As in 0.9, an
// invalid weight or flag is ignored.
func (e *ipJSON) setText(item string) (ok bool) {
	parts := strings.Split(strings.TrimRight(strings.TrimSpace(item), "_"), "_")
	if e.IP, e.Port, ok = splitAddress(parts[0]); !ok || registry.CheckIP(e.IP) != nil {
		return false
	}
	if len(parts) > 1 {
		if w, ok := httpd.ParseJavaDouble(parts[1]); ok && !math.IsNaN(w) {
			e.Weight = w
		}
	}
	if len(parts) > 2 {
		setFlag(&e.Healthy, parts[2])
		if last := parts[len(parts)-1]; last != "true" && last != "false" {
			e.Cluster = last
		}
	}
	if len(parts) > 3 {
		setFlag(&e.Marked, parts[3])
	}
	return true
}

func setFlag(flag *bool, text string) {
	if text == "true" || text == "false" {
		*flag = text == "true"
	}
}

// splitAddress splits host:port. The port is 0 if it is missing. An IPv6 address with a
// port is in brackets.
func splitAddress(text string) (host string, port int32, ok bool) {
	host = text
	digits := ""
	switch end := strings.LastIndexByte(text, ']'); {
	case end > 0 && text[0] == '[':
		host = text[1:end]
		digits = text[end+1:]
		if digits != "" && digits[0] != ':' {
			return host, 0, false
		}
		digits = strings.TrimPrefix(digits, ":")
	case strings.Count(text, ":") == 1:
		host, digits, _ = strings.Cut(text, ":")
	}
	if digits == "" {
		return host, 0, true
	}
	n, err := strconv.ParseUint(digits, 10, 16)
	return host, int32(n), err == nil
}

func portText(port int32) string { return strconv.Itoa(int(port)) }
