package grpcapi

import (
	"fmt"
	"testing"
	"time"
)

func TestConfigQueryWithoutAListenGetsANotice(t *testing.T) {
	for name, tt := range map[string]struct {
		language string
		age      time.Duration
		listens  bool
		want     int
	}{
		"Go":                {language: "Go", want: 1},
		"Go, which listens": {language: "Go", listens: true},
		"Go, an old key":    {language: "Go", age: 16 * time.Minute},
		"Java":              {language: "Java"},
	} {
		bubble(t, func(t *testing.T, r *rig) {
			r.set("n/g/a", "old")
			time.Sleep(tt.age)
			c := r.configClient(tt.language, "10.1.1.1", "")
			c.get("n/g/a")
			if tt.listens {
				c.listen("n/g/a=old")
			}
			notices := c.noticedWithin(5 * time.Second)
			c.get("n/g/a")
			notices = append(notices, c.noticedWithin(5*time.Second)...)
			if len(notices) != tt.want {
				t.Errorf("%s: %d notices, want %d", name, len(notices), tt.want)
			}
		})
	}
}

func TestConfigInterruptedJavaIsRemindedOfReadableKeys(t *testing.T) {
	for notify, want := range map[string]int{"true": 2 * maxRequests, "false": 0} {
		guarded(t, func(t *testing.T, r *rig, g *guard) {
			g.Grant("alice", "r n:g:config/*")
			r.set("n/secret/c", "old")
			for n := range 2*maxRequests + 1 {
				r.set(fmt.Sprint("n/g/", n), "old")
			}
			c := r.configClient("Java", "10.1.1.1", "")
			c.head.Headers = map[string]string{"accessToken": g.token, "notify": notify}
			c.get("n/g/0")
			expect(t, "listen", c.listen("n/g/0=old"), "")
			got := 0
			for c.noticed() != "" {
				got++
			}
			if got != want {
				t.Errorf("notify=%s: %d notices, want %d", notify, got, want)
			}
			c.listen("n/g/0=old")
			expect(t, "notices after a second listen", c.noticed(), "")
		})
	}
}

func TestConfigOutdatedJavaIsRemindedOfRecentKeys(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.set("n/g/ancient", "old")
		time.Sleep(16 * time.Minute)
		r.set("n/g/a", "new")
		r.set("n/g/b", "new")
		for listen, want := range map[string]string{"n/g/a=old": "n/g/b", "n/g/a=new": "", "n/g/a": "", "n/g/ancient=older": ""} {
			c := r.configClient("Java", "10.1.1.1", "")
			c.listen(listen)
			expect(t, listen, c.noticed(), want)
			expect(t, "further notices", c.noticed(), "")
		}
	})
}
