package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs/arrival"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// grayListeners are the listeners that do not get a normal version, because a gray release selects them.
type grayListeners struct {
	total int
	// first may have fewer than total. None of them is current.
	first []opsv1.ConfigListener
}

// keepRecipients removes the listeners that do not get the version of its arrival from a status. If that version is for all
// clients, it adds them to gray.
func keepRecipients(status *opsv1.ConfigStatus, gray *grayListeners) {
	a := status.Arrival
	gray.total += a.InGray
	status.Listeners = slices.DeleteFunc(status.Listeners, func(l opsv1.ConfigListener) bool {
		isOther := slices.Contains(a.OtherReleases, l.Gray)
		if isOther && a.Gray == "" {
			l.Current = false
			gray.first = append(gray.first, l)
		}
		return isOther
	})
}

// besideGray returns the end of a sentence that counts the listeners of outcomes. It says whom that count leaves out.
func (list *listenerList) besideGray(outcomes []opsv1.ConfigOutcome) string {
	switch {
	case list.gray.total > 0:
		return fmt.Sprintf(", apart from %d in gray releases", list.gray.total)
	case len(outcomes) == 1 && outcomes[0].Gray != "" && outcomes[0].Change != opsv1.ConfigDeleted:
		return " in the gray release"
	}
	return ""
}

// explainGray returns an error that names the listeners whom gray releases keep from a change, and adds them to d.
func (s *session) explainGray(gray *grayListeners, d *delivery) error {
	d.Listeners = &opsv1.ConfigCount{Total: d.Listeners.Total + gray.total, Current: d.Listeners.Current}
	d.Behind = gray.first[:min(len(gray.first), maxBehind)]
	releases := map[string]bool{}
	for i := range gray.first {
		releases[gray.first[i].Gray] = true
	}
	s.listBehind(d.Behind)
	names := table.Printable(strings.Join(slices.Sorted(maps.Keys(releases)), ", "))
	return fmt.Errorf("the change is stored, but gray releases (%s) keep it from %d of %s; change or end these releases, or add --skip-gray",
		names, gray.total, count(d.Listeners.Total, "listener"))
}

// countInGray counts the listeners that gray releases select.
func countInGray(status *opsv1.ConfigStatus) (sum opsv1.ConfigCount) {
	for release, n := range status.Releases {
		if release != "" {
			sum.Total += n.Total
			sum.Current += n.Current
		}
	}
	return sum
}

// upToDate counts the listeners that have the normal version, and those that get another content from a gray release.
func upToDate(status *opsv1.ConfigStatus) (current, gray int) {
	normal := arrival.LiveVersion(status.Config, "")
	if normal == nil {
		inGray := countInGray(status)
		return status.Current - inGray.Current, inGray.Total
	}
	a := arrival.Of(status, arrival.Question{Version: normal.Version})
	return a.Current, a.InGray
}
