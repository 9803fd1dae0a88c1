package configs_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestNewStoreTakesNothingFromListeners(t *testing.T) {
	bubble(t, nil, func(r rig) {
		imported, dropped := key("imported"), key("dropped")
		c := r.connect(catalog.Client{})
		c.listen(held(imported, "old"))
		c.listen(held(dropped, "old"))
		if changed, err := r.Poll(r.t.Context(), catalog.Client{}, held(dropped, "old"), time.Minute); len(changed) > 0 || err != nil {
			r.t.Errorf("a poll reported %v, %v; want nothing", changed, err)
		}
		c.notices()
		if answer, err := r.Read(r.t.Context(), dropped, &catalog.Client{}); answer.Version != nil || err != nil {
			r.t.Errorf("a read got %v, %v; want that there is no such configuration", answer, err)
		}

		r.publish(imported, "new")
		c.notices(imported)
		c.listen(held(dropped, "old"), dropped)
	})
}

func TestRestoreOfAnEmptyBackupReachesListeners(t *testing.T) {
	bubble(t, nil, func(r rig) {
		k := key("a")
		restore := func() {
			install, err := r.Restore(strings.NewReader(catalog.EmptyBackup))
			if err != nil {
				r.t.Fatal(err)
			}
			install()
		}
		c := r.connect(catalog.Client{})
		c.listen(held(k, "1"))
		restore() // as a new member gets a snapshot
		c.notices()

		r.publish(k, "1")
		c.notices()
		restore()
		c.notices(k)
		c.listen(held(k, "1"), k)
	})
}
