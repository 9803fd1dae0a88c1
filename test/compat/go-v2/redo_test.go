package main

import (
	"testing"
	"time"
)

// redoRegisterEachService acts like the SDK's function of that name, whose request takes a while after its log line.
func redoRegisterEachService(logged chan<- struct{}, requests chan<- string) {
	close(logged)
	time.Sleep(100 * time.Millisecond)
	requests <- "register"
}

func TestCallFollowsARedoThatHasBegun(t *testing.T) {
	logged := make(chan struct{})
	requests := make(chan string, 2)
	go redoRegisterEachService(logged, requests)
	<-logged
	err := new(redoWatch).last("orders", 0, func() (bool, error) {
		requests <- "deregister"
		return true, nil
	})
	if first := <-requests; err != nil || first != "register" {
		t.Errorf("the first request is %s (%v), want that of the redo", first, err)
	}
}
