package services

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// parseSigns parses a list such as "orders 80 c1, stock 81 silent". The third word is a connection, or a sign of life.
func parseSigns(t *testing.T, text string) (list []opsv1.RestartInstance) {
	for _, entry := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) {
		var i opsv1.RestartInstance
		var sign string
		if _, err := fmt.Sscan(entry, &i.Service.Service, &i.Port, &sign); err != nil {
			t.Fatal(err)
		}
		i.Responded = sign == "responded"
		i.Unprobed = sign == "unprobed"
		if strings.HasPrefix(sign, "c") {
			i.Connections = []string{sign}
		}
		list = append(list, i)
	}
	return list
}

func TestComeback(t *testing.T) {
	for name, tt := range map[string]struct {
		port              int32
		before, now, want string
	}{
		"all is back":                  {80, "a 80 c1, b 81 c2", "a 80 c3, b 81 c4", "at once"},
		"the old connection stays":     {80, "a 80 c1", "a 80 c1", "never"},
		"nothing is back":              {80, "a 80 c1", "", "never"},
		"it had left before":           {80, "", "", "never"},
		"an interface is dropped":      {80, "a 80 c1, b 80 c1", "a 80 c2", "after a while"},
		"a protocol is dropped":        {80, "a 80 c1, a 81 c1", "a 80 c2", "after a while"},
		"only another port is back":    {80, "a 80 c1, b 81 c2", "a 80 c1, b 81 c3", "never"},
		"no heartbeat":                 {80, "a 80 silent", "a 80 silent", "never"},
		"a heartbeat":                  {80, "a 80 silent", "a 80 responded", "at once"},
		"no probes":                    {80, "a 80 silent", "a 80 unprobed", "at once"},
		"one program of a machine":     {0, "a 80 c1, b 81 c2", "a 80 c3, b 81 c2", "after a while"},
		"a machine lacks a program":    {0, "a 80 c1, b 81 c2", "a 80 c3", "never"},
		"a machine has a dead program": {0, "a 80 c1, b 81 silent", "a 80 c3, b 81 silent", "never"},
	} {
		back := newComeback(parseSigns(t, tt.before), tt.port)
		back.update(parseSigns(t, tt.now), time.Minute)
		got := "never"
		if back.isComplete(time.Minute) {
			got = "at once"
		} else if back.isComplete(time.Minute + settleTime) {
			got = "after a while"
		}
		if got != tt.want {
			t.Errorf("%s: it is back %s, want %s", name, got, tt.want)
		}
	}
}
