package state

import (
	"errors"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

// refusedGrowth is the latest refusal of [Log.CheckRoom].
type refusedGrowth struct {
	*consensus.NoRoomError
	at time.Time
}

// CheckRoom returns an error with the code Unavailable if the disk has no room for a command of size
// bytes that lets the state grow to stateSize bytes; see [consensus.Log.CheckRoom].
func (l *Log) CheckRoom(size, stateSize int64) error {
	noRoom, ok := errors.AsType[*consensus.NoRoomError](l.Log.CheckRoom(size, stateSize))
	if !ok {
		return nil
	}
	l.refusedGrowth.Store(&refusedGrowth{noRoom, time.Now()})
	return command.Refusal(command.Unavailable, "", "",
		phrase.New("disk-short", "the server refuses new data, because %{cause}v. Delete configurations, or give the server a larger disk",
			"磁盘空间不足，服务端不再存储新数据。请删除配置，或扩大磁盘。服务端原始信息：{cause}", noRoom))
}

// RefusedGrowth returns the latest refusal of [Log.CheckRoom] if it came within a time, or nil.
func (l *Log) RefusedGrowth(within time.Duration) *consensus.NoRoomError {
	if refused := l.refusedGrowth.Load(); refused != nil && time.Since(refused.at) < within {
		return refused.NoRoomError
	}
	return nil
}
