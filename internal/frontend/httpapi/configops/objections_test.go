package configops

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func acceptances(list []opsv1.Objection) (accept []string) {
	for _, o := range list {
		accept = append(accept, o.Accept)
	}
	return accept
}

func TestApplyListsAllObjections(t *testing.T) {
	r := newRig(t)
	const changes = `"source":"git","changes":[{"dataId":"a","content":"1"},{"dataId":"b.yaml","content":"broken"},{"dataId":"c.yaml","content":"broken"}]}`
	r.send(200, "POST /configs/apply", `{"source":"git","changes":[{"dataId":"a","content":"1"}]}`)
	hotfix := call[opsv1.ConfigOutcome](r, 200, "PUT /config?dataId=a", "99")
	equal(t, "the notice of the hotfix", []string{hotfix.Notices[0].Code.Code, hotfix.Warning}, []string{"folder-owns", ""})

	all := []string{"hotfix public/DEFAULT_GROUP/a@2", "syntax public/DEFAULT_GROUP/b.yaml", "syntax public/DEFAULT_GROUP/c.yaml"}
	for _, options := range []string{"", `"dryRun":true,`} {
		refusal := call[opsv1.Error](r, 409, "POST /configs/apply", "{"+options+changes)
		equal(t, "objections", acceptances(refusal.Objections), all)
		equal(t, "code", refusal.ErrorCode.Code, "apply-undoes")
	}
	preview := call[opsv1.ConfigOutcomes](r, 200, "POST /configs/apply?accept=*", `{"dryRun":true,`+changes)
	equal(t, "objections of the preview", acceptances(preview.Objections), all)

	refusal := call[opsv1.Error](r, 422, "POST /configs/apply", `{"overwrite":true,"accept":["syntax public/DEFAULT_GROUP/b.yaml"],`+changes)
	equal(t, "the rest", acceptances(refusal.Objections), all[2:])
	equal(t, "its place", []any{refusal.Config.Key.DataID, refusal.Config.Line}, []any{"c.yaml", 2})
	r.send(400, "POST /configs/apply", `{"accept":["hotfx"],`+changes)
	r.as("bob", "r public:*:config/*", "w public:*:config/b.yaml").send(403, "POST /configs/apply", "{"+changes)
	r.send(200, "POST /configs/apply?accept=hotfix+public/DEFAULT_GROUP/a@2", `{"force":true,`+changes)
}

func TestImportOfAnArchiveUndoesNoHotfix(t *testing.T) {
	r := newRig(t)
	r.send(200, "PUT /config?dataId=a", "1")
	r.send(200, "PUT /config?dataId=b", "1")
	r.send(200, "PUT /config?dataId=unchanged", "1")
	export := r.send(200, "GET /configs/export", "")
	r.send(200, "PUT /config?dataId=a", "99")
	r.send(200, "DELETE /config?dataId=b", "")
	const a, b = "public/DEFAULT_GROUP/a@2", "public/DEFAULT_GROUP/b@2"
	for policy, want := range map[string][]string{
		"abort": {"existing " + a, "hotfix " + a, "hotfix " + b}, "overwrite": {"hotfix " + a, "hotfix " + b}, "skip": {"hotfix " + b},
	} {
		equal(t, policy, acceptances(call[opsv1.Error](r, 409, "POST /configs/import?policy="+policy, export).Objections), want)
	}
	r.send(200, "POST /configs/import?namespace=dev", export)
	r.send(200, "POST /configs/import?policy=overwrite&accept=hotfix+public/DEFAULT_GROUP/a@2&accept=hotfix+public/DEFAULT_GROUP/b@2", export)
}

func TestOutcomeHasSeveralNotices(t *testing.T) {
	r := newRig(t)
	r.send(200, "PUT /config?dataId=a.yaml&source=git", "a: 1")
	r.send(200, "PUT /config/gray?dataId=a.yaml&tag=blue", "a: 2")
	var codes []string
	for _, n := range call[opsv1.ConfigOutcome](r, 200, "PUT /config?dataId=a.yaml&accept=syntax+public/DEFAULT_GROUP/a.yaml", "broken").Notices[1:] {
		codes = append(codes, n.Code.Code)
	}
	equal(t, "after the one of the syntax", codes, []string{"gray-keeps-clients", "folder-owns"})
	equal(t, "a return to the file's content", len(call[opsv1.ConfigOutcome](r, 200, "POST /config/rollback?dataId=a.yaml", "").Notices), 1)
}
