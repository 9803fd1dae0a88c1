package sites

import (
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file keeps sealed values from followers of v1.4, which would give applications the sealed text.

// checkOpens refuses a follower of v1.4 once a value was sealed, or a permission for that was granted. A probe gets no data, and passes.
func (s *Site) checkOpens(req *Request) error {
	switch {
	case req.Converted || req.Mode == Probe:
		return nil
	case len(s.deps.Configs.Keyring().Keys()) > 0:
		return invalid("site %s has sealed values, which site %s could not open for its applications; upgrade all members of %[2]s", s.Name(), req.Site)
	case s.deps.State.domains.Accounts.GrantsSecrets():
		return invalid("site %s has permissions for secret/, which site %s does not know; upgrade all members of %[2]s", s.Name(), req.Site)
	}
	return nil
}

// CheckFollowersOpen returns an error if a follower of this site may run v1.4. It does not block.
func (s *State) CheckFollowersOpen() error {
	r := s.record.Load()
	for _, name := range r.Followers {
		if !r.Details[name].Opens {
			return command.Refusal(command.InvalidArgument, "", "", phrase.New("follower-cannot-open",
				"sealed values need a newer release at the follower site %{site}s; upgrade it and wait until it has connected, or remove it with `rollcall sites forget`",
				"跟随站点 {site} 的版本不支持密封值。请升级该站点并等待它连接，或用 `rollcall sites forget` 将其移除。", name))
		}
	}
	return nil
}

// keysDigest identifies sealing keys. It is empty if there are none.
func keysDigest(keys []sealed.Key) string {
	if len(keys) == 0 {
		return ""
	}
	ids := make([]string, len(keys))
	for i, k := range keys {
		ids[i] = k.ID()
	}
	return digest(ids)
}
