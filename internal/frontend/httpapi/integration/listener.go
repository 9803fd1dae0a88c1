package integration

import (
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// The headers of a long poll for changed configurations. Source: Nacos
// LongPollingService.
const (
	pollTimeout  = "Long-Pulling-Timeout" // milliseconds
	pollNoHangup = "Long-Pulling-Timeout-No-Hangup"
)

const (
	// maxPoll limits how long a request is held. It is longer than the default of every
	// client (30 s) and shorter than the timeouts of usual proxies.
	maxPoll = time.Minute
	// pollMargin: the answer is sent 1/pollMargin of the time before the client gives up,
	// which is 0.5 s of 30 s, as in Nacos.
	pollMargin = 60
)

// listen answers POST /v1/cs/configs/listener: no configuration has changed. Clients ask
// again at once, so it answers only when the time of the poll is over or the server
// stops.
func listen(x *httpd.Exchange) {
	if configs, _ := x.Params().Raw("Listening-Configs"); configs == "" {
		x.Caused(400, "invalid probeModify")
		return
	}
	if hold := pollTime(x.Header(pollTimeout), x.Header(pollNoHangup)); hold > 0 {
		timer := time.NewTimer(hold)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-x.Draining():
		}
	}
	x.Empty(200)
}

// pollTime returns how long to hold a request with these headers. It is 0 for a request
// that is not a long poll, and for the first request of a client, which must not hang.
func pollTime(timeout, noHangup string) time.Duration {
	if strings.EqualFold(noHangup, "true") {
		return 0
	}
	millis, err := strconv.ParseInt(timeout, 10, 64)
	if err != nil || millis <= 0 {
		return 0
	}
	hold := time.Duration(min(millis, maxPoll.Milliseconds())) * time.Millisecond
	return hold - hold/pollMargin
}
