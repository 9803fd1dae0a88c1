package grpcapi

import (
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/hosts"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// serviceWatches is the part of a client that belongs to the naming module. The client's mutex
// guards the fields below changing.
type serviceWatches struct {
	// changing is held while a call changes subscriptions, so that only one does at a time.
	changing sync.Mutex

	watches  watchSet
	pushes   []*watch // watches with a push that has not been sent, each once
	unsorted bool     // a removal may be behind another push
	batch    pushBatch
	memory   memoryWait
	// allowedBy has the callers of all subscriptions, with the rights that allowed them at the last
	// recheck. It is nil if that found no such rights, or a subscription was made since.
	allowedBy []callerRights
	// lastCaller has made or renewed the latest subscription.
	lastCaller *auth.Caller
}

// share returns a copy of caller. Subscriptions that are made with the same credentials get the same one.
func (s *serviceWatches) share(caller auth.Caller) *auth.Caller {
	if s.lastCaller == nil || *s.lastCaller != caller {
		s.lastCaller = new(caller)
	}
	return s.lastCaller
}

// clear drops all watches and their pushes.
func (s *serviceWatches) clear() {
	s.watches = nil
	s.pushes = nil
	s.batch.due = 0
}

// maxWatches bounds the subscriptions of one connection. A gateway that subscribes
// to everything has some thousands.
const maxWatches = 1 << 16

// subscribe answers SubscribeServiceRequest, which begins or ends a subscription. The service
// need not exist.
func (x *call) subscribe() error {
	q, err := grpcv2.DecodeSubscribe(x.Body)
	if err != nil {
		return decoded(err)
	}
	if q.Subscribe && x.willBeRepeated() {
		return errAbandoned
	}
	if err := checkLookup(&q.Service, q.Clusters.Value); err != nil {
		return err
	}
	switch {
	case isBlank(q.Name.Value):
		x.blank("serviceName")
		return nil
	case isBlank(q.Group.Value):
		x.blank("groupName")
		return nil
	}
	key := keyOf(&q.Service)
	if q.Subscribe {
		err = x.beginSubscription(key, q.Clusters.Value)
	} else {
		err = x.endSubscription(key)
	}
	if err != nil {
		return err
	}
	filter := hosts.Filter{Clusters: q.Clusters.Value, MarkShared: x.who.sdk.ComparesLastEntries}
	filter.MarkAnswer = filter.MarkShared && x.client.api.core.BackdatesLists()
	// The state is read after the subscription began, so that no change is missed between.
	list, err := x.client.api.core.ListFor(key, q.Clusters.Value, q.Subscribe)
	if err != nil {
		return err
	}
	head := x.head(&q.Service, q.Clusters)
	x.answer.Type = x.route.response
	x.answer.Buf = grpcv2.AppendSubscribeHead(x.answer.Buf, &head)
	x.client.api.endWithList(x.answer, list, filter)
	return nil
}

// beginSubscription subscribes the client, or changes the clusters of its subscription. Only a
// new subscription gets a first push.
func (x *call) beginSubscription(key registry.ServiceKey, clusters string) error {
	c := x.client
	core := x.client.api.core
	if !x.who.naming {
		return c.closed()
	}
	c.services.changing.Lock()
	defer c.services.changing.Unlock()
	w, err := c.watch(x.answer, key)
	if err != nil {
		return err
	}
	before := w.sub // changed only with c.services.changing held
	wanted := c.subscriberKey(x.who, clusters)
	if before != nil && before.SubscriberKey == wanted {
		c.setSubscription(w, before, x.caller)
		return nil
	}
	app := x.who.app
	if x.who.isMirror() {
		app = opsv1.MirrorApp
	}
	err = core.Subscribe(x.ctx, x.cause("subscribe"), &registry.Subscriber{
		SubscriberKey: wanted, Service: key, Protocol: registry.ProtocolGRPC, App: app,
	})
	if err != nil {
		return err
	}
	sub := core.Subscriber(key, wanted)
	if sub == nil || !c.setSubscription(w, sub, x.caller) {
		return c.closed()
	}
	if !x.who.sdk.IsOwn {
		delayUntilWelcome(x.answer)
	}
	if before != nil {
		return core.Unsubscribe(x.ctx, x.cause("subscribe"), key, before.SubscriberKey)
	}
	c.api.later(sub, c.api.firstPushDelay(key), command.Instant{})
	return nil
}

// firstPushDelay returns how long a new subscriber waits for a push if its service does not change. After a restore,
// an empty list waits for the providers, who may reconnect later than their callers. The Java SDK ignores the answer
// when it repeats a subscription, so it keeps its list until that push. The answer cannot be a refusal instead, because
// the Go SDK can deadlock if calls fail while it reconnects.
func (a *API) firstPushDelay(key registry.ServiceKey) time.Duration {
	_, left := a.waits.SinceRestore(time.Now())
	if left <= welcomeDelay {
		return welcomeDelay
	}
	if view := a.store.View(key); view != nil && len(view.Instances) > 0 {
		return welcomeDelay
	}
	return left
}

// delayUntilWelcome extends [client.delayUntilWritten] by welcomeDelay. The Nacos SDKs for Java and Go handle
// an answer and a push in different threads, and acknowledge only the push. If both overlap, a listener can get
// the older list last. The SDK's cache has the newer one, so no further push of that list repairs the listener.
func delayUntilWelcome(answer *grpcconn.Message) {
	allowPushes := answer.Written
	answer.Written = func() { time.AfterFunc(welcomeDelay, allowPushes) }
}

// endSubscription ends the client's subscription, if there is one.
func (x *call) endSubscription(key registry.ServiceKey) error {
	c := x.client
	if !x.who.naming {
		return c.closed()
	}
	c.services.changing.Lock()
	defer c.services.changing.Unlock()
	sub := c.dropSubscription(key)
	if sub == nil {
		return nil
	}
	return c.api.core.Unsubscribe(x.ctx, x.cause("unsubscribe"), key, sub.SubscriberKey)
}

// closed returns the refusal for a client that may not register or subscribe: it has left, or
// its connection is for another module.
func (c *client) closed() error {
	return command.Refuse(command.ClientClosed, "", string(c.id), "connection %s is closed", c.id)
}

// watch returns the client's watch of a service, a new one if there is none. No push is sent
// for it until answer has been written.
func (c *client) watch(answer *grpcconn.Message, key registry.ServiceKey) (*watch, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.gone {
		return nil, c.closed()
	}
	w := c.services.watches.find(key)
	if w == nil {
		if len(c.services.watches) >= maxWatches {
			return nil, command.Refuse(command.LimitExceeded, "", "", "a connection may subscribe to at most %d services", maxWatches)
		}
		w = &watch{client: c, service: new(key.Clone())}
		c.services.watches.add(w)
	}
	c.delayUntilWritten(answer, w)
	return w, nil
}

// delayPushes keeps back the pushes of a service until answer has been written, if the client has subscribed
// to the service.
func (c *client) delayPushes(answer *grpcconn.Message, key registry.ServiceKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.services.watches.find(key); w != nil {
		c.delayUntilWritten(answer, w)
	}
}

// delayUntilWritten is called with c.mu held.
func (c *client) delayUntilWritten(answer *grpcconn.Message, w *watch) {
	w.calls++
	answer.Written = func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		w.calls--
		switch {
		case w.calls > 0:
		case w.queued:
			c.schedulePush(w, c.api.core.Now())
		case w.sub == nil:
			c.services.watches.remove(w)
		}
	}
}

// setSubscription sets the subscription of a watch. It returns false if the client has left.
func (c *client) setSubscription(w *watch, sub *registry.Subscriber, caller auth.Caller) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.gone {
		return false
	}
	w.sub = sub
	w.caller = c.services.share(caller)
	w.suspended = false
	c.services.allowedBy = nil
	sub.SenderState.Store(w)
	w.service = &sub.Service // frees the copy of the key
	return true
}

// dropQueuedPush removes the push of a watch from the queue. The caller holds c.mu.
func (c *client) dropQueuedPush(w *watch) {
	if w.queued {
		c.services.pushes = slices.DeleteFunc(c.services.pushes, func(r *watch) bool { return r == w })
		w.clearPush()
	}
}

// dropSubscription removes the subscription to a service and its pending push. It returns the
// subscription, nil if there was none.
func (c *client) dropSubscription(key registry.ServiceKey) *registry.Subscriber {
	sub, unanswered := c.takeSubscription(key)
	if unanswered != nil {
		unanswered.finished(disconnected)
	}
	return sub
}

// takeSubscription removes the subscription to a service. It returns the subscription and the
// push that has not been acknowledged, nil if there is none.
func (c *client) takeSubscription(key registry.ServiceKey) (*registry.Subscriber, answerable) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.services.watches.find(key)
	if w == nil || w.sub == nil {
		return nil, nil
	}
	sub := w.sub
	unanswered := c.pending.take(w.sent)
	c.dropQueuedPush(w)
	w.sub = nil
	w.sent = 0
	w.sentChange = nil
	w.failures = 0
	if w.calls == 0 {
		c.services.watches.remove(w)
	}
	return sub, unanswered
}
