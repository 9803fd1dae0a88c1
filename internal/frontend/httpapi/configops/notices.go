package configops

import (
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// warn adds a notice about the content or its delivery to an outcome, unless it is empty.
func warn(o *opsv1.ConfigOutcome, warning phrase.Phrase) {
	if warning.Text == "" {
		return
	}
	code := phrase.Decode[opsv1.Phrase](warning.Code)
	o.Notices = append(o.Notices, opsv1.Notice{Text: warning.Text, Code: code, Warning: true})
	if o.Warning == "" {
		o.Warning, o.WarningCode = warning.Text, code
	} else {
		o.Warning += ". Also: " + warning.Text
	}
}

// warnOfReleases names the gray releases whose clients do not get a new normal version.
func (a *API) warnOfReleases(outcome *opsv1.ConfigOutcome, done *catalog.Outcome) {
	c := a.store.Peek(done.Key)
	if c == nil || len(c.Gray) == 0 || outcome.Gray != "" || done.Op != catalog.Created && done.Op != catalog.Updated {
		return
	}
	names := make([]string, len(c.Gray))
	for i, v := range c.Gray {
		names[i] = v.GrayName()
	}
	warn(outcome, phrase.New("gray-keeps-clients", "the clients of these gray releases do not get this version: %{names}.300s",
		"以下灰度发布的客户端不会收到此版本：{names}。", strings.Join(names, ", ")))
}

// noteFolder says that a change by hand will stop the applies of a folder.
func (a *API) noteFolder(outcome *opsv1.ConfigOutcome, done *catalog.Outcome) {
	if outcome.Gray != "" || done.Before == nil || done.Before.Sum() == done.Version.Sum() {
		return
	}
	if folder, stops := a.store.Peek(done.Key).StopsApplies(done.Version); stops {
		notice := configs.FolderNotice(done.Key, folder)
		outcome.Notices = append(outcome.Notices, opsv1.Notice{Text: notice.Text, Code: phrase.Decode[opsv1.Phrase](notice.Code)})
	}
}
