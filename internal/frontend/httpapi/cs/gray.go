package cs

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
)

// In Nacos 3.2 and later, the publisher of a gray release chooses its name. Rollcall names a release
// after its rule, so it keeps the chosen name with the version; see [catalog.GrayNameNote].

// labelRuleType is Nacos's name for a rule that selects clients by their labels.
const labelRuleType = "tagv2"

const priorityIgnored = "grayPriority was ignored: addresses take precedence over tags, tags over labels, and labels apply in alphabetical order"

// singleLabel matches the rules that compare one label with one value.
var singleLabel = regexp.MustCompile(`^[\w.:-]+=[\w.:-]+$`)

// releaseNamed returns the current version of a gray release by its chosen name or by Rollcall's, or nil.
func releaseNamed(config *catalog.Config, name string) *catalog.Version {
	if config == nil {
		return nil
	}
	for _, v := range config.Gray {
		if catalog.GrayNameIn(v.MessageCode) == name {
			return v
		}
	}
	return config.Live(name)
}

// namedRelease returns the key, the parameter grayName and the stored configuration, which may be nil.
func (c call) namedRelease(action auth.Action) (key catalog.Key, name string, config *catalog.Config, err error) {
	key, err = c.permittedKey(action)
	if err != nil {
		return key, "", nil, err
	}
	name = c.param("grayName")
	if name == "" {
		return key, "", nil, modern.MissingParameter("grayName")
	}
	config, err = c.Store.Get(c.x.Context(), key)
	return key, name, config, err
}

// gray answers with the gray release that the parameter grayName names.
func (c call) gray() error {
	_, name, config, err := c.namedRelease(auth.Read)
	if err != nil {
		return err
	}
	v := releaseNamed(config, name)
	if v == nil {
		return notFound("Config gray version not found.")
	}
	return c.answerRelease(config, v, name)
}

// grayRule returns the rule in the parameters.
func (c call) grayRule() (*catalog.Rule, error) {
	expression := strings.TrimSpace(cmp.Or(c.param("grayRuleExp"), c.param("grayMatchRuleExp")))
	kind := cmp.Or(c.param("grayType"), labelRuleType)
	switch {
	case expression == "":
		return nil, modern.MissingParameter("grayRuleExp")
	case kind == "beta":
		return &catalog.Rule{Addresses: expression}, nil
	case kind == "tag":
		return &catalog.Rule{Tag: expression}, nil
	case kind != labelRuleType:
		return nil, modern.InvalidParameter(fmt.Sprintf("grayType %.64q must be beta, tag or tagv2", kind))
	case !singleLabel.MatchString(expression):
		return nil, modern.InvalidParameter(fmt.Sprintf("grayRuleExp %.64q is not of the form key=value; publish one release for each label and value", expression))
	}
	return &catalog.Rule{Label: expression}, nil
}

// publishGray starts or updates the gray release that the parameter grayName names.
func (c call) publishGray() error {
	key, name, config, err := c.namedRelease(auth.Write)
	if err != nil {
		return err
	}
	if !catalog.IsGrayName(name) {
		return modern.InvalidParameter(fmt.Sprintf("grayName %.64q is not valid; use up to 128 letters, digits and the characters _-.:", name))
	}
	rule, err := c.grayRule()
	if err != nil {
		return err
	}
	previous := releaseNamed(config, name)
	switch sameRule := config.Live(rule.Name()); {
	case sameRule != nil && sameRule != previous:
		return modern.InvalidParameter(fmt.Sprintf("the gray release %.200q already uses this rule; update or delete that release", sameRule.GrayName()))
	case previous != nil && sameRule == nil:
		return modern.InvalidParameter(fmt.Sprintf("the gray release %.128q already selects %.200s; to use another rule, delete the gray release and create it again", name, previous.Gray))
	}
	change := c.publishOf(key)
	change.Gray = rule
	note := catalog.GrayNameNote(name)
	request := configs.Request{Changes: []catalog.Change{change}, Author: c.author(), Message: note.Text, MessageCode: note.Code}
	if _, err := c.Store.Write(c.x.Context(), request); err != nil {
		return err
	}
	if c.param("grayPriority") == "" {
		return c.answer(true)
	}
	c.x.SetHeader("X-Rollcall-Reason", priorityIgnored)
	hasRivals := config != nil && slices.ContainsFunc(config.Gray, func(v *catalog.Version) bool { return v != previous })
	if hasRivals {
		return c.send(envelope{0, new("success, but " + priorityIgnored), true})
	}
	return c.answer(true)
}

// stopGray ends the gray release that the parameter grayName names, if there is one.
func (c call) stopGray() error {
	key, name, config, err := c.namedRelease(auth.Write)
	if err != nil {
		return err
	}
	if v := releaseNamed(config, name); v != nil {
		end := catalog.Change{Action: catalog.Delete, Key: key, GrayName: v.GrayName()}
		if _, err := c.Store.WriteOne(c.x.Context(), end, c.author()); err != nil {
			return err
		}
	}
	return c.answer(true)
}
