package httpmode

import "github.com/rollcall-registry/rollcall/client/internal/wire"

// dialect implements the paths and formats of one generation of servers. Its methods only build
// requests and read answers; they do no I/O.
type dialect interface {
	registrar
	beater
	lister
	pager
}

// registrar changes instances.
type registrar interface {
	register(s wire.Service, i *wire.Instance) *request
	deregister(s wire.Service, i *wire.Instance) *request
}

// beater keeps instances alive.
type beater interface {
	// beat creates a heartbeat. A light heartbeat has no description of the instance.
	beat(s wire.Service, i *wire.Instance, light bool) *request
	readBeat(body []byte) (beatAnswer, error)
}

// lister follows the state of a service.
type lister interface {
	// name returns the name of a service in lists and UDP packets.
	name(s wire.Service) string
	// list requests the state of a service. If to has a port, it also subscribes to pushes.
	list(s wire.Service, to udpTarget) *request
	// readList returns the ServiceInfo in an answer.
	readList(body []byte) ([]byte, error)
	// pushes reports whether such servers send UDP pushes.
	pushes() bool
}

// pager lists services.
type pager interface {
	// services requests a page of the services of a group, or of all groups if it is empty.
	services(namespace, group string, page, size int) *request
	readServices(body []byte, namespace, group string, page, size int) (wire.ServicePage, error)
}

// udpTarget is the address for UDP pushes; port 0 means none.
type udpTarget struct {
	ip   string
	port int
}

// beatAnswer is the answer to a heartbeat.
type beatAnswer struct {
	// millis is the interval until the next heartbeat; 0 if the answer has none.
	millis  int64
	unknown bool // the server does not know the instance; register it again
	light   bool // the server accepts light heartbeats
}

// ungrouped is the group of services in dialects without groups.
const ungrouped = "DEFAULT_GROUP"
