package peer

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"
)

// asked is a question that a test has not answered yet.
type asked struct {
	Message
	reply func(Message)
}

// questioned opens two nodes. The questions to the second, which has the ID "b", arrive on the channel.
func questioned(t *testing.T) (a, b *Node, questions <-chan asked) {
	t.Helper()
	security := &Security{Secret: secret}
	b, err := Open(t.Context(), "127.0.0.1:0", Config{
		Network: TCP{}, Security: security, Self: func() Identity { return Identity{ID: "b"} }, Admit: func(Identity) error { return nil },
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	arrived := make(chan asked, maxOpenQuestions)
	b.HandleQuestions(func(_ Identity, question Message, reply func(Message)) { arrived <- asked{question, reply} })
	b.Start()
	t.Cleanup(func() { _ = b.Close() })
	return member(t, Identity{ID: "a"}, security), b, arrived
}

func ask(from, to *Node, member string, value uint64) <-chan Answer {
	answers := make(chan Answer, 1)
	from.Ask(to.Addr().String(), member, Message{Value: value}, answers)
	return answers
}

func TestEachQuestionGetsItsOwnAnswer(t *testing.T) {
	a, b, questions := questioned(t)
	first := ask(a, b, "b", 0)
	early := <-questions
	second := ask(a, b, "b", 1)
	late := <-questions
	late.reply(late.Message)
	late.reply(late.Message) // must not count for the other question
	early.reply(early.Message)
	for i, answers := range []<-chan Answer{first, second} {
		if got, want := <-answers, (Answer{Message: Message{Value: uint64(i)}, Member: "b"}); got != want {
			t.Errorf("answer = %+v, want %+v", got, want)
		}
	}
}

func TestOpenQuestionsAreLimitedAndEndWithTheConnection(t *testing.T) {
	a, b, questions := questioned(t)
	var open []<-chan Answer
	for range maxOpenQuestions {
		open = append(open, ask(a, b, "b", 0))
	}
	if answer := <-ask(a, b, "b", 0); !errors.Is(answer.Err, errTooManyQuestions) {
		t.Errorf("a question above the limit gets %+v", answer)
	}
	<-questions
	_ = b.Close()
	for _, answers := range open {
		if answer := <-answers; answer.Err == nil {
			t.Fatalf("an open question gets %+v", answer)
		}
	}
}

func TestQuestionReachesOnlyTheWantedMember(t *testing.T) {
	a, b, _ := questioned(t)
	if answer := <-ask(a, b, "lost", 0); !IsStopped(answer.Err) {
		t.Errorf("answer = %+v, want a WrongMemberError", answer)
	}
}

func FuzzFrame(f *testing.F) {
	f.Add(appendFrame(nil, 1<<63, Message{Kind: 'i', Value: 7}))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, data []byte) {
		number, m, err := readFrame(bytes.NewReader(data))
		if (err != nil) != (len(data) < frameSize) || err == nil && !bytes.HasPrefix(data, appendFrame(nil, number, m)) {
			t.Errorf("readFrame = %d, %+v, %v", number, m, err)
		}
	})
}
