package grpcapi

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

func TestEndsNameTheSealedVersion(t *testing.T) {
	const name, opened = "n/g/d", "p=hunter2"
	for _, listens := range []bool{false, true} {
		bubble(t, func(t *testing.T, r *rig) {
			key := parseKey(name)
			value, err := r.configs.SealValue(t.Context(), key, "hunter2", auth.Unrestricted(""))
			if err != nil {
				t.Fatal(err)
			}
			configstest.Publish(t, r.configs, key, "p="+value)
			c := r.java()
			if got := c.get(name); got != opened {
				t.Fatalf("got %q, want %q", got, opened)
			}
			if listens {
				c.listen(name + "=" + opened)
			}
			c.session.Closed(false)
			want := r.configs.Peek(key).Current.MD5
			if ends := r.configs.TakeEnds(); len(ends) != 1 || ends[0].MD5 != want {
				t.Errorf("listens %t: got the ends %+v, want one with %v", listens, ends, want)
			}
		})
	}
}
