package values

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Limits of one search, because clients choose the pattern: its length and the size of
// the compiled program limit the cost for one name, and maxSearch limits the total time.
const (
	maxPattern = 256  // bytes
	maxProgram = 1000 // instructions
	maxSearch  = time.Second
	// searchBatch is the number of names between two checks of the time.
	searchBatch = 16
)

// Search finds names by a regular expression that matches anywhere in the name, as in
// 1.x. Its time is linear in the length of the name. It must not be used concurrently.
type Search struct {
	param   string
	literal string // the text to search for if pattern is nil
	pattern *regexp.Regexp
	names   int
	until   time.Time
}

// NewSearch returns the search for an expression in the parameter param. An empty
// expression matches everything. An invalid one is refused with InvalidArgument, and
// one that is too costly with LimitExceeded.
func NewSearch(param, expression string) (*Search, error) {
	s := &Search{param: param, literal: expression}
	if regexp.QuoteMeta(expression) == expression {
		return s, nil
	}
	if len(expression) > maxPattern {
		return nil, command.Refuse(command.LimitExceeded, param, "",
			"Param '%s' is illegal, it has %d bytes and a pattern may have %d.", param, len(expression), maxPattern)
	}
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil, command.Refuse(command.InvalidArgument, param, expression,
			"Param '%s' is illegal, it is not a regular expression: %s", param, strings.TrimPrefix(err.Error(), "error parsing regexp: "))
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil || len(program.Inst) > maxProgram {
		return nil, s.tooCostly()
	}
	if s.pattern, err = regexp.Compile(expression); err != nil {
		return nil, s.tooCostly()
	}
	return s, nil
}

// All reports whether the search matches every name.
func (s *Search) All() bool { return s.pattern == nil && s.literal == "" }

func (s *Search) tooCostly() error {
	return command.Refuse(command.LimitExceeded, s.param, "", "Param '%s' is illegal, the pattern is too costly.", s.param)
}

// Matches reports whether the search matches name. It returns an error when the search
// has taken too long.
func (s *Search) Matches(name string) (bool, error) {
	if s.pattern == nil {
		return strings.Contains(name, s.literal), nil
	}
	if s.names%searchBatch == 0 {
		now := time.Now()
		if s.names == 0 {
			s.until = now.Add(maxSearch)
		} else if now.After(s.until) {
			return false, s.tooCostly()
		}
	}
	s.names++
	return s.pattern.MatchString(name), nil
}
