package notify

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// callTest is the path of the call that asks the leader to send test messages.
	callTest = "notify-test"
	// testTimeout allows for a request that is under way, and for the test message.
	testTimeout = 2*sendTimeout + 5*time.Second
)

// testQuestion is the body of [callTest].
type testQuestion struct {
	Target string `json:"target,omitempty"`
	User   string `json:"user"`
}

// testAnswer is the answer to [callTest].
type testAnswer struct {
	Results []opsv1.NotifyResult `json:"results"`
	// Targets has the names of all targets.
	Targets []string `json:"targets"`
}

// Test makes the leader send a message to the named target, or to all if the name is empty. user is who
// asks. A target that takes the message is offered all that waits for it. Errors are of type [command.Error].
func (n *Notifier) Test(ctx context.Context, name, user string) ([]opsv1.NotifyResult, error) {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	answer, err := n.askForTest(ctx, testQuestion{Target: name, User: user})
	switch {
	case err != nil:
		return nil, command.Refuse(command.Unavailable, "", "", "only the leader sends notifications, and the leader is unreachable: %v", err)
	case len(answer.Results) == 0 && len(answer.Targets) > 0:
		return nil, command.Refuse(command.InvalidArgument, "target", name,
			"target: there is no target %.64q; the targets are %s", name, strings.Join(answer.Targets, ", "))
	}
	return answer.Results, nil
}

func (n *Notifier) askForTest(ctx context.Context, q testQuestion) (answer testAnswer, err error) {
	if n.deps.Others == nil || n.deps.Log.IsLeader() {
		return n.sendTests(ctx, q), nil
	}
	question, _ := json.Marshal(q) // it has only strings
	reply, err := n.deps.Others.AskLeader(ctx, callTest, question)
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(reply, &answer); err != nil {
		return answer, err
	}
	for _, name := range n.names() {
		if !slices.Contains(answer.Targets, name) && (q.Target == "" || q.Target == name) {
			answer.Results = append(answer.Results, missingTarget(name))
		}
	}
	return answer, nil
}

func missingTarget(name string) opsv1.NotifyResult {
	return opsv1.NotifyResult{Target: name, Error: "this target is not configured on the leader; give all members the same notify.targets"}
}

// answerTest handles [callTest].
func (n *Notifier) answerTest(ctx context.Context, question []byte) ([]byte, error) {
	var q testQuestion
	if err := json.Unmarshal(question, &q); err != nil {
		return nil, err
	}
	if !n.deps.Log.IsLeader() {
		return nil, errors.New("the leader has changed; try again")
	}
	return json.Marshal(n.sendTests(ctx, q))
}

// sendTests sends test messages from this member.
func (n *Notifier) sendTests(ctx context.Context, q testQuestion) testAnswer {
	own := n.names()
	answer := testAnswer{Targets: slices.Clone(own)}
	for _, name := range n.namesInForce() {
		if !slices.Contains(own, name) {
			answer.Targets = append(answer.Targets, name)
		}
	}
	names := slices.DeleteFunc(slices.Clone(answer.Targets), func(name string) bool { return q.Target != "" && name != q.Target })
	answer.Results = make([]opsv1.NotifyResult, len(names))
	var sending sync.WaitGroup
	for i, name := range names {
		answer.Results[i] = missingTarget(name)
		if w := slices.Index(own, name); w >= 0 {
			sending.Go(func() { answer.Results[i] = n.workers[w].test(ctx, q.User) })
		}
	}
	sending.Wait()
	return answer
}

// test sends a test message. It may be called while the worker runs.
func (w *worker) test(ctx context.Context, user string) opsv1.NotifyResult {
	found := w.checkFilters(w.deps.namesOnce())
	result := opsv1.NotifyResult{Target: w.target.Name, Format: w.target.Format, Warning: problem.Join(found.faults, found.unknownApplications).EN}
	if !w.deps.isInForce(w.target.Name) {
		result.Error = "the cluster does not use this target yet; give all members the same notify.targets"
		return result
	}
	sent := w.send(ctx, w.message([]event{w.composer().test(user, time.Now())}, fullText, 0))
	result.Status = sent.status
	result.Answer = sent.answer
	if sent.err != nil {
		result.Error = sent.err.Error()
		return result
	}
	w.tested.Store(true)
	w.problem.Store(nil)
	return result
}
