package sites

import (
	"encoding/json"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// A follower also tells its primary which gray releases have awaited clients, so that a rollout can wait for them.

// maxInterruptedBytes has room for [maxFailing] contents.
const maxInterruptedBytes = 4 << 10

// interruptedContent is a gray release whose clients at a follower are or were awaited; see [opsv1.ConfigSite].
type interruptedContent struct {
	Digest   string `json:"digest"`
	Awaited  int    `json:"awaited,omitempty"`
	Returned int64  `json:"returned,omitempty"`
	// Looping is that of [opsv1.SiteFailure], and Alike is [opsv1.SiteRollCall.LoopingAlike].
	Looping int `json:"looping,omitempty"`
	Alike   int `json:"alike,omitempty"`
}

// interruptedContents returns the copied gray releases with interrupted clients. If their failure is certain, it only says
// whether they keep ending.
func (s *Site) interruptedContents(verdicts []opsv1.VersionVerdict) (list []interruptedContent) {
	for _, verdict := range verdicts {
		content := interruptedContent{Awaited: max(verdict.Awaited, verdict.Missing), Returned: verdict.Returned, Alike: verdict.LoopingAlike}
		if verdict.Tentative {
			content.Awaited = max(content.Awaited, verdict.Failed)
		} else if verdict.IsFailing() {
			content = interruptedContent{Looping: verdict.OnlyLooping()}
		}
		if verdict.Gray == "" || content == (interruptedContent{}) {
			continue
		}
		content.Digest = s.judgedDigest(&verdict)
		if content.Digest != "" {
			list = append(list, content)
		}
	}
	return list[:min(len(list), maxFailing)]
}

func parseInterrupted(text string) (list []interruptedContent, err error) {
	if text != "" && (len(text) > maxInterruptedBytes || json.Unmarshal([]byte(text), &list) != nil) {
		return nil, invalid("interrupted: %.40q is not a JSON list of contents with at most %d bytes", text, maxInterruptedBytes)
	}
	return list, nil
}

// addInterrupted adds to site what list says about the gray releases of config.
func addInterrupted(site *opsv1.ConfigSite, config *catalog.Config, list []interruptedContent) {
	for _, v := range config.Gray {
		for _, c := range list {
			if c.Digest != contentDigest(config.Key, v) {
				continue
			}
			site.Awaited += c.Awaited
			site.Returned = max(site.Returned, c.Returned)
			if site.Failing != nil && site.Failing.Version == v.Number {
				site.Failing.Looping = c.Looping
			}
			if site.RollCall != nil {
				site.RollCall.LoopingAlike += c.Alike
			}
		}
	}
}
