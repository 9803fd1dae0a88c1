package detect

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestNewestSubscriberDoesNotHideOtherClusters(t *testing.T) {
	var q changeQueue
	for _, clusters := range []string{"east", "west", "west"} {
		q.noteSubscriber(&registry.Subscriber{Service: serviceNamed("mixed"), SubscriberKey: registry.SubscriberKey{Clusters: clusters}})
		q.noteSubscriber(&registry.Subscriber{Service: serviceNamed("equal"), SubscriberKey: registry.SubscriberKey{Clusters: "west"}})
	}
	if got := q.takeSubscribed(); !got[serviceNamed("mixed")].isMixed || got[serviceNamed("equal")].isMixed {
		t.Errorf("got %+v, want different clusters only for the service mixed", got)
	}
}
