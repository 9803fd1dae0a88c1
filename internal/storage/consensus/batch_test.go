package consensus

import (
	"fmt"
	"testing"
)

func TestBatchLength(t *testing.T) {
	for _, tt := range []struct{ commands, size, want int }{
		{3, 10, 3},
		{maxBatchCommands + 1, 10, maxBatchCommands},
		{5, maxBatchBytes / 4, 4},
		{2, MaxCommand, 1},
	} {
		if got := batchLength(tt.commands, func(int) int { return tt.size }); got != tt.want {
			t.Errorf("%d of %d commands of %d bytes fit into a batch, want %d", got, tt.commands, tt.size, tt.want)
		}
	}
}

// Logs on disk and members of earlier versions have these bytes.
func TestBatchFormat(t *testing.T) {
	const encoded = "\x01a\x02\x03\x01x\x02yz"
	head := batchHead{member: "a", epoch: 2, seq: 3}
	if got := encodeBatch(head, [][]byte{[]byte("x"), []byte("yz")}); string(got) != encoded {
		t.Errorf("the batch is %q, want %q", got, encoded)
	}
	if got, commands, err := readBatch([]byte(encoded)); got != head || fmt.Sprintf("%s", commands) != "[x yz]" || err != nil {
		t.Errorf("readBatch = %+v, %q, %v", got, commands, err)
	}
	if _, commands, err := readBatch([]byte(encoded[:len(encoded)-1])); err == nil {
		t.Errorf("a truncated batch has the commands %q, want an error", commands)
	}
}
