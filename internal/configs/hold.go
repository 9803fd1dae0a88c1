package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Hold says whether the configurations are known to be outdated. While they are, the store awaits all keys as
// in [State.AwaitCopy], and accepts only the changes that frameworks make. Hold does not block.
func (s *State) Hold(holds bool) {
	if s.holds.Swap(holds) && !holds {
		signal(s.table.compareAll)
	}
}

// CheckHold returns an error with the code Unavailable while the configurations are known to be outdated.
func (s *State) CheckHold() error {
	if s.holds.Load() {
		return errHolding("its configurations are outdated")
	}
	return nil
}

// checkHeldWrite returns an error if [State.Hold] forbids a write.
func (s *State) checkHeldWrite(w *catalog.Write) error {
	if !s.holds.Load() {
		return nil
	}
	for i := range w.Changes {
		if !w.Changes[i].Key.Canonical().WrittenByFramework() {
			return errHolding("it accepts no configuration changes")
		}
	}
	return nil
}

// errAwaited replaces "not found" for a key that the store awaits.
func (s *State) errAwaited() error {
	if s.holds.Load() {
		return errHolding("it cannot tell whether the configuration exists")
	}
	return errNoCopy()
}

func errHolding(consequence string) error {
	return command.Refusal(command.Unavailable, "", "",
		phrase.New("server-holds",
			"the server is on hold because its data is older than its backups. As a result, %s. `rollcall settings apply` shows how to restore the newer data",
			"服务端的数据比备份更旧，因此配置为只读，也无法判断某个配置是否存在。请运行 `rollcall settings apply` 查看。", consequence))
}

// maxEffects limits the configurations that [Store.DescribeEndOfHold] names.
const maxEffects = 100

// listenerEffect is what the end of a hold does to the listeners of a configuration.
type listenerEffect struct {
	key catalog.Key
	// version is the one that the listeners get, or 0 if they are told that there is none.
	version int64
}

// compare puts deletions first.
func (e listenerEffect) compare(other listenerEffect) int {
	return cmp.Or(cmp.Compare(min(e.version, 1), min(other.version, 1)), e.key.Compare(other.key), cmp.Compare(e.version, other.version))
}

func (e listenerEffect) describe(clients int) string {
	who := fmt.Sprintf("%d clients", clients)
	if clients == 1 {
		who = "1 client"
	}
	if e.version == 0 {
		return fmt.Sprintf("%s would be deleted for %s.", e.key, who)
	}
	return fmt.Sprintf("%s would revert to version %d for %s.", e.key, e.version, who)
}

// DescribeEndOfHold returns sentences that say what the listeners at all members would get if the hold ended
// now, with the present data.
func (s *Store) DescribeEndOfHold(ctx context.Context) (sentences []string) {
	report := s.Report(ctx, ListenQuery{})
	clients := map[listenerEffect]int{}
	unlisted := report.Total - report.Current
	for _, l := range report.ListenStatuses {
		if l.Current {
			continue
		}
		unlisted--
		if !l.Refused {
			clients[listenerEffect{l.Key, l.Wanted}]++
		}
	}
	effects := slices.SortedFunc(maps.Keys(clients), listenerEffect.compare)
	for i, e := range effects {
		if i < maxEffects {
			sentences = append(sentences, e.describe(clients[e]))
		} else {
			unlisted += clients[e]
		}
	}
	if unlisted > 0 {
		sentences = append(sentences, fmt.Sprintf("Other affected listeners: %d.", unlisted))
	}
	for _, member := range report.Missing {
		sentences = append(sentences, fmt.Sprintf("Cannot list the listeners of member %s: %v.", member.Server, member.Err))
	}
	if len(sentences) == 0 {
		return []string{fmt.Sprintf("All connected listeners already have the same content as this server (listeners: %d).", report.Total)}
	}
	return sentences
}
