package configops

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/paging"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/audited"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// find returns the configuration that the parameters name, which may be a deleted one. The caller
// reads its other parameters first.
func (a *API) find(x *httpd.Exchange, p *params) (*catalog.Config, error) {
	key := p.key()
	if p.err != nil {
		return nil, p.err
	}
	return a.lookUp(x, key)
}

// lookUp returns a configuration, which may be a deleted one.
func (a *API) lookUp(x *httpd.Exchange, key catalog.Key) (*catalog.Config, error) {
	c, err := a.store.Get(x.Context(), key)
	if err == nil && c == nil {
		return nil, a.notFound(x, key)
	}
	return c, err
}

// notFound names the configurations with the same data ID that the caller may read.
func (a *API) notFound(x *httpd.Exchange, key catalog.Key) error {
	r := opswire.NewRefusal(404, phrase.New("config-not-found", "there is no configuration %{name}s in group %{group}s of namespace %{namespace}s",
		"命名空间 {namespace} 的分组 {group} 中没有配置 {name}。", key.DataID, key.Group, key.Namespace))
	r.Body.Config = &opsv1.ConfigProblem{Key: new(opsv1.ConfigKey(key))}
	rights := x.Caller().Rights()
	found, _ := a.store.Search(x.Context(), configs.Query{AllNamespaces: true, DataID: key.DataID, Filter: func(c *catalog.Config) bool {
		return rights.Allow(auth.Read, resource(c.Key))
	}})
	for _, c := range paging.Slice(found.Configs, 0, 10) {
		r.Body.Config.Elsewhere = append(r.Body.Config.Elsewhere, opsv1.ConfigKey(c.Key))
	}
	return r
}

func numbered(c *catalog.Config, number int64) (*catalog.Version, error) {
	if v := c.Version(number); v != nil {
		return v, nil
	}
	return nil, opswire.NewRefusal(404,
		phrase.New("version-not-found", "%s has no version %{version}d; the oldest version is %d and the newest is %d",
			"版本 v{version} 不存在或已被清理。", c.Key, number, c.Versions[0].Number, c.Versions[len(c.Versions)-1].Number))
}

// get answers GET /config.
func (a *API) get(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	number := p.version("version")
	gray := p.text("gray")
	raw := p.boolean("raw")
	c, err := a.find(x, p)
	if err != nil {
		return nil, err
	}
	v, err := selected(c, number, gray)
	if err != nil {
		return nil, err
	}
	if raw {
		v = cmp.Or(successorOf(c, v), v)
	}
	if err := c.Key.CheckKept(v); err != nil {
		return nil, err
	}
	if v.Op == catalog.Deleted && (number == 0 || raw) {
		before := c.Before(v)
		if before != nil && before.IsErased() {
			return nil, opswire.NewRefusal(404, phrase.New("config-deleted-erased", "%s was deleted with version %{version}d, and its content has been erased",
				"该配置已在 v{version} 被删除，其内容已被擦除。", c.Key, v.Number))
		}
		return nil, opswire.NewRefusal(404, phrase.New("config-deleted", "%s was deleted with version %{version}d; a rollback brings it back",
			"该配置已在 v{version} 被删除，可以通过回滚恢复。", c.Key, v.Number))
	}
	if !raw {
		discloseConfig(x, c, v)
		if err := reserveAnswer(x, configSize(c, v, true)); err != nil {
			return nil, err
		}
		return withLongTexts(x, wireConfig(c, v, x.Caller().Rights(), a.deps.Reach(), true)), nil
	}
	audited.Disclose(x, c.Key, v)
	x.SetHeader("X-Content-Type-Options", "nosniff")
	x.AnswerString(200, "text/plain; charset=utf-8", v.Content)
	return nil, nil
}

// selected returns the version with a number, or else that of a gray release, or else the latest one.
func selected(c *catalog.Config, number int64, gray string) (*catalog.Version, error) {
	switch {
	case number != 0:
		return numbered(c, number)
	case gray == "":
		return c.Latest(), nil
	case c.Live(gray) == nil:
		return nil, opswire.NewRefusal(404, phrase.New("gray-not-found", "%s has no gray release %.64q", "该灰度发布已经结束。", c.Key, gray))
	}
	return c.Live(gray), nil
}

// discloseConfig notes the contents of [wireConfig] for the audit trail.
func discloseConfig(x *httpd.Exchange, c *catalog.Config, v *catalog.Version) {
	if !slices.Contains(c.Gray, v) {
		audited.Disclose(x, c.Key, v)
	}
	audited.Disclose(x, c.Key, c.Gray...)
}

// versions answers GET /config/versions.
func (a *API) versions(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	offset := p.offset()
	limit := p.limit()
	c, err := a.find(x, p)
	if err != nil {
		return nil, err
	}
	newestFirst := slices.Clone(c.Versions)
	slices.Reverse(newestFirst)
	answer := opsv1.ConfigVersions{ConfigKey: opsv1.ConfigKey(c.Key), Versions: []opsv1.ConfigVersion{}, Total: len(c.Versions)}
	listed := paging.Slice(newestFirst, offset, limit)
	if err := reserveAnswer(x, versionsSize(c.Key, false, listed...)); err != nil {
		return nil, err
	}
	for _, v := range listed {
		answer.Versions = append(answer.Versions, wireVersion(c, v, false))
	}
	return answer, nil
}

// diff answers GET /config/diff.
func (a *API) diff(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	fromNumber := p.version("from")
	toNumber := p.version("to")
	c, err := a.find(x, p)
	if err != nil {
		return nil, err
	}
	to, err := numbered(c, cmp.Or(toNumber, c.Latest().Number))
	if err != nil {
		return nil, err
	}
	from := replacedBy(c, to)
	if fromNumber != 0 {
		if from, err = numbered(c, fromNumber); err != nil {
			return nil, err
		}
	} else if from == nil && to.Op != catalog.Created {
		return nil, opswire.NewRefusal(404, phrase.New("earlier-version-pruned", "the version before version %{version}d of %s is no longer kept",
			"v{version} 之前的版本已被清理。", to.Number, c.Key))
	}
	answer := opsv1.ConfigDiff{ConfigKey: opsv1.ConfigKey(c.Key), To: wireVersion(c, to, false)}
	if from != nil {
		answer.From = new(wireVersion(c, from, false))
	}
	from = cmp.Or(successorOf(c, from), from)
	to = cmp.Or(successorOf(c, to), to)
	audited.Disclose(x, c.Key, from, to)
	diff, err := unified(x, c.Key, from, to, 0)
	answer.Diff = x.LongText(diff)
	return answer, err
}

// replacedBy returns the version that the clients of v had before it, or nil.
func replacedBy(c *catalog.Config, v *catalog.Version) *catalog.Version {
	if v.Gray == nil || v.Op != catalog.Created {
		return c.Before(v)
	}
	for _, normal := range slices.Backward(c.Versions) {
		if normal.Number < v.Number && normal.Gray == nil {
			return normal
		}
	}
	return nil
}

const (
	// maxDiffLines limits the lines of two versions that are compared.
	maxDiffLines = 1_000_000
	// A comparison needs diffLineBytes for each line, and diffCopies of both contents.
	diffLineBytes = 150
	diffCopies    = 4
)

// unified returns the difference between two versions, which may be nil. used is the length of the
// differences that the answer has already.
func unified(x *httpd.Exchange, key catalog.Key, from, to *catalog.Version, used int64) (diff string, err error) {
	if err := cmp.Or(key.CheckKept(to), key.CheckKept(from)); err != nil {
		return "", err
	}
	side := func(v *catalog.Version) (label, content string) {
		if v == nil || v.Op == catalog.Deleted {
			return "/dev/null", ""
		}
		return fmt.Sprintf("%s version %d", key, v.Number), v.Content
	}
	fromLabel, before := side(from)
	toLabel, after := side(to)
	if before == after {
		return "", nil
	}
	lines := int64(strings.Count(before, "\n") + strings.Count(after, "\n"))
	if lines > maxDiffLines {
		return "", opswire.NewRefusal(413, phrase.New("diff-too-large", "the two versions have %{n}d lines, and the server compares at most %{limit}d",
			"两个版本共有 {n} 行，服务端最多比较 {limit} 行。", lines, maxDiffLines))
	}
	size := int64(len(before) + len(after))
	if err := reserveAnswer(x, used+size+lines); err != nil {
		return "", err
	}
	cost := budget.Cost{Memory: diffLineBytes*lines + diffCopies*size, Input: size}
	err = budget.Compute(x.Context(), cost, func() (err error) {
		diff, err = udiff.ToUnified(fromLabel, toLabel, before, udiff.Lines(before, after), udiff.DefaultContextLines)
		return err
	})
	return diff, err
}
