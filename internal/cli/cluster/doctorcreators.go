package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// checkCreators lists the tokens and access keys whose creator has left without a decision about them, as on Nacos's routes.
func (d *doctor) checkCreators(ctx context.Context) finding {
	var users opsv1.Users
	if d.Login == nil || d.Get(ctx, "/users", nil, &users) != nil {
		return finding{} // no authentication, or no administrator
	}
	var tokens opsv1.Tokens
	var keys opsv1.AccessKeys
	if err := cmp.Or(d.Get(ctx, "/tokens", nil, &tokens), d.Get(ctx, "/access-keys", nil, &keys)); err != nil {
		return unknown("%v", err)
	}
	var orphans []string
	add := func(name, creator string) {
		if creator != "" && !slices.ContainsFunc(users.Users, func(u opsv1.User) bool { return u.Name == creator && u.Admin }) {
			orphans = append(orphans, name+" of "+creator)
		}
	}
	for _, t := range tokens.Tokens {
		if t.Expires == 0 || time.Now().Before(time.UnixMilli(t.Expires)) {
			add("token "+t.Name, t.Creator)
		}
	}
	for _, k := range keys.AccessKeys {
		if k.User != k.Creator { // one's own key allows no more than one may do
			add("access key "+k.ID, k.Creator)
		}
	}
	if len(orphans) == 0 {
		return finding{}
	}
	return action("Replace them, and delete the old ones with `rollcall tokens delete` and `rollcall keys delete`.",
		"former administrators have created these, and may know their secrets: %s", strings.Join(orphans, ", "))
}
