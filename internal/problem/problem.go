// Package problem defines a problem: a present state that needs somebody's attention, such as a
// service without instances or a failing backup.
//
// A component reports its problems with a [Source]. The server collects the sources of all members
// into one list, which the console, the commands, the metrics and the notifications show.
package problem

import (
	"fmt"
	"time"
)

// Source returns the problems that a component has now. A problem is open while a source returns
// it, and ends when none does.
//
// Every member calls its sources about once a second. A source must be safe for concurrent use, and
// must return at once: it reads state in memory and does no I/O. Only the leader needs to report
// the problems of a task that runs on the leader.
type Source func() []Problem

// Problem is a state that needs somebody's attention. Kind and Subject identify it: if several
// members report the same pair, the cluster has one problem.
//
// The texts are sent to chats, so they must contain no secret, no URL with credentials, and no
// content of a configuration.
type Problem struct {
	// Kind is a constant of package opsv1 in lower case with hyphens, such as "service-down". It is
	// a label of a metric and a filter of notifications.
	Kind string `json:"kind"`
	// Subject names what has the problem, such as a service, a site or the location of backups. It
	// must not change while the problem is open.
	Subject string `json:"subject"`
	// Local is true if the problem concerns only the member that reports it, like a full disk. In a
	// cluster, the address of that member is then added to the subject and the summary.
	Local    bool     `json:"local,omitempty"`
	Severity Severity `json:"severity"`
	// Since is when the problem began. If it is zero, the time at which the problem was first
	// reported is used.
	Since time.Time `json:"since,omitzero"`

	// Summary says what is wrong, in one line that names the subject. Cause says why, and Advice
	// says what to do; both may be empty. All are whole sentences.
	Summary Text `json:"summary"`
	Cause   Text `json:"cause,omitzero"`
	Advice  Text `json:"advice,omitzero"`
	// Command is a command line that mends or explains the problem; may be empty.
	Command string `json:"command,omitempty"`

	// AdminOnly hides the problem from users who are not administrators. Other problems of the
	// server are shown to users who may read all services.
	AdminOnly bool `json:"adminOnly,omitempty"`
}

// Severity says how urgent a problem is.
type Severity string

// The severities.
const (
	// Critical means that applications fail or data is at risk now.
	Critical Severity = "critical"
	// Warning means that somebody has to act soon.
	Warning Severity = "warning"
	// Note is a state that may be intended. It is shown, but not sent to anybody.
	Note Severity = "note"
)

// Text is a text in English and in Chinese.
type Text struct {
	EN string `json:"en"`
	ZH string `json:"zh"`
}

// Textf formats a text in both languages with the same arguments. Use indexes, as in %[2]s, where
// the languages differ in their order. An argument of type Text is inserted in the language of the
// format.
func Textf(en, zh string, args ...any) Text {
	enArgs := make([]any, len(args))
	zhArgs := make([]any, len(args))
	for i, arg := range args {
		enArgs[i] = arg
		zhArgs[i] = arg
		if text, ok := arg.(Text); ok {
			enArgs[i] = text.EN
			zhArgs[i] = text.ZH
		}
	}
	return Text{EN: fmt.Sprintf(en, enArgs...), ZH: fmt.Sprintf(zh, zhArgs...)}
}

// Untranslated returns a text that is the same in both languages, such as the message of an error.
func Untranslated(text string) Text { return Text{EN: text, ZH: text} }
