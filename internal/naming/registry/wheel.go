package registry

import "time"

// The wheel has one slot per tick. Records that are due after the last slot wait in that
// slot and are scheduled again when it is reached.
const (
	wheelTick  = 250 * time.Millisecond
	wheelSlots = 256 // a horizon of 64 s, past the default times
)

// wheel is a timer wheel: it finds the records whose lease may have ended. Beats do not
// move a record. When its slot is reached, the record is checked and scheduled again
// according to its latest beat. The shard's lock guards it.
type wheel struct {
	slots    [wheelSlots]*record // lists linked through [record.timer]
	visiting *record             // the list of the slot that advance visits
	at       int64               // the tick that time has reached; no record waits before it
}

// timer is the position of a record in the wheel. The zero value is outside of it.
type timer struct {
	next *record
	prev **record // what points to the record; nil when it is in no slot
}

// schedule makes advance visit r when it is due.
func (w *wheel) schedule(r *record, due time.Duration) {
	tick := min(max(int64(due/wheelTick), w.at), w.at+wheelSlots-1)
	w.unschedule(r)
	slot := &w.slots[tick%wheelSlots]
	r.timer = timer{next: *slot, prev: slot}
	if r.timer.next != nil {
		r.timer.next.timer.prev = &r.timer.next
	}
	*slot = r
}

// unschedule removes r from the wheel, if it is in it.
func (w *wheel) unschedule(r *record) {
	t := &r.timer
	if t.prev == nil {
		return
	}
	*t.prev = t.next
	if t.next != nil {
		t.next.timer.prev = t.prev
	}
	*t = timer{}
}

// advance moves the wheel to now and calls visit with the records that may be due. visit
// schedules records that are not due yet again, and may then get them a second time. The
// slot of the current tick is visited again by the next call, because part of its records
// may be due later within the tick.
func (w *wheel) advance(now time.Duration, visit func(*record)) {
	reached := int64(now / wheelTick)
	from := max(w.at, reached-wheelSlots+1)
	w.at = max(w.at, reached)
	for tick := from; tick <= reached; tick++ {
		slot := &w.slots[tick%wheelSlots]
		w.visiting = *slot
		*slot = nil
		if w.visiting != nil {
			w.visiting.timer.prev = &w.visiting
		}
		for w.visiting != nil {
			r := w.visiting
			w.unschedule(r)
			visit(r)
		}
	}
}
