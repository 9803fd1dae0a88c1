package registry

import (
	"fmt"
	"slices"
	"testing"
)

func TestEachSubscriberGetsToBeFirst(t *testing.T) {
	var subs subscriptions
	for n := range 10 {
		subs = subs.with(&Subscriber{SubscriberKey: SubscriberKey{Client: ClientID(fmt.Sprint(n * 7 % 10))}})
	}
	first := map[*Subscriber]int{}
	for turn := range uint32(1000) {
		list := subs.rotated(turn)
		first[list[0]]++
		if SortSubscribers(list); !slices.Equal(list, subs) {
			t.Fatalf("turn %d has other subscribers", turn)
		}
	}
	for _, sub := range subs {
		if n := first[sub]; n < 90 || n > 110 {
			t.Errorf("subscriber %s was first %d times of 1000, want about 100", sub.Client, n)
		}
	}
}
