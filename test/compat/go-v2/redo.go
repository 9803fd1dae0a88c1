package main

import (
	"bytes"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/nacos-group/nacos-sdk-go/v2/common/logger"
)

// redoWatch keeps the SDK from undoing a call. After a reconnection, the SDK copies its instances and
// registers them one by one. If the application changes an instance meanwhile, the copy reaches the server
// last, and no server can know that it is outdated. The SDK shows these registrations only in its log.
type redoWatch struct {
	logger.Logger

	mu            sync.Mutex
	registrations map[string]int // by service
}

// watchRedo wraps the logger of the SDK, which must have been created.
func watchRedo() *redoWatch {
	w := &redoWatch{Logger: logger.GetLogger(), registrations: map[string]int{}}
	logger.SetLogger(w)
	return w
}

func (w *redoWatch) Infof(format string, args ...any) {
	if strings.HasPrefix(format, "register instance namespaceId") {
		w.mu.Lock()
		w.registrations[args[1].(string)]++
		w.mu.Unlock()
	}
	w.Logger.Infof(format, args...)
}

func (w *redoWatch) count(service string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.registrations[service]
}

// last makes a call, and repeats it if the SDK has registered an instance of the service since the call began.
// own is the number of registrations that the call itself makes.
func (w *redoWatch) last(service string, own int, call func() (bool, error)) error {
	for {
		before := w.count(service)
		awaitRedo() // a registration that is logged already may still be on its way
		if err := done(call()); err != nil {
			return err
		}
		awaitRedo()
		if w.count(service) <= before+own {
			return nil
		}
	}
}

func awaitRedo() {
	for isRedoing() {
		time.Sleep(20 * time.Millisecond)
	}
}

func isRedoing() bool {
	stacks := make([]byte, 1<<20)
	return bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("redoRegisterEachService"))
}
