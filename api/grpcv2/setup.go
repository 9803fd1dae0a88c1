package grpcv2

// Setup is ConnectionSetupRequest, by which a client registers its connection.
type Setup struct {
	ClientVersion string // such as Nacos-Java-Client:v2.5.1
	Tenant        string
	// HasAbilities reports whether the client has sent an ability table, even an empty
	// one. It then waits for SetupAckRequest.
	HasAbilities bool
	// Newer reports whether the table has an ability of 3.x.
	Newer bool
	// Labels describe the purpose of the connection; nil if absent.
	Labels map[string]string
}

// maxLabels limits the labels of a connection. Clients send four and a few of their
// own.
const maxLabels = 64

// newerAbilities are the abilities that only clients of 3.x have.
var newerAbilities = []string{"fuzzyWatch", "lock", "mcp", "agent"}

// DecodeSetup reads a ConnectionSetupRequest. Its strings may share the memory of body.
func DecodeSetup(body []byte) (s Setup, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "clientVersion":
			s.ClientVersion, _ = r.text()
		case "tenant":
			s.Tenant, _ = r.text()
		case "labels":
			s.Labels = map[string]string{}
			if !r.labels(&s.Labels) {
				s.Labels = nil
			}
		case "abilityTable":
			s.HasAbilities = r.members(func(name string) bool { return s.ability(r, name) })
		default:
			return false
		}
		return true
	})
	return s, err
}

func (s *Setup) ability(r *reader, name string) bool {
	var able bool
	r.boolean(&able)
	for _, newer := range newerAbilities {
		s.Newer = s.Newer || able && name == newer
	}
	return true
}

// labels adds the members of an object to a map, which it creates for the first one if necessary.
// It returns false for null.
func (r *reader) labels(into *map[string]string) bool {
	return r.members(func(name string) bool {
		value, given := r.text()
		if !given || len(*into) >= maxLabels {
			return true
		}
		if *into == nil {
			*into = map[string]string{}
		}
		(*into)[name] = value
		return true
	})
}
