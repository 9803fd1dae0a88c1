package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// questionStream is the name of the stream for questions and their answers.
	questionStream = "question"
	// answerTime is how long a connection with open questions may be silent before it is closed.
	answerTime = 3 * time.Second
	// maxOpenQuestions limits the unanswered questions on one connection. They fit into the buffer of a
	// socket, so writes do not block.
	maxOpenQuestions = 128
	// frameSize is the size of a frame: the number of the question, then the kind and the value of the message.
	frameSize = 8 + 1 + 8
)

var errTooManyQuestions = errors.New("too many queries to this member are still unanswered")

// Message is the content of a question or an answer. The user of the node defines its meaning.
type Message struct {
	Kind  byte
	Value uint64
}

// Answer is the outcome of [Node.Ask].
type Answer struct {
	Message
	Member string // the ID that was passed to Ask
	Err    error
}

// QuestionHandler answers a question by calling reply once, at once or later from any goroutine. It must not block.
type QuestionHandler func(from Identity, question Message, reply func(Message))

// HandleQuestions registers the handler for [Node.Ask]. It must be called before [Node.Start].
func (n *Node) HandleQuestions(h QuestionHandler) {
	n.serveStream(questionStream, func(conn *Conn) { answerQuestions(conn, h) })
}

// answerQuestions passes the questions on conn to h until the connection ends.
func answerQuestions(conn *Conn, h QuestionHandler) {
	for {
		number, question, err := readFrame(conn)
		if err != nil {
			return
		}
		h(conn.Peer, question, func(answer Message) { writeFrames(conn, appendFrame(nil, number, answer)) })
	}
}

// Ask sends a question to the member at address, and does not wait. An empty member matches any server.
// Exactly one [Answer] is sent to answers, which must have room for it. That is the reply to this very
// question, or an error if the connection fails or stays silent for some seconds.
//
// Questions are for request paths, where a [Node.Call] costs too much. All questions to a member share one
// connection, and each takes one small write in each direction.
func (n *Node) Ask(address, member string, question Message, answers chan<- Answer) {
	if err := n.ask(route{address: address, member: member}, question, answers); err != nil {
		answers <- Answer{Member: member, Err: err}
	}
}

func (n *Node) ask(to route, question Message, answers chan<- Answer) error {
	a, err := n.askerOf(to)
	if err != nil {
		return err
	}
	return a.send(question, answers)
}

// askerOf returns the asker for a member, and starts one if there is none.
func (n *Node) askerOf(to route) (*asker, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.ctx.Err(); err != nil {
		return nil, err
	}
	if a := n.askers[to]; a != nil {
		return a, nil
	}
	a := &asker{to: to, open: map[uint64]chan<- Answer{}}
	n.askers[to] = a
	n.running.Go(func() {
		err := a.run(n)
		n.mu.Lock()
		delete(n.askers, to)
		n.mu.Unlock()
		a.fail(err)
	})
	return a, nil
}

// asker is one connection for questions to a member.
type asker struct {
	to route

	mu     sync.Mutex // guards the fields below
	conn   net.Conn   // nil during the handshake
	unsent []byte     // frames that are not written yet
	last   uint64     // number of the last question
	open   map[uint64]chan<- Answer
	err    error // why the connection has ended
}

// send sends a question. If it returns an error, answers receives nothing.
func (a *asker) send(question Message, answers chan<- Answer) error {
	if err := a.add(question, answers); err != nil {
		return err
	}
	a.flush()
	return nil
}

// add queues a question.
func (a *asker) add(question Message, answers chan<- Answer) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err != nil {
		return a.err
	}
	if len(a.open) >= maxOpenQuestions {
		return errTooManyQuestions
	}
	a.last++
	a.open[a.last] = answers
	a.unsent = appendFrame(a.unsent, a.last, question)
	if a.conn != nil && len(a.open) == 1 {
		a.renewDeadline()
	}
	return nil
}

// flush writes the queued questions, unless the handshake is still under way.
func (a *asker) flush() {
	a.mu.Lock()
	conn := a.conn
	var frames []byte
	if conn != nil {
		frames = a.unsent
		a.unsent = nil
	}
	a.mu.Unlock()
	if len(frames) > 0 {
		writeFrames(conn, frames)
	}
}

// renewDeadline gives the member answerTime for its next answer, if one is due. The caller holds mu.
func (a *asker) renewDeadline() {
	var deadline time.Time
	if len(a.open) > 0 {
		deadline = time.Now().Add(answerTime)
	}
	_ = a.conn.SetReadDeadline(deadline) // an error also fails the read
}

// run connects, and delivers answers until the connection fails or the node is closed.
func (a *asker) run(n *Node) error {
	conn, err := n.DialMember(n.ctx, a.to.address, a.to.member, questionStream)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(n.ctx, func() { _ = conn.Close() })()
	a.mu.Lock()
	a.conn = conn
	a.renewDeadline()
	a.mu.Unlock()
	a.flush()
	for {
		number, answer, err := readFrame(conn)
		if err != nil {
			return err
		}
		a.deliver(number, answer)
	}
}

// deliver passes on the answer to an open question, and ignores any other.
func (a *asker) deliver(number uint64, answer Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	answers, isOpen := a.open[number]
	if !isOpen {
		return
	}
	delete(a.open, number)
	a.renewDeadline()
	answers <- Answer{Message: answer, Member: a.to.member}
}

// fail ends the open questions, and refuses further ones.
func (a *asker) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.err = err
	for _, answers := range a.open {
		answers <- Answer{Member: a.to.member, Err: err}
	}
}

func appendFrame(b []byte, number uint64, m Message) []byte {
	b = slices.Grow(b, frameSize)
	b = binary.BigEndian.AppendUint64(b, number)
	b = append(b, m.Kind)
	return binary.BigEndian.AppendUint64(b, m.Value)
}

func readFrame(r io.Reader) (number uint64, m Message, err error) {
	var frame [frameSize]byte
	if _, err := io.ReadFull(r, frame[:]); err != nil {
		return 0, m, err
	}
	m = Message{Kind: frame[8], Value: binary.BigEndian.Uint64(frame[9:])}
	return binary.BigEndian.Uint64(frame[:]), m, nil
}

// writeFrames closes conn if the write fails, so that its reader reports the failure.
func writeFrames(conn net.Conn, frames []byte) {
	_ = conn.SetWriteDeadline(time.Now().Add(answerTime)) // an error also fails the write
	if _, err := conn.Write(frames); err != nil {
		_ = conn.Close()
	}
}
