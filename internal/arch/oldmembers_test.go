package arch

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	client "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

var (
	// removalNote matches the note of a branch for old members, such as "remove that check in v0.6.0".
	removalNote = regexp.MustCompile(`(?i)\bremove\b[^.]* in (v\d+\.\d+\.0)`)
	// oldMember matches a remark on the members of a release.
	oldMember = regexp.MustCompile(`(?i)\bmembers? (?:of|runs?) (v\d+\.\d+\.0)`)
)

// TestCodeForOldMembersEnds checks that no comment outlasts the members that it is about. When a release
// raises [peer.PreviousRelease], the failures list the branches to remove.
func TestCodeForOldMembersEnds(t *testing.T) {
	current := parseRelease(client.Version())
	next := fmt.Sprintf("v%d.%d.0", current[0], current[1]+1)
	for _, p := range list(t) {
		if !p.ours() {
			continue
		}
		for _, s := range sources(t, p) {
			for _, comment := range s.tree.Comments {
				if fault := outdatedRemark(comment.Text(), peer.PreviousRelease, next); fault != "" {
					t.Errorf("%s: %s", s.at(comment), fault)
				}
			}
		}
	}
}

// parseRelease returns the major and the minor number of a version such as v1.2.0.
func parseRelease(version string) []int {
	var major, minor int
	_, _ = fmt.Sscanf(version, "v%d.%d", &major, &minor) // all callers pass that form
	return []int{major, minor}
}

// outdatedRemark returns what is outdated in a comment, or an empty text. previous is the release of the oldest
// members that may share a cluster with this one. next is the release after this one, which no longer serves them.
func outdatedRemark(comment, previous, next string) string {
	comment = strings.Join(strings.Fields(comment), " ")
	note := removalNote.FindStringSubmatch(comment)
	if note != nil {
		if note[1] != next {
			return fmt.Sprintf("%q: remove the branch, or name %s if it serves members of %s", note[0], next, previous)
		}
		return ""
	}
	for _, remark := range oldMember.FindAllStringSubmatch(comment, -1) {
		if slices.Compare(parseRelease(remark[1]), parseRelease(previous)) < 0 {
			return fmt.Sprintf("%q: no such member can be in the cluster; remove the remark, and the code that serves it", remark[0])
		}
	}
	return ""
}

func TestOutdatedRemark(t *testing.T) {
	for comment, isOutdated := range map[string]bool{
		"Members of v0.4.0 ignore it.":                       false,
		"Members of v0.3.0 ignore it.":                       true,
		"It is false while a member\nruns v0.3.0.":           true,
		"Logs of v0.3.0 have it.":                            false,
		"for members of v0.4.0; remove that check in v0.6.0": false,
		"It refuses a member of v0.3.0. Remove in v0.6.0.":   false,
		"Members of v1.0.0 ignore it.":                       false,
		"Remove in v1.6.0.":                                  true,
		"Remove in v0.5.0.":                                  true,
		"Remove in v0.9.0.":                                  true,
	} {
		if fault := outdatedRemark(comment, "v0.4.0", "v0.6.0"); (fault != "") != isOutdated {
			t.Errorf("%q: got %q, want outdated: %t", comment, fault, isOutdated)
		}
	}
}
