package linearizable

import (
	"math"
	"testing"

	"github.com/anishathalye/porcupine"
)

func TestModel(t *testing.T) {
	type step struct {
		call       Call
		answer     Answer
		from, till int64
	}
	create := func(name string) Call { return Call{Op: Create, Name: name} }
	read := Call{Op: Read}
	remove := Call{Op: Delete}
	done := Answer{}
	refused := Answer{Refused: true}
	unknown := Answer{Unknown: true}
	for name, tt := range map[string]struct {
		steps []step
		want  bool
	}{
		"one after the other":            {[]step{{create("a"), done, 1, 2}, {remove, done, 3, 4}, {create("b"), done, 5, 6}, {read, Answer{Name: "b"}, 7, 8}}, true},
		"overlapping":                    {[]step{{create("a"), refused, 1, 4}, {create("b"), done, 2, 3}}, true},
		"lost":                           {[]step{{create("a"), done, 1, 2}, {read, done, 3, 4}}, false},
		"both create":                    {[]step{{create("a"), done, 1, 4}, {create("b"), done, 2, 3}}, false},
		"refused before the other began": {[]step{{create("a"), refused, 1, 2}, {create("b"), done, 3, 4}}, false},
		"stale read":                     {[]step{{create("a"), done, 1, 2}, {remove, done, 3, 4}, {read, Answer{Name: "a"}, 5, 6}}, false},
		"without an answer":              {[]step{{create("a"), unknown, 1, math.MaxInt64}, {read, done, 3, 4}, {read, Answer{Name: "a"}, 5, 6}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			var history []porcupine.Operation
			for i, s := range tt.steps {
				history = append(history, porcupine.Operation{ClientId: i, Input: s.call, Output: s.answer, Call: s.from, Return: s.till})
			}
			if got := porcupine.CheckOperations(model(), history); got != tt.want {
				t.Errorf("linearizable: got %v, want %v", got, tt.want)
			}
		})
	}
}
