package catalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file has the facts that a [Version.MessageCode] can carry, except for an [MCPNote]. The console's notes.js has
// their wordings.

// The codes. They are stored, so each keeps its meaning and its values.
const (
	// stepCode marks a step of a rollout. The message is its author's. The values steps and hold are missing if the plan is unknown.
	stepCode = "rollout-step"
	// planCode is stepCode for a message that only describes the plan.
	planCode = "rollout-plan"
	// stoppedCode marks the abort of a rollout that has harmed clients. It has the value reason, and may have a cause.
	stoppedCode = "rollout-stopped"
	// grayNameCode has the value name.
	grayNameCode = "gray-named"
)

// MaxMessageCode limits a code that a client sends, in bytes.
const MaxMessageCode = 4096

// IsMessageCode reports whether a version may have a code.
func IsMessageCode(code phrase.Code) bool {
	return len(code) <= MaxMessageCode && slices.Contains([]string{stepCode, planCode, stoppedCode, grayNameCode, mcpNoteCode}, code.Name())
}

// Plan is what a person has asked of a rollout. Each step stores it, so it outlasts whoever runs the rollout.
type Plan struct {
	// Steps has ascending percentages. Hold is how long the clients of each step are watched.
	Steps []int
	Hold  time.Duration
	// Message may be empty.
	Message string
}

// Note returns the message and the code of the steps.
func (p Plan) Note() phrase.Phrase {
	if len(p.Steps) == 0 {
		return phrase.Phrase{Text: p.Message, Code: phrase.Encode(stepCode, nil, "")}
	}
	steps := make([]string, len(p.Steps))
	for i, percent := range p.Steps {
		steps[i] = strconv.Itoa(percent)
	}
	values := map[string]string{"steps": strings.Join(steps, ","), "hold": p.Hold.String()}
	if p.Message == "" {
		return phrase.Phrase{Text: p.Describe(), Code: phrase.Encode(planCode, values, "")}
	}
	return phrase.Phrase{Text: p.Message, Code: phrase.Encode(stepCode, values, "")}
}

// Describe returns the steps and the hold, such as "rollout: 10%, 50%, then all; 2m0s each".
func (p Plan) Describe() string {
	var steps strings.Builder
	for _, percent := range p.Steps {
		fmt.Fprintf(&steps, "%d%%, ", percent)
	}
	return fmt.Sprintf("rollout: %sthen all; %v each", &steps, p.Hold)
}

// PlanIn is the inverse of [Plan.Note]. ok is false unless the code is that of a step. The plan is zero if it is unknown.
func PlanIn(message string, code phrase.Code) (p Plan, ok bool) {
	name, values, _ := code.Parts()
	if name != stepCode && name != planCode {
		return p, false
	}
	p, isKnown := parsePlan(strings.Split(values["steps"], ","), values["hold"])
	if isKnown && name == stepCode {
		// Until the conversion, the message ends with the plan, for members of v1.4.
		p.Message = strings.TrimSuffix(message, " ("+p.Describe()+")")
	}
	return p, true
}

// parsePlan reads ascending percentages and a duration.
func parsePlan(steps []string, hold string) (p Plan, ok bool) {
	for _, word := range steps {
		percent, err := strconv.Atoi(word)
		if err != nil || percent < 1 || percent > 100 || len(p.Steps) > 0 && percent <= p.Steps[len(p.Steps)-1] {
			return Plan{}, false
		}
		p.Steps = append(p.Steps, percent)
	}
	var err error
	p.Hold, err = time.ParseDuration(hold)
	if err != nil {
		return Plan{}, false
	}
	return p, true
}

// Step reports whether v is a step of a rollout, and returns the plan; see [PlanIn].
func (v *Version) Step() (Plan, bool) {
	if v.Op == Deleted || v.Gray == nil || v.Gray.Percent == 0 {
		return Plan{}, false
	}
	return PlanIn(v.Message, v.MessageCode)
}

// stoppedPrefix precedes the reason in the message of a [StoppedNote].
const stoppedPrefix = "rollout stopped: "

// StoppedNote returns the message and the code of the abort of a rollout that has harmed clients.
func StoppedNote(reason phrase.Phrase) phrase.Phrase {
	text := fmt.Sprintf("%.200s", reason.Text)
	return phrase.Phrase{Text: stoppedPrefix + text, Code: phrase.Encode(stoppedCode, map[string]string{"reason": text}, reason.Code)}
}

// Stopped returns the reason of a [StoppedNote]. ok is false if v has another code.
func (v *Version) Stopped() (reason phrase.Phrase, ok bool) {
	name, values, cause := v.MessageCode.Parts()
	if name != stoppedCode {
		return reason, false
	}
	return phrase.Phrase{Text: values["reason"], Code: cause}, true
}

// FailedClient is a client that has failed with the content of a rollout.
type FailedClient struct {
	Address string `json:"address"`
	App     string `json:"app,omitempty"`
}

// WithFailures adds the number of failed clients, and the first of them, to the note with which a rollout ends.
func WithFailures(note phrase.Phrase, failed int, clients []FailedClient) phrase.Phrase {
	if failed == 0 {
		return note
	}
	name, values, cause := note.Code.Parts()
	if values == nil {
		values = map[string]string{}
	}
	values["failed"] = strconv.Itoa(failed)
	const named = 5
	for n := min(len(clients), named); ; n-- { // clients choose their names, so these may not fit
		list, _ := json.Marshal(clients[:n]) // strings always encode
		values["clients"] = string(list)
		code := phrase.Encode(cmp.Or(name, stepCode), values, cause)
		if len(code) <= MaxMessageCode || n == 0 {
			return phrase.Phrase{Text: note.Text, Code: code}
		}
	}
}

// Failures returns what [WithFailures] has added to the note of v.
func (v *Version) Failures() (failed int, clients []FailedClient) {
	_, values, _ := v.MessageCode.Parts()
	failed, err := strconv.Atoi(values["failed"])
	if err != nil || failed < 0 || json.Unmarshal([]byte(values["clients"]), &clients) != nil {
		return 0, nil
	}
	return failed, clients
}

// grayNamePrefix precedes the name in the message of a [GrayNameNote].
const grayNamePrefix = "gray release "

// GrayNameNote returns the message and the code of a gray version whose publisher has named the release, as Nacos 3.2 allows.
func GrayNameNote(name string) phrase.Phrase {
	return phrase.Phrase{Text: grayNamePrefix + name, Code: phrase.Encode(grayNameCode, map[string]string{"name": name}, "")}
}

// GrayNameIn returns the name in the code of a [GrayNameNote], or "" for another code.
func GrayNameIn(code phrase.Code) string {
	name, values, _ := code.Parts()
	if name != grayNameCode {
		return ""
	}
	return values["name"]
}

// IsGrayName reports whether Nacos accepts a name for a gray release.
func IsGrayName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:"
	return name != "" && len(name) <= 128 && strings.Trim(name, allowed) == ""
}
