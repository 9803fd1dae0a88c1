package values

import (
	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Beat is the instance that a full heartbeat describes. Its strings refer to the
// memory of the request.
type Beat struct {
	IP, Cluster string
	Port        int32
	Weight      float64
	Ephemeral   bool
	Metadata    string // a JSON object, "" if there is none
}

// maxBeat limits the body of a heartbeat, in bytes. Metadata has a limit of its own.
const maxBeat = 1 << 20

// ParseBeat reads the body of a heartbeat. Fields that the body does not have are those
// of defaults. Like Nacos, it ignores unknown fields and takes numbers as text and text
// as numbers.
func ParseBeat(text string, defaults Beat) (Beat, error) {
	if len(text) > maxBeat {
		return defaults, illegalBeat("", "it is larger than 1 MiB")
	}
	object := javajson.Parse(text)
	if !object.IsObject() {
		return defaults, illegalBeat("", "it is not a JSON object")
	}
	body := defaults
	wrong := ""
	ok := javajson.ReadFields(object, func(name string, v gjson.Result) bool {
		wrong = name
		return body.set(name, v)
	})
	if !ok {
		return body, illegalBeat(wrong, "has a value of the wrong type")
	}
	return body, nil
}

// illegalBeat refuses a body. field is "" if the whole body is at fault.
func illegalBeat(field, reason string) error {
	if field != "" {
		reason = "its field '" + field + "' " + reason
	}
	return command.Refuse(command.InvalidArgument, "beat", field, "Param 'beat' is illegal, %s.", reason)
}

// set stores one field and reports whether its value has the right type.
func (b *Beat) set(name string, v gjson.Result) bool {
	switch name {
	case "ip":
		return javajson.ReadText(v, &b.IP)
	case "cluster":
		return javajson.ReadText(v, &b.Cluster)
	case "port":
		return javajson.ReadInt(v, &b.Port)
	case "weight":
		return javajson.ReadNumber(v, &b.Weight)
	case "ephemeral":
		return javajson.ReadFlag(v, &b.Ephemeral)
	case "metadata":
		if v.IsObject() {
			b.Metadata = v.Raw
		}
		return v.IsObject() || javajson.IsBlank(v)
	default:
		return true
	}
}

// Registration returns the registration of instance with the fields of the body, for
// a heartbeat of an instance that is not registered.
func (b *Beat) Registration(key registry.ServiceKey, instance registry.InstanceKey) (naming.Registration, error) {
	metadata, err := registry.ParseMetadata(b.Metadata)
	if err != nil {
		return naming.Registration{}, err
	}
	return naming.Registration{Service: key, Instance: registry.Instance{
		IP: instance.IP, Port: instance.Port, Cluster: instance.Cluster,
		Weight: b.Weight, Metadata: metadata,
		Healthy: true, Enabled: true, Ephemeral: b.Ephemeral,
	}}, nil
}
