package command

import (
	"encoding/json"
	"testing"
)

// The logs of all releases have the revision time in the member "Wall".
func TestStoredInstant(t *testing.T) {
	for want, instant := range map[string]Instant{
		`{"Wall":1000,"Lease":7}`:             {Wall: 1000, Lease: 7},
		`{"Wall":1500,"Lease":7,"Ahead":500}`: {Wall: 1000, Lease: 7, Ahead: 500},
	} {
		data, err := json.Marshal(instant)
		if string(data) != want || err != nil {
			t.Errorf("%+v is stored as %s, %v, want %s", instant, data, err, want)
		}
		var got Instant
		if err := json.Unmarshal(data, &got); got != instant || err != nil {
			t.Errorf("%s is read as %+v, %v, want %+v", data, got, err, instant)
		}
	}
}
