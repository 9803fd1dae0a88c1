package configs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// CheckSealing returns an error while a member or a follower site runs v1.4, which would serve the sealed text, and does not know
// the permission. It does not block.
func (s *Store) CheckSealing() error {
	if err := s.checkMembers(); err != nil || s.opts.CheckFollowers == nil {
		return err
	}
	return s.opts.CheckFollowers()
}

// checkSealable returns an error unless values can be sealed for a key now.
func (s *Store) checkSealable(key catalog.Key) error {
	if err := CheckKey(key); err != nil {
		return err
	}
	if key.IsMCP() {
		return errSealedMCP()
	}
	if err := s.CheckHold(); err != nil {
		return err
	}
	if check := s.guard.Load(); check != nil {
		if err := (*check)(key); err != nil {
			return err
		}
	}
	return s.catalog.CheckSealable(s.catalog.Get(key))
}

// SealValue returns a sealed value that holds a text. The caller checks that its user may write the key, which is canonical.
// Unless that user may also open the value, the text must have no line break, so that it cannot hide another key from a reviewer.
func (s *Store) SealValue(ctx context.Context, key catalog.Key, text string, by catalog.Opener) (string, error) {
	if err := s.checkNewValue(ctx, key, text, by); err != nil {
		return "", err
	}
	ring, err := s.sealingRing(ctx)
	if err != nil {
		return "", err
	}
	return ring.Seal(sealed.Name(key), text), nil
}

// PreviewValue is a dry run of [Store.SealValue], so it creates no key. It returns a stand-in of the same size, which does not hold
// the text. Only dry runs of writes accept that.
func (s *Store) PreviewValue(ctx context.Context, key catalog.Key, text string, by catalog.Opener) (string, error) {
	if err := s.checkNewValue(ctx, key, text, by); err != nil {
		return "", err
	}
	ring, err := (*sealed.Ring)(nil).With(sealed.PreviewKey())
	if err != nil {
		return "", err
	}
	return ring.Seal(sealed.Name(key), strings.Repeat("x", len(text))), nil
}

func (s *Store) checkNewValue(ctx context.Context, key catalog.Key, text string, by catalog.Opener) error {
	invalid := func(why phrase.Phrase) error { return command.Refusal(command.InvalidArgument, "value", "", why) }
	switch {
	case isBlank(text) || !utf8.ValidString(text):
		return invalid(phrase.New("seal-value-blank", "the value to seal is blank or not UTF-8", "要密封的值为空白，或不是 UTF-8 编码。"))
	case strings.Contains(text, sealed.Prefix):
		return invalid(phrase.New("seal-value-sealed", "the value is sealed already, and applications would get its sealed text", "该值已经是密封值。"))
	case strings.ContainsAny(text, "\r\n\u0085\u2028\u2029") && !by.MayOpen(key.Namespace, key.Group, key.DataID):
		return invalid(phrase.New("seal-value-lines", "the value has a line break, so sealing it needs the permission to open the sealed values of %{name}s",
			"该值包含换行符，密封它需要有打开 {name} 的密封值的权限。", key))
	}
	if err := s.CheckCurrent(ctx); err != nil {
		return err
	}
	if err := s.CheckSealing(); err != nil {
		return err
	}
	return s.checkSealable(key)
}

// Sealing asks to seal parts of stored contents.
type Sealing struct {
	Targets []SealTarget
	Author  catalog.Author
	// Message is for the new versions. By default, it names what was sealed.
	Message  string
	Accepted confirm.Accepted
	// DryRun returns what the sealing would do now, with its objections.
	DryRun bool
	// Permissions limits [Sealed.Duplicates] to what the author may read.
	Permissions Permissions
}

// SealTarget is a configuration with a canonical key. The caller checks that the author may read, write and open it.
type SealTarget struct {
	Key catalog.Key
	// Find returns what to seal. It is called again if the configuration changes meanwhile.
	Find func(context.Context, *catalog.Config) (Places, error)
}

// Places says what to seal in a configuration.
type Places struct {
	// ByVersion has the places of each version with a number. They are in order, and overlap neither each other nor a sealed value.
	ByVersion map[int64][]Place
	// Unreadable has the versions that may have an earlier value, because their keys cannot be read.
	Unreadable []int64
}

// Place is a part of a content.
type Place struct {
	sealed.Span
	// Of names the key or the line. Equal texts with the same name get the same sealed value.
	Of string
}

// Sealed is the result of a [Sealing].
type Sealed struct {
	Configs []SealedConfig // for each target
	// Duplicates has the versions that keep one of the values in clear text.
	Duplicates []catalog.Duplicate
	Objections []confirm.Objection // of a dry run
	Remains    []Remains
	// HasUnknownReaders is true if [UnknownReadersNotice] applies.
	HasUnknownReaders bool
}

// SealedConfig describes what was sealed in a configuration.
type SealedConfig struct {
	// Before is the configuration before the sealing.
	Before *catalog.Config
	Places
}

// Names returns [Place.Of] of all places, each once. Those of the newest version come first.
func (p *Places) Names() (names []string) {
	seen := map[string]bool{}
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(p.ByVersion))) {
		for _, place := range p.ByVersion[number] {
			if !seen[place.Of] {
				seen[place.Of] = true
				names = append(names, place.Of)
			}
		}
	}
	return names
}

// Seal replaces parts of the current, gray and old versions by sealed values, and removes the clear text from the files.
// Applications get the same bytes as before. The error may be a [*confirm.Objections].
func (s *Store) Seal(ctx context.Context, r Sealing) (result Sealed, err error) {
	if err := checkTexts(text{"message", &r.Message, MaxMessage}); err != nil {
		return result, err
	}
	if result, err = s.sealCurrent(ctx, &r); err != nil || r.DryRun {
		return result, err
	}
	result.Remains = s.AwaitPurges(ctx)
	return result, nil
}

// sealCurrent tries again if another change overtakes it.
func (s *Store) sealCurrent(ctx context.Context, r *Sealing) (result Sealed, err error) {
	const attempts = 3
	for range attempts {
		if result, err = s.trySeal(ctx, r); !errors.Is(err, catalog.ErrSealOvertaken) {
			return result, err
		}
	}
	return result, command.Refusal(command.ConfigConflict, "", "", phrase.New("seal-overtaken",
		"nothing was sealed, because a configuration keeps changing; try again", "配置一直在变化，未密封任何内容，请重试。"))
}

func (s *Store) trySeal(ctx context.Context, r *Sealing) (result Sealed, err error) {
	if err := s.CheckCurrent(ctx); err != nil {
		return result, err
	}
	if err := s.CheckSealing(); err != nil {
		return result, err
	}
	if result.Configs, err = s.findPlaces(ctx, r.Targets); err != nil {
		return result, err
	}
	changed := slices.DeleteFunc(slices.Clone(result.Configs), func(c SealedConfig) bool { return len(c.ByVersion) == 0 })
	if len(changed) == 0 {
		return result, nil
	}
	// The checks use a key that is thrown away, so that a preview or a refusal creates none.
	trial, err := (*sealed.Ring)(nil).With(sealed.NewKey(0))
	if err != nil {
		return result, err
	}
	for i := range changed {
		if err := s.checkSealed(ctx, changed[i].Before, changed[i].command(trial, "")); err != nil {
			return result, err
		}
	}
	objections, hasUnknownReaders, err := s.objectionsToSealing(ctx, changed)
	if err != nil {
		return result, err
	}
	result.HasUnknownReaders = hasUnknownReaders
	if r.DryRun {
		result.Objections = objections
	} else if err := confirm.Check(objections, r.Accepted); err != nil {
		return result, err
	}
	if result.Duplicates, err = s.duplicatesOf(ctx, changed, r.Permissions); err != nil || r.DryRun {
		return result, err
	}
	return result, s.commitSeal(ctx, r, changed)
}

func (s *Store) findPlaces(ctx context.Context, targets []SealTarget) ([]SealedConfig, error) {
	found := make([]SealedConfig, len(targets))
	seen := map[catalog.Key]bool{}
	var size int64
	for i, t := range targets {
		if err := s.checkSealable(t.Key); err != nil {
			return nil, err
		}
		c := s.catalog.Get(t.Key)
		switch {
		case c == nil:
			return nil, command.Refusal(command.ConfigNotFound, "", t.Key.String(), phrase.New("config-not-found",
				"there is no configuration %{name}s in group %{group}s of namespace %{namespace}s",
				"命名空间 {namespace} 的分组 {group} 中没有配置 {name}。", t.Key.DataID, t.Key.Group, t.Key.Namespace))
		case seen[t.Key]:
			return nil, command.Refuse(command.InvalidArgument, "configs", t.Key.String(), "%s is in the request twice", t.Key)
		}
		seen[t.Key] = true
		places, err := t.Find(ctx, c)
		if err != nil {
			return nil, err
		}
		found[i] = SealedConfig{c, places}
		for number, list := range places.ByVersion {
			const placeBytes = 400 // with its sealed value
			size += int64(len(c.Version(number).Content) + placeBytes*len(list))
		}
		if err := budget.Reserve(ctx, 2*size); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// command returns the change that seals the places.
func (c *SealedConfig) command(ring *sealed.Ring, message string) catalog.SealedConfig {
	const named = 5
	if names := c.Names(); message == "" {
		message = fmt.Sprintf("sealed %.*s", MaxMessage/2, strings.Join(names[:min(len(names), named)], ", "))
		if len(names) > named {
			message += fmt.Sprintf(" and %d more", len(names)-named)
		}
	}
	change := catalog.SealedConfig{Key: c.Before.Key, IfNewest: c.Before.Newest().ID, Message: message}
	indexes := map[[2]string]int{}
	for _, v := range c.Before.Versions {
		version := catalog.SealedVersion{Number: v.Number, Size: len(v.Content)}
		for _, place := range c.ByVersion[v.Number] {
			text := v.Content[place.Start:place.End]
			index, isKnown := indexes[[2]string{place.Of, text}]
			if !isKnown {
				index = len(change.Values)
				indexes[[2]string{place.Of, text}] = index
				change.Values = append(change.Values, ring.Seal(sealed.Name(change.Key), text))
			}
			version.Places = append(version.Places, [3]int{place.Start, place.End, index})
		}
		if len(version.Places) > 0 {
			change.Versions = append(change.Versions, version)
		}
	}
	return change
}

// checkSealed refuses a sealing after which a current version could not be edited, or a rollout could not go on.
func (s *Store) checkSealed(ctx context.Context, c *catalog.Config, change catalog.SealedConfig) error {
	refuse := func(why error) error {
		return command.Refusal(command.InvalidArgument, "", "", phrase.New("in-config", "%{name}.600s: %{cause}v", "{name}：{cause}", c.Key, phrase.Of(why)))
	}
	for _, v := range c.Gray {
		if _, isStep := v.Step(); isStep {
			return refuse(phrase.New("seal-in-rollout", "a rollout is under way, and sealing would stop it; let it finish, or abort it first",
				"正在分批发布，密封会使其中止。请等它完成，或先终止它。"))
		}
	}
	for i := range change.Versions {
		v := c.Version(change.Versions[i].Number)
		if c.Live(v.GrayName()) != v {
			continue
		}
		content, _ := change.Versions[i].Content(v.Content, change.Values)
		if err := s.checkContent(content); err != nil {
			return refuse(err)
		}
		mistake, err := s.checkSyntax(ctx, &catalog.Change{Key: c.Key, Content: content, DataKey: v.DataKey, Gray: v.Gray})
		if err != nil {
			return err
		}
		if mistake != nil && v.Warning == "" && !errors.Is(mistake, ErrDoubtful) && !errors.Is(mistake, ErrUnchecked) {
			return refuse(phrase.New("seal-breaks-syntax",
				"only a string or a part of one can be sealed, without its quotes. Version %{version}d would be invalid: %{cause}v",
				"只能密封字符串或其一部分，且不含引号。v{version} 将变得无效：{cause}", v.Number, phrase.Of(mistake)))
		}
	}
	return nil
}

// objectionsToSealing also refuses a configuration that a mirror is copying.
func (s *Store) objectionsToSealing(ctx context.Context, changed []SealedConfig) (_ []confirm.Objection, hasUnknownReaders bool, _ error) {
	var arrivals []arrival
	for _, c := range changed {
		own := []sealed.Name{sealed.Name(c.Before.Key)}
		arrivals = append(arrivals, arrival{audience: audience{Key: c.Before.Key}}) // for the mirror
		for number := range c.ByVersion {
			v := c.Before.Version(number)
			if c.Before.Live(v.GrayName()) == v && !slices.Contains(newNames(nil, v.Content), own[0]) {
				arrivals = append(arrivals, arrival{audience{c.Before.Key, v.Gray}, own})
			}
		}
	}
	clients, silent := s.clientsOf(ctx, arrivals)
	for i, a := range arrivals {
		if clients[i].Mirror != "" {
			return nil, false, command.Refusal(command.InvalidArgument, "", "", phrase.New("seal-mirrored",
				"the mirror at %{address}s is copying %{name}s, and Nacos cannot open sealed values; seal it after the move, when the mirror has stopped",
				"{address} 上的同步任务正在复制 {name}，而 Nacos 无法打开密封值。请在迁移完成、同步任务停止后再密封。", clients[i].Mirror, a.Key))
		}
	}
	all, _ := checkObjections(s.cannotOpen(arrivals, clients, silent), nil)
	return confirm.Accepted{}.Open(all), len(s.unknownReaders(arrivals, clients)) > 0, nil // each once
}

func (s *Store) commitSeal(ctx context.Context, r *Sealing, changed []SealedConfig) error {
	ring, err := s.sealingRing(ctx)
	if err != nil {
		return err
	}
	seal := &catalog.Seal{At: s.Now().UnixMilli(), Author: r.Author}
	for i := range changed {
		seal.Configs = append(seal.Configs, changed[i].command(ring, r.Message))
	}
	data, err := catalog.Encode(seal)
	if err != nil {
		return err
	}
	if len(data) > MaxWriteSize {
		return errWriteTooLarge()
	}
	s.erasing.RLock()
	defer s.erasing.RUnlock()
	s.writes.Add(1)
	if len(data) > partSize {
		_, err = s.stage(ctx, data)
	} else {
		_, err = s.log.Propose(ctx, data)
	}
	return err
}

// minDuplicate is the length of the shortest value whose other places are worth a list.
const minDuplicate = 4

// duplicatesOf returns the versions that the author may read, and that have a value of a sealing in clear text afterwards.
func (s *Store) duplicatesOf(ctx context.Context, configs []SealedConfig, author Permissions) (found []catalog.Duplicate, err error) {
	values := map[string]bool{}
	planned := map[*catalog.Version][]Place{}
	for _, c := range configs {
		for number, places := range c.ByVersion {
			v := c.Before.Version(number)
			planned[v] = places
			for _, p := range places {
				if p.End-p.Start >= minDuplicate {
					values[v.Content[p.Start:p.End]] = true
				}
			}
		}
	}
	if len(values) == 0 {
		return nil, nil
	}
	var pairs []string
	for value := range values {
		pairs = append(pairs, value, "")
	}
	remover := strings.NewReplacer(pairs...)
	hasValue := func(v *catalog.Version) bool {
		offset := 0
		for _, p := range append(slices.Clone(planned[v]), Place{Span: sealed.Span{Start: len(v.Content), End: len(v.Content)}}) {
			if n, _ := remover.WriteString(io.Discard, v.Content[offset:p.Start]); n < p.Start-offset {
				return true
			}
			offset = p.End
		}
		return false
	}
	all := slices.DeleteFunc(s.catalog.List("", ""), func(c *catalog.Config) bool { return !author.MayRead(c.Key) })
	err = budget.Steps(ctx, len(all), func(i int) error {
		for _, v := range all[i].Versions {
			err := budget.Compute(ctx, budget.Cost{Input: int64(len(v.Content))}, func() error {
				if hasValue(v) {
					found = append(found, catalog.Duplicate{Config: all[i], Version: v})
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
		return ctx.Err()
	})
	return found, err
}
