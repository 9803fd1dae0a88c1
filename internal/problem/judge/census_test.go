package judge

import "testing"

func TestTrialLeavesNothingMissing(t *testing.T) {
	for name, tt := range map[string]struct {
		uptime             int64
		isAsked, isRunning bool
		isMissed           bool
	}{
		"a trial":                {uptime: 30 * second},
		"a look-up":              {uptime: 30 * second, isAsked: true, isMissed: true},
		"a long run":             {uptime: establishedTime, isMissed: true},
		"another process stayed": {uptime: 30 * second, isRunning: true, isMissed: true},
	} {
		w := newWorld()
		id := w.start("hello", "1")
		if tt.isRunning {
			w.start("hello", "2")
		}
		w.pass(tt.uptime)
		if tt.isAsked {
			w.RecordDemand(&Demand{Service: serviceNamed("hello"), At: w.time})
		}
		w.remove(id, crash)
		w.pass(2 * minute)
		for _, when := range []string{"before", "after"} {
			r := w.Census()[0]
			if r.IsRecent != tt.isMissed || (len(r.Missing) > 0) != tt.isMissed || (len(w.MissingByService()) > 0) != tt.isMissed {
				t.Errorf("%s, %s a restart: got %+v, want missed: %t", name, when, r, tt.isMissed)
			}
			w.restart(t)
		}
	}
}
