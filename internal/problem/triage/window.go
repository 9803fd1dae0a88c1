package triage

import (
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // for images without zone files

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// window is a time of each day. It may reach over midnight.
type window struct {
	from, to time.Time // only their hours and minutes count
	// zone returns nil if this member knows neither the zone nor its offset. The first call reads the
	// zone files of the system, so applying a command or a snapshot must not call it.
	zone func() *time.Location
}

// parseWindow reads a time such as 22:00-06:00. offset stands in for a zone that this member does not know.
func parseWindow(daily, zone, offset string) (*window, error) {
	first, second, _ := strings.Cut(daily, "-")
	from, fromErr := time.Parse("15:04", first)
	to, toErr := time.Parse("15:04", strings.Replace(second, "24:00", "00:00", 1))
	if fromErr != nil || toErr != nil || from.Equal(to) {
		return nil, command.Refusal(command.InvalidArgument, "daily", "",
			phrase.New("daily-invalid", "daily: %{value}.64q is not a time range such as 22:00-06:00",
				"“{value}”不是时间段，请写成 22:00-06:00 的形式。", daily))
	}
	load := func() *time.Location {
		if location := loadZone(zone); location != nil {
			return location
		}
		return loadZone(offset)
	}
	return &window{from: from, to: to, zone: sync.OnceValue(load)}, nil
}

// offsetLayout is the form of an offset from UTC.
const offsetLayout = "-07:00"

// loadZone returns a zone such as Asia/Shanghai or +08:00, or nil if this machine does not know it.
func loadZone(name string) *time.Location {
	if offset, err := time.Parse(offsetLayout, name); err == nil {
		_, seconds := offset.Zone()
		return time.FixedZone(name, seconds)
	}
	location, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return nil
	}
	return location
}

// offsetOf returns the offset that a zone has now, or an error for the user if this machine does not know it.
func offsetOf(zone string, now time.Time) (string, error) {
	location := loadZone(zone)
	if location == nil {
		return "", command.Refusal(command.InvalidArgument, "zone", "",
			phrase.New("zone-invalid", "zone: %{value}.64q is not a time zone such as Asia/Shanghai, UTC or +08:00",
				"“{value}”不是时区，请写成 Asia/Shanghai、UTC 或 +08:00 的形式。", zone))
	}
	return now.In(location).Format(offsetLayout), nil
}

// latest returns the last occurrence of the window that has begun by now. Both times are zero if the
// zone is not known.
func (w *window) latest(now time.Time) (begin, end time.Time) {
	zone := w.zone()
	if zone == nil {
		return begin, end
	}
	year, month, day := now.In(zone).Date()
	on := func(day int, clock time.Time) time.Time {
		return time.Date(year, month, day, clock.Hour(), clock.Minute(), 0, 0, zone)
	}
	if on(day, w.from).After(now) {
		day--
	}
	if w.to.Before(w.from) {
		return on(day, w.from), on(day+1, w.to)
	}
	return on(day, w.from), on(day, w.to)
}
