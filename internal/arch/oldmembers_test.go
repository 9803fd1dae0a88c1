package arch

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

var (
	// removalNote matches the note of a branch for old members, such as "remove that check in v0.6.0".
	removalNote = regexp.MustCompile(`(?i)\bremove\b[^.]* in v0\.(\d+)\.0`)
	// oldMember matches a remark on the members of a release.
	oldMember = regexp.MustCompile(`(?i)\bmembers? (?:of|runs?) v0\.(\d+)\.0`)
)

// TestCodeForOldMembersEnds checks that no comment outlasts the members that it is about. When a release
// raises [peer.PreviousRelease], the failures list the branches to remove.
func TestCodeForOldMembersEnds(t *testing.T) {
	var previous int
	if _, err := fmt.Sscanf(peer.PreviousRelease, "v0.%d.0", &previous); err != nil {
		t.Fatalf("read %s: %v", peer.PreviousRelease, err)
	}
	for _, p := range list(t) {
		if !p.ours() {
			continue
		}
		for _, s := range sources(t, p) {
			for _, comment := range s.tree.Comments {
				if fault := outdatedRemark(comment.Text(), previous); fault != "" {
					t.Errorf("%s: %s", s.at(comment), fault)
				}
			}
		}
	}
}

// outdatedRemark returns what is outdated in a comment, or an empty text. previous is the minor version of the oldest
// members that may share a cluster with this one. The release after this one no longer serves them.
func outdatedRemark(comment string, previous int) string {
	comment = strings.Join(strings.Fields(comment), " ")
	due := strconv.Itoa(previous + 2)
	note := removalNote.FindStringSubmatch(comment)
	if note != nil {
		if note[1] != due {
			return fmt.Sprintf("%q: remove the branch, or name v0.%s.0 if it serves members of v0.%d.0", note[0], due, previous)
		}
		return ""
	}
	for _, remark := range oldMember.FindAllStringSubmatch(comment, -1) {
		minor, _ := strconv.Atoi(remark[1])
		if minor < previous {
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
		"Remove in v0.5.0.":                                  true,
		"Remove in v0.9.0.":                                  true,
	} {
		if fault := outdatedRemark(comment, 4); (fault != "") != isOutdated {
			t.Errorf("%q: got %q, want outdated: %t", comment, fault, isOutdated)
		}
	}
}
