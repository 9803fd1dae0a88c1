package listtest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestManualHasTheFigures compares all durations of some passages of the manual with those of the judge.
// Where the judge needs no figure, the test takes the server's.
func TestManualHasTheFigures(t *testing.T) {
	english := readPage(t, "../../docs/cluster-failures.md")
	chinese := readPage(t, "../../docs/zh-CN/cluster-failures.md")
	const (
		item      = `(.*(?:\n +.*)*)`
		deadlines = `[^|]*\|[^|]*\|(.*)`
		lastCell  = `.*\|(.*)\|`
	)
	type figures = []time.Duration
	for _, tt := range []struct {
		english, chinese string // expressions whose group is the passage
		want             figures
	}{
		{`1\. \*\*` + string(RunningAreListed) + item, `1\. \*\*` + item, figures{FollowTime}},
		{`2\. \*\*` + string(LaterRequestWins) + item, `2\. \*\*` + item, figures{TimeError}},
		{`3\. \*\*` + string(ListenersFollow) + item, `3\. \*\*` + item, figures{FollowTime}},
		{`4\. \*\*` + string(StoppedLeave) + item, `4\. \*\*` + item, figures{closeTime, silenceTime, deadLimit, reconnect.ReplaceTime, giveUpTime}},
		{`5\. \*\*` + string(MoveMakesNoGap) + item, `5\. \*\*` + item, figures{reconnectTime, row(registry.SDKQuick)[1], silenceTime}},
		{`\| Java, Go` + deadlines, `\| Java、Go` + deadlines, row(registry.SDKQuick)},
		{`\| Rust` + deadlines, `\| Rust` + deadlines, row(registry.SDKMedium)},
		{`\| Python` + deadlines, `\| Python` + deadlines, row(registry.SDKSlow)},
		{`Removal comes at(.*)`, `摘除发生在(.*)`, figures{reconnectTime}},
		{`A deadline does not expire while(.*)`, `一同断开的其他客户端(.*)`, figures{quietTime, reconnect.MaxExtension}},
		{`all members respond` + lastCell, `所有节点正常` + lastCell, figures{expiryTime}},
		{`requests to a member time out` + lastCell, `的请求超时 ` + lastCell, figures{lateExpiryTime}},
		{`a member hangs:` + lastCell, "状态为 `down`" + lastCell, figures{hungExpiryTime}},
		{`\[protection against mass expiry(.*)`, `\[防止批量过期(.*)`, figures{holdTime}},
		{`\*\*Recovery:(.*)`, `\*\*故障之后：(.*)`, figures{RecoveryTime}},
	} {
		for expression, page := range map[string]string{tt.english: english, tt.chinese: chinese} {
			match := regexp.MustCompile(expression).FindStringSubmatch(page)
			if match == nil {
				t.Errorf("no passage of cluster-failures.md matches %#q", expression)
			} else if got := durationsIn(t, match[1]); !slices.Equal(got, tt.want) {
				t.Errorf("the manual has %v, and the judge %v: %s", got, tt.want, match[0])
			}
		}
	}
}

// TestManualHasTheFigures ties these rows to the manual.
func TestDeadlinesForHealth(t *testing.T) {
	for sdk, kind := range map[SDK]registry.SDKKind{JavaOrGo: registry.SDKQuick, Rust: registry.SDKMedium, OtherSDK: registry.SDKSlow} {
		afterStop, afterHang := sdk.healthDeadlines()
		if got, want := []time.Duration{afterStop, afterHang}, row(kind)[1:]; !slices.Equal(got, want) {
			t.Errorf("%s: the judge has %v, and the manual %v", sdk, got, want)
		}
	}
}

// row returns the deadlines of a kind of SDK, in the order of the manual's table.
func row(sdk registry.SDKKind) (deadlines []time.Duration) {
	for _, cause := range []registry.WaitCause{registry.WaitAfterFault, registry.WaitServerLost, registry.WaitStall} {
		end := reconnect.End{SDK: sdk, Cause: cause}
		unhealthy, _ := end.Deadlines(reconnectTime)
		deadlines = append(deadlines, unhealthy)
	}
	return deadlines
}

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func durationsIn(t *testing.T, passage string) (all []time.Duration) {
	t.Helper()
	units := strings.NewReplacer(" ", "", "毫秒", "ms", "秒", "s", "分钟", "m", "min", "m")
	for _, text := range regexp.MustCompile(`\d[\d.]* (m?s\b|min|毫?秒|分钟)`).FindAllString(passage, -1) {
		d, err := time.ParseDuration(units.Replace(text))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, d)
	}
	return all
}
