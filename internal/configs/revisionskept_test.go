package configs_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
)

func TestRevisionsAgeFromTheFirstInstanceOfTheirApplication(t *testing.T) {
	withRevisions(t, func(r *revisionRig) {
		all := []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}
		r.provide(all...)
		r.after(2*revisionAge, all...)
		r.name(12)
		r.after(revisionAge, all...)
		r.after(3*time.Hour, 12)
	})
}

func TestNextLeaderKnowsOfABriefUseOfARevision(t *testing.T) {
	withRevisions(t, func(r *revisionRig) {
		r.provide(1, 2)
		r.name(1)
		r.after(revisionAge+time.Minute, 1, 2)
		r.name(1, 2)
		r.after(2*time.Minute, 1, 2)
		r.name(1)
		r.restart()
		r.after(revisionAge, 1, 2)
	})
}

func TestConfigurationsThatResembleRevisionsStay(t *testing.T) {
	withRevisions(t, func(r *revisionRig) {
		want := []int{0}
		for i, content := range []string{
			`{"tenantId":"GROUP","plan":"gold"}`,
			`{"app":"orders","revision":"GROUP"}`,
			`{"app":"orders","revision":"GROUP","services":null}`,
			`{"app":"orders","revision":"GROUP","services":["mail"]}`,
			`{"app":"orders","revision":"GROUP","services":{"mail":true}}`,
			`{"app":"shop","revision":"GROUP","services":{}}`,
			`{"app":"orders","revision":"7","id":"GROUP","services":{}}`,
			`{"App":"orders","Revision":"GROUP","Services":{}}`,
			`{"copy":{"app":"orders","revision":"GROUP","services":{}}}`,
			`{"app":"orders","revision":"GROUP","services":{}} # a note`,
			"app: orders\nrevision: \"GROUP\"\nservices: {}",
		} {
			k := revisionKey(i + 1)
			r.publish(k, strings.ReplaceAll(content, "GROUP", k.Group))
			want = append(want, i+1)
		}
		r.provide(0, 18)
		r.write(catalog.Change{Key: revisionKey(18), Content: "{}", Gray: &catalog.Rule{Percent: 5}})
		r.publish(revisionKey(19), `{"app":"orders","revision":"`+revisionKey(19).Group+`","services":{"shop.Stock:tri":{"name":"shop.Stock","port":50051}}}`)
		r.name(0)
		r.after(revisionAge+3*time.Hour, append(want, 18)...)
	})
}

func TestRevisionStaysWhileAnyMemberMayHaveAListener(t *testing.T) {
	var all memberstest.Cluster
	var logged bytes.Buffer
	leader, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{Members: all.Add("a", "a:8848"), Logger: slog.New(slog.NewTextHandler(&logged, nil))})
	other, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{Members: all.Add("b", "b:8848")})
	r := &revisionRig{rig: rig{Store: leader, t: t}}
	passMonths := func(want ...int) {
		t.Helper()
		for range 3 {
			if err := leader.AgeRevisions(t.Context(), []string{revisionKey(1).Group}, revisionAge); err != nil {
				t.Fatal(err)
			}
		}
		r.expect(want...)
	}
	r.provide(1, 2, 3)
	rig{Store: other, t: t}.connect(catalog.Client{}).listen(held(revisionKey(2), ""))
	passMonths(1, 2)
	if text := logged.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "group="+revisionKey(3).Group) {
		t.Errorf("the log does not name the one deletion: %s", text)
	}
	r.provide(4)
	all.Add("c", "c:8848") // it does not answer
	passMonths(1, 2, 4)
}
