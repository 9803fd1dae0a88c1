package traffic

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/members"
)

// askOthers returns the answers of the other members, and the addresses of the running members that gave none. others is
// nil on a standalone server.
func askOthers[Answer any](ctx context.Context, others members.Cluster, path string, question any) (answers []Answer, unanswered []string) {
	if others == nil {
		return nil, nil
	}
	data, err := json.Marshal(question)
	if err != nil {
		panic("a question to other members must encode: " + err.Error())
	}
	for _, reply := range others.Ask(ctx, path, data) {
		var answer Answer
		switch {
		case reply.Err == nil && json.Unmarshal(reply.Answer, &answer) == nil:
			answers = append(answers, answer)
		case !reply.Stopped:
			unanswered = append(unanswered, reply.Server)
		}
	}
	return answers, unanswered
}

// answerWith returns the handler for the questions of [askOthers].
func answerWith[Question, Answer any](answer func(Question) Answer) members.Handler {
	return func(_ context.Context, data []byte) ([]byte, error) {
		var question Question
		if err := json.Unmarshal(data, &question); err != nil {
			return nil, fmt.Errorf("cannot decode the query from another member: %w", err)
		}
		return json.Marshal(answer(question))
	}
}
