package udppush

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// failureReason returns why a push failed, for the history. It is empty for outcomes that are no
// failures: a newer push took its place, or the subscription has ended.
func failureReason(outcome string) phrase.Phrase {
	switch outcome {
	case Failed:
		return phrase.New("push-sent-twice", "sent twice and not acknowledged", "已发送两次，仍未收到确认")
	case Unsent:
		return phrase.New("push-unsent", "the operating system refused to send the packet", "操作系统拒绝发送")
	case TooLarge:
		return phrase.New("push-datagram-too-large", "too large for a UDP push; the client gets the change at its next poll",
			"数据对该客户端或 UDP 报文来说过大，客户端改为轮询")
	case Overflow:
		return phrase.New("push-given-up", "dropped, because too many pushes were waiting for an acknowledgement", "未确认的推送过多，已放弃较早的推送")
	default:
		return phrase.Phrase{}
	}
}

// record writes the end of a push to the history, once per subscriber and revision. since is
// the time since the change.
func (s *Sender) record(outcome string, d delivery, since time.Duration) {
	now := s.deps.Clock.Now()
	e := registry.Event{
		Kind: registry.PushAcknowledged, At: now, Service: d.sub.Service, Revision: d.revision,
		Subscriber: d.sub, Took: since,
	}
	if outcome == Acked {
		if !d.sub.Acknowledge(d.revision, now.Wall, since) {
			return
		}
	} else {
		e.Kind = registry.PushFailed
		why := failureReason(outcome)
		e.Detail = why.Text
		e.DetailCode = why.Code
		if e.Detail == "" || !d.sub.PushFailed(d.revision, why) {
			return
		}
	}
	if s.deps.History != nil {
		s.deps.History.Emit(&e)
	}
}
