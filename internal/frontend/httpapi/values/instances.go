package values

import (
	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Listed is one instance in the parameter instances. Its IP address is in canonical
// form.
type Listed struct {
	registry.InstanceKey
	Ephemeral bool
}

// maxListed is the largest parameter instances that is read, in bytes.
const maxListed = 1 << 20

// ParseInstances reads a JSON array of instances. Without clusterName an instance is in
// cluster DEFAULT, and without ephemeral it is ephemeral. The text null is an empty list, as in Nacos;
// nacos-py-client sends it if its caller names no instances.
func ParseInstances(text string) ([]Listed, error) {
	if len(text) > maxListed {
		return nil, illegalInstances("it is larger than 1 MiB")
	}
	array := javajson.Parse(text)
	if array.Raw == "null" {
		return nil, nil
	}
	if !array.IsArray() {
		return nil, illegalInstances("it is not a JSON array")
	}
	var list []Listed
	readable := true
	array.ForEach(func(_, item gjson.Result) bool {
		var one Listed
		one, readable = listedOf(item)
		if readable {
			list = append(list, one)
		}
		return readable
	})
	if !readable {
		return nil, illegalInstances("it has a value of the wrong type")
	}
	return list, nil
}

func illegalInstances(reason string) error {
	return command.Refuse(command.InvalidArgument, "instances", "", "Param 'instances' is illegal, %s.", reason)
}

// listedOf reads one instance, and reports whether it is an object with values of the
// right types.
func listedOf(item gjson.Result) (Listed, bool) {
	one := Listed{InstanceKey: registry.InstanceKey{Cluster: registry.DefaultCluster}, Ephemeral: true}
	ok := item.IsObject() && javajson.ReadFields(item, func(name string, v gjson.Result) bool {
		switch name {
		case "ip":
			return javajson.ReadText(v, &one.IP)
		case "port":
			return javajson.ReadInt(v, &one.Port)
		case "clusterName":
			return javajson.ReadText(v, &one.Cluster)
		case "ephemeral":
			return javajson.ReadFlag(v, &one.Ephemeral)
		default:
			return true
		}
	})
	one.IP = registry.CanonicalIP(one.IP)
	return one, ok
}
