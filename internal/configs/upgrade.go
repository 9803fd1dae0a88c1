package configs

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file decides when the catalog gets data format 9, which members of v1.4 cannot read.

// convertPause separates the checks whether the catalog can be converted.
const convertPause = time.Second

// IsConverted is [catalog.Catalog.IsConverted].
func (s *State) IsConverted() bool { return s.catalog.IsConverted() }

// IsUpgraded reports whether this member writes format 9, which it does once no member runs v1.4. It does not block.
func (s *Store) IsUpgraded() bool { return s.checkMembers() == nil }

// checkMembers returns an error that names a member of v1.4, if there is one.
func (s *Store) checkMembers() error {
	if s.opts.CheckCommand == nil || s.catalog.IsConverted() {
		return nil
	}
	err := s.opts.CheckCommand(catalog.ConvertName)
	if err == nil {
		return nil
	}
	return command.Refusal(command.InvalidArgument, "", "", phrase.New("upgrade-unfinished",
		"this change needs the new data format, so finish the upgrade of the cluster first: %{cause}v",
		"该操作需要新的数据格式，请先完成集群的升级。服务端原始信息：{cause}", err))
}

// CheckUpgraded is for a change that reads or writes facts of format 9. While a member runs v1.4, its error says that the
// upgrade must be finished. Otherwise the catalog has these facts when it returns, so it may block.
func (s *Store) CheckUpgraded(ctx context.Context) error {
	if err := s.checkMembers(); err != nil || !s.catalog.NeedsConversion() {
		return err
	}
	_, err := s.propose(ctx, &catalog.Convert{})
	return err
}

// chooseFormat rewrites w for the members of v1.4, if there are any. It refuses a step of a rollout, because a later
// step may need format 9.
func (s *Store) chooseFormat(w *catalog.Write) error {
	err := s.checkMembers()
	if err == nil {
		return nil
	}
	if _, isStep := catalog.PlanIn(w.Message, w.MessageCode); isStep || !w.ToFormat8() {
		return err
	}
	return nil
}

// convert proposes the conversion when this server is the leader and all members know it. It returns when ctx ends.
func (s *Store) convert(ctx context.Context) {
	for {
		for s.catalog.NeedsConversion() {
			if s.log.IsLeader() && s.IsUpgraded() && s.CheckUpgraded(ctx) == nil {
				s.opts.Logger.Info("converted the configurations to the new data format")
			}
			if !sleep.For(ctx, convertPause) {
				return
			}
		}
		select {
		case <-s.unconverted:
		case <-ctx.Done():
			return
		}
	}
}
