package config

import (
	"context"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// review prints what the request r would do with the drafts of b, and changes nothing. It needs only
// the permission to read. If there are objections, it prints the differences too.
func (s *session) review(ctx context.Context, r *opsv1.ConfigApply, b *batch, current snapshot) error {
	r.DryRun, r.Diff, r.Accept = true, true, confirm.Everything()
	outcomes, err := s.preview(ctx, r, b, current)
	if err != nil {
		return err
	}
	return s.finishAll(ctx, &changeFlags{dryRun: true}, b.withoutProtected(outcomes), b.leftOut)
}

// preview returns the outcomes of a dry run. Rollcall computes them on the server. Nacos has no dry runs.
func (s *session) preview(ctx context.Context, r *opsv1.ConfigApply, b *batch, current snapshot) ([]opsv1.ConfigOutcome, error) {
	if !s.nacos {
		done, err := s.write(ctx, r, b.drafts...)
		return done.Outcomes, err
	}
	s.previewed = s.mistakesOf(current, b.drafts)
	return s.previewLocally(ctx, r, b)
}

// previewLocally reads the contents from the server and compares them with the drafts.
func (s *session) previewLocally(ctx context.Context, r *opsv1.ConfigApply, b *batch) (outcomes []opsv1.ConfigOutcome, err error) {
	var only opsv1.ConfigKey
	if len(b.drafts) == 1 && !r.Prune {
		only = b.drafts[0].ConfigKey
	}
	current, err := s.snapshotOf(ctx, only)
	if err != nil {
		return nil, err
	}
	for _, d := range b.drafts {
		c := current.of(d.ConfigKey)
		published := *d
		if d.DataKey == "" && d.Content == c.Content {
			published.DataKey = c.DataKey
		}
		if d.Type != nil && *d.Type == "yml" {
			published.Type = new("yaml")
		}
		outcomes = append(outcomes, s.compare(c, &published))
	}
	if r.Prune {
		own, _ := b.missing(current, r.Source)
		for _, c := range own {
			outcomes = append(outcomes, s.compare(c, nil))
		}
	}
	return outcomes, nil
}

// noFile is the label of a side of a difference that does not exist.
const noFile = "/dev/null"

// compare returns what d would do to current, which has no MD5 if it does not exist. A nil d
// deletes.
func (s *session) compare(current *opsv1.Config, d *draft) opsv1.ConfigOutcome {
	o := opsv1.ConfigOutcome{ConfigKey: current.ConfigKey, Change: opsv1.ConfigUnchanged, Before: current.Version}
	label := strings.TrimSuffix(current.String()+" version "+number(current.Version), " version ")
	switch {
	case d == nil:
		o.Change = opsv1.ConfigDeleted
		o.Diff = s.unified(o.ConfigKey, label, noFile, current.Content, "")
		return o
	case current.MD5 == "":
		o.Change = opsv1.ConfigCreated
		o.Diff = s.unified(o.ConfigKey, noFile, d.file, "", d.Content)
		return o
	}
	for _, a := range []struct {
		name string
		was  string
		is   *string
	}{
		{"type", current.Type, d.Type},
		{"app", current.App, d.App},
		{"description", current.Description, d.Description},
		{"tags", current.Tags, d.Tags},
		{"use", current.Use, d.Use},
		{"effect", current.Effect, d.Effect},
		{"schema", exportedSchema(current), d.Schema},
		{"dataKey", current.DataKey, &d.DataKey},
	} {
		if a.is != nil && *a.is != a.was {
			o.Attributes = append(o.Attributes, a.name)
		}
	}
	if current.Content != d.Content || len(o.Attributes) > 0 {
		o.Change = opsv1.ConfigUpdated
		o.Diff = s.unified(o.ConfigKey, label, d.file, current.Content, d.Content)
	}
	return o
}

// unified returns the difference of two texts by lines.
func (s *session) unified(key opsv1.ConfigKey, fromLabel, toLabel, from, to string) string {
	if from == to {
		return ""
	}
	diff, _ := udiff.ToUnified(fromLabel, toLabel, from, udiff.Lines(from, to), udiff.DefaultContextLines) // fails only for edits of another text
	return s.withoutSecrets(key, from, diff)
}
