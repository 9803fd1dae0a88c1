package grpcv2

import "errors"

// Answer has the members that all answers of a server share, and those that only some
// have. Its strings and Info share the memory of the body.
type Answer struct {
	ResultCode, ErrorCode int32
	Message, RequestID    string

	// ConnectionID and Negotiates are members of ServerCheckResponse. Negotiates
	// reports whether the server answers an ability table with its own.
	ConnectionID string
	Negotiates   bool

	// Info is of QueryServiceResponse and SubscribeServiceResponse; see [Notify].
	Info []byte

	// Count and Names are members of ServiceListResponse: the number of services on all
	// pages, and the names on this page, at most 65,536.
	Count int32
	Names []string
}

// maxNames limits the names of one page.
const maxNames = 1 << 16

var errNames = errors.New("more than 65536 names")

// OK reports whether the request succeeded. Like the Java SDK it uses the result code.
func (a *Answer) OK() bool { return a.ResultCode == ResultSuccess }

// ReadAnswer decodes an answer of any type.
func ReadAnswer(body []byte) (a Answer, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool { return a.member(r, name) })
	return a, err
}

func (a *Answer) member(r *reader, name string) bool {
	switch name {
	case "resultCode":
		r.integer(&a.ResultCode)
	case "errorCode":
		r.integer(&a.ErrorCode)
	case "message":
		a.Message, _ = r.text()
	case "requestId":
		a.RequestID, _ = r.text()
	case "connectionId":
		a.ConnectionID, _ = r.text()
	case "supportAbilityNegotiation":
		r.boolean(&a.Negotiates)
	case "serviceInfo":
		a.Info = r.rawObject()
	case "count":
		r.integer(&a.Count)
	case "serviceNames":
		a.Names = r.names(maxNames, errNames)
	default:
		return false
	}
	return true
}

// Notify is NotifySubscriberRequest: a push.
type Notify struct {
	RequestID string
	// Namespace is empty with most servers.
	Namespace string
	// Name and Group are the members of the list.
	Name, Group string
	// Info is the JSON object of the list, as a part of the body; nil if it was null or absent.
	// It has not been validated; see [ReadServiceInfo].
	Info []byte
}

// ReadNotify decodes a push.
func ReadNotify(body []byte) (n Notify, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "requestId":
			n.RequestID, _ = r.text()
		case "namespace":
			n.Namespace, _ = r.text()
		case "serviceInfo":
			n.info(r)
		default:
			return false
		}
		return true
	})
	return n, err
}

// info reads the names of a list and skips the rest.
func (n *Notify) info(r *reader) {
	r.peek()
	from := r.at
	given := r.members(func(name string) bool {
		switch name {
		case "name":
			n.Name, _ = r.text()
		case "groupName":
			n.Group, _ = r.text()
		default:
			r.pass()
		}
		return true
	})
	if given && r.err == nil {
		n.Info = r.data[from:r.at]
	}
}

// ServerRequest is a request of a server to a client on the stream, other than a push.
type ServerRequest struct {
	RequestID string

	// Abilities are the abilities of the server, in SetupAckRequest.
	Abilities []string
	// Servers are the members of the server's cluster, as host:port for HTTP, in
	// SetupAckRequest; see [AppendServers].
	Servers []string

	// Host and Port are the address and the HTTP port of the server to which the client
	// should reconnect, in ConnectResetRequest. They are empty if the client may
	// choose.
	Host, Port string

	// Fuzzy is the content of NamingFuzzyWatchSyncRequest, or of
	// NamingFuzzyWatchChangeNotifyRequest as a single change without a pattern.
	Fuzzy FuzzySync
}

const (
	// maxAbilities and maxContexts limit an ability table and the changes in one
	// message. Servers have four abilities and send ten changes.
	maxAbilities = 64
	maxContexts  = 1 << 14
	// maxServers limits the members of a cluster.
	maxServers = 1000
)

var errServers = errors.New("more than 1000 servers")

var errContexts = errors.New("more than 16384 services")

// ReadServerRequest decodes a request of any type.
func ReadServerRequest(body []byte) (q ServerRequest, err error) {
	var only FuzzyChange
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "requestId":
			q.RequestID, _ = r.text()
		case "abilityTable":
			r.members(func(name string) bool { return q.ability(r, name) })
		case "servers":
			q.Servers = r.names(maxServers, errServers)
		case "serverIp":
			q.Host, _ = r.text()
		case "serverPort":
			q.Port, _ = r.text()
		case "contexts":
			q.Fuzzy.Changes = r.contexts()
		default:
			return q.Fuzzy.member(r, name) || only.member(r, name)
		}
		return true
	})
	if only != (FuzzyChange{}) && err == nil {
		q.Fuzzy.Changes = append(q.Fuzzy.Changes, only)
	}
	return q, err
}

func (q *ServerRequest) ability(r *reader, name string) bool {
	var able bool
	r.boolean(&able)
	if able && len(q.Abilities) < maxAbilities {
		q.Abilities = append(q.Abilities, name)
	}
	return true
}

func (s *FuzzySync) member(r *reader, name string) bool {
	var n int32
	switch name {
	case "syncType":
		s.Kind, _ = r.text()
	case "groupKeyPattern":
		s.Pattern, _ = r.text()
	case "totalBatch":
		r.integer(&n)
		s.Batches = int(n)
	case "currentBatch":
		r.integer(&n)
		s.Batch = int(n)
	default:
		return false
	}
	return true
}

func (r *reader) contexts() (list []FuzzyChange) {
	if !r.array() {
		return nil
	}
	for r.element() {
		if len(list) == maxContexts {
			r.fail(errContexts)
			return nil
		}
		var c FuzzyChange
		if r.members(func(name string) bool { return c.member(r, name) }) {
			list = append(list, c)
		}
	}
	return list
}

func (c *FuzzyChange) member(r *reader, name string) bool {
	switch name {
	case "serviceKey":
		c.Service, _ = r.text()
	case "changedType":
		c.Change, _ = r.text()
	default:
		return false
	}
	return true
}

// names reads an array of strings and skips null.
func (r *reader) names(most int, tooMany error) (list []string) {
	if !r.array() {
		return nil
	}
	for r.element() {
		if len(list) == most {
			r.fail(tooMany)
			return nil
		}
		if s, given := r.text(); given {
			list = append(list, s)
		}
	}
	return list
}

// rawObject skips an object and returns its bytes; nil for null.
func (r *reader) rawObject() []byte {
	switch {
	case r.null():
		return nil
	case r.peek() != '{':
		r.fail(errShape)
		return nil
	}
	from := r.at
	r.pass()
	if r.err != nil {
		return nil
	}
	return r.data[from:r.at]
}

// pass skips the next value. For an object or an array it only searches for the end.
// That is several times faster than [reader.skip], but finds no error inside.
func (r *reader) pass() {
	if c := r.peek(); c != '{' && c != '[' {
		r.text()
		return
	}
	n := closing(r.data[r.at:])
	if n < 0 {
		r.fail(errSyntax)
		return
	}
	r.at += n
}

// closing returns the length of the object or array at the start of data, or -1 if it
// has no end.
func closing(data []byte) int {
	depth := 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			for i++; i < len(data) && data[i] != '"'; i++ {
				if data[i] == '\\' {
					i++
				}
			}
		case '{', '[':
			depth++
		case '}', ']':
			depth--
			if depth == 0 {
				return i + 1
			}
		}
	}
	return -1
}
