package health

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/health/probe"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The first probe of an instance starts firstProbe after it was found, plus a random part
// of the switch tcpHealthParams.max. Source: Nacos HealthCheckTask.initCheckRT.
const firstProbe = 2 * time.Second

// longestPeriod limits the probe interval, so that an extreme value of a switch cannot stop
// the probes.
const longestPeriod = time.Hour

// params returns the switch that controls the interval of a kind of probe.
func params(s *registry.Switches, kind registry.CheckType) registry.ProbeParams {
	switch kind {
	case registry.CheckHTTP:
		return s.HTTPHealthParams
	case registry.CheckMySQL:
		return s.MySQLHealthParams
	default:
		return s.TCPHealthParams
	}
}

// cost returns the response time that determines the next probe interval. Failed probes
// count as slow ones. Source: Nacos' health check processors.
func cost(r probe.Outcome, took, smoothed time.Duration, p registry.ProbeParams) time.Duration {
	switch r {
	case probe.Up:
		return took
	case probe.Down:
		return 2 * smoothed
	default:
		return millis(p.Max)
	}
}

// smooth returns the interval after a probe of the given cost. Source: Nacos
// HealthCheckCommon.reEvaluateCheckRT.
func smooth(smoothed, cost time.Duration, p registry.ProbeParams) time.Duration {
	next := time.Duration(float64(p.Factor)*float64(smoothed) + float64(1-p.Factor)*float64(cost))
	return min(max(min(next, millis(p.Max)), millis(p.Min), 0), longestPeriod)
}

// millis converts a switch value to a duration between 0 and longestPeriod.
func millis(n int) time.Duration {
	return time.Duration(min(max(n, 0), int(longestPeriod/time.Millisecond))) * time.Millisecond
}

// spread changes an interval randomly by up to a fifth, so that probes do not run in step.
// The result is never below least. random is between 0 and 1.
func spread(period, least time.Duration, random float64) time.Duration {
	d := time.Duration(float64(period) * (0.8 + 0.4*random))
	if d < least {
		d = time.Duration(float64(least) * (1 + 0.2*random))
	}
	return d
}
