package grpcv2

import (
	"errors"
	"fmt"
)

// ErrNull is returned for a body that is the JSON value null. Nacos answers it differently
// than broken JSON.
var ErrNull = errors.New("the body is null")

// Optional is a string that may be absent. null counts as absent.
type Optional struct {
	Value string
	Given bool
}

func (r *reader) optional() Optional {
	s, given := r.text()
	return Optional{Value: s, Given: given}
}

// Service has the members that all naming requests share.
type Service struct {
	Namespace string
	// HasNamespace reports whether the member exists, even if it is null.
	HasNamespace bool
	Name         Optional
	Group        Optional
}

// member reads a member if it is one of Service.
func (s *Service) member(r *reader, name string) bool {
	switch name {
	case "namespace":
		s.Namespace, _ = r.text()
		s.HasNamespace = true
	case "serviceName":
		s.Name = r.optional()
	case "groupName":
		s.Group = r.optional()
	default:
		return false
	}
	return true
}

// decode decodes an object. f reads a member and returns false if it does not know the
// name. Like Jackson, decode ignores data after the object.
func (r *reader) decode(f func(name string) bool) error {
	if r.null() {
		return ErrNull
	}
	r.members(f)
	if r.err != nil {
		return fmt.Errorf("decode: %w", r.err)
	}
	return nil
}

// members reads the members of an object with f, and skips those that f does not know.
// It returns false for null.
func (r *reader) members(f func(name string) bool) bool {
	if !r.object() {
		return false
	}
	for {
		name, ok := r.member()
		if !ok {
			return true
		}
		if !f(name) {
			r.skip()
		}
	}
}

// DecodeEmpty validates the JSON of a request without relevant members, such as
// HealthCheckRequest.
func DecodeEmpty(body []byte) error {
	r := &reader{data: body}
	return r.decode(func(string) bool { return false })
}

// InstanceRequest registers or deregisters one instance. PersistentInstanceRequest has
// the same form.
type InstanceRequest struct {
	Service
	Type     Optional
	Instance *Instance // nil when absent
}

// DecodeInstance reads an InstanceRequest.
func DecodeInstance(body []byte) (q InstanceRequest, err error) {
	return DecodeInstanceInto(body, new(Instance))
}

// DecodeInstanceInto is like [DecodeInstance], but stores the instance in i instead of allocating
// one.
func DecodeInstanceInto(body []byte, i *Instance) (q InstanceRequest, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "type":
			q.Type = r.optional()
		case "instance":
			q.Instance = r.instance(i)
		default:
			return q.member(r, name)
		}
		return true
	})
	return q, err
}

// BatchRequest replaces everything that a connection has registered for a service.
type BatchRequest struct {
	Service
	Type Optional
	// Instances has nil for each element that is null.
	Instances []*Instance
	Given     bool // the list exists and is not null
}

// maxBatch limits the instances in one request. A request of the maximum size has room
// for fewer real ones.
const maxBatch = 1 << 16

var errBatch = errors.New("more than 65536 instances")

// DecodeBatch reads a BatchInstanceRequest.
func DecodeBatch(body []byte) (q BatchRequest, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "type":
			q.Type = r.optional()
		case "instances":
			q.Instances, q.Given = r.instances()
		default:
			return q.member(r, name)
		}
		return true
	})
	return q, err
}

func (r *reader) instances() (list []*Instance, given bool) {
	if !r.array() {
		return nil, false
	}
	for r.element() {
		if len(list) == maxBatch {
			r.fail(errBatch)
			return nil, false
		}
		list = append(list, r.instance(new(Instance)))
	}
	return list, true
}

// QueryRequest asks for the instances of a service.
type QueryRequest struct {
	Service
	Clusters    Optional
	HealthyOnly bool
}

// DecodeQuery reads a ServiceQueryRequest. The Python SDK has another name for
// healthyOnly.
func DecodeQuery(body []byte) (q QueryRequest, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "cluster":
			q.Clusters = r.optional()
		case "healthyOnly", "healthOnly":
			r.boolean(&q.HealthyOnly)
		default:
			return q.member(r, name)
		}
		return true
	})
	return q, err
}

// SubscribeRequest begins or ends a subscription.
type SubscribeRequest struct {
	Service
	Clusters  Optional
	Subscribe bool
}

// DecodeSubscribe reads a SubscribeServiceRequest.
func DecodeSubscribe(body []byte) (q SubscribeRequest, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "clusters":
			q.Clusters = r.optional()
		case "subscribe":
			r.boolean(&q.Subscribe)
		default:
			return q.member(r, name)
		}
		return true
	})
	return q, err
}

// ListRequest asks for a page of service names.
type ListRequest struct {
	Service
	PageNo, PageSize int32
}

// DecodeList reads a ServiceListRequest. Its selector is ignored, as in Nacos.
func DecodeList(body []byte) (q ListRequest, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "pageNo":
			r.integer(&q.PageNo)
		case "pageSize":
			r.integer(&q.PageSize)
		default:
			return q.member(r, name)
		}
		return true
	})
	return q, err
}

// FuzzyWatchRequest begins or ends the watch of a pattern (3.x).
type FuzzyWatchRequest struct {
	Namespace string
	Pattern   string // namespace>>group>>service
	WatchType string // WATCH or CANCEL_WATCH
	// Initializing is set if the client has not received the initial list yet.
	Initializing bool
	// Received are the services that the client knows, namespace@@group@@service.
	Received []string
}

// maxReceived limits the services that a client reports, well above the 500 that a
// pattern may match.
const maxReceived = 1 << 14

var errReceived = errors.New("more than 16384 received keys")

// DecodeFuzzyWatch reads a NamingFuzzyWatchRequest or a ConfigFuzzyWatchRequest.
func DecodeFuzzyWatch(body []byte) (q FuzzyWatchRequest, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "namespace":
			q.Namespace, _ = r.text()
		case "groupKeyPattern":
			q.Pattern, _ = r.text()
		case "watchType":
			q.WatchType, _ = r.text()
		case "initializing":
			r.boolean(&q.Initializing)
		case "receivedGroupKeys":
			q.Received = r.names(maxReceived, errReceived)
		default:
			return false
		}
		return true
	})
	return q, err
}

// Response has the relevant members of a client's answer to a request of the server.
type Response struct {
	RequestID  string
	ResultCode int32
}

// OK reports whether the request succeeded. Some clients send success:false with the
// result code 200 and mean success.
func (a Response) OK() bool { return a.ResultCode == ResultSuccess }

// DecodeResponse reads a client's answer of any type.
func DecodeResponse(body []byte) (a Response, err error) {
	r := &reader{data: body}
	err = r.decode(func(name string) bool {
		switch name {
		case "requestId":
			a.RequestID, _ = r.text()
		case "resultCode":
			r.integer(&a.ResultCode)
		default:
			return false
		}
		return true
	})
	return a, err
}
