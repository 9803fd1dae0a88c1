package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/client/configs"
)

// oneRow is a Nacos with one configuration. Like the real one, it compares the condition of a publish with the
// column md5.
type oneRow struct {
	dataID, content, md5 string
	twinMD5              string // of the row with the empty tenant, if it differs
	failure              string // the answer to each publish
	beta                 string
	grayRows             int
	asked                map[string]int // by path
}

func (n *oneRow) server(d dialect) *Server {
	n.asked = map[string]int{}
	s := New("old", func(_ context.Context, r Request) ([]byte, error) {
		n.asked[r.Path]++
		data, err := n.answer(r)
		if d == nacos3 {
			data = map[string]any{"code": 0, "data": data}
		}
		body, _ := json.Marshal(data)
		return body, err
	})
	s.found = d
	s.ReadAsClient = func(context.Context, Key, Audience) (configs.Config, error) {
		return configs.Config{Content: n.content}, nil
	}
	return s
}

func (n *oneRow) answer(r Request) (any, error) {
	isBeta := strings.HasSuffix(r.Path, "/beta") || r.Query.Has("beta")
	switch {
	case r.Method == http.MethodPost:
		return true, n.publish(r)
	case isBeta && n.beta == "":
		return nil, &RequestError{Status: http.StatusNotFound, Err: errors.New("Config is not in beta")}
	case isBeta:
		return row{Content: n.beta, BetaIps: "10.0.0.9"}, nil
	case r.Query.Has("nid"):
		return row{GrayName: betaName, OpType: "U"}, nil
	case strings.Contains(r.Path, "/history"):
		var rows []row
		for id := n.grayRows; id > 0; id-- {
			rows = append(rows, row{ID: json.Number(fmt.Sprint(id)), PublishType: "gray"})
		}
		return map[string]any{"totalCount": len(rows), "pageItems": rows}, nil
	default:
		return row{DataID: n.dataID, Content: n.content, MD5: n.md5}, nil
	}
}

func (n *oneRow) publish(r Request) error {
	condition := r.Header.Get("casMd5")
	text := n.failure
	if n.md5 != "" && condition != n.md5 || n.twinMD5 != "" && condition != n.twinMD5 {
		text = "Cas publish fail, server md5 may have changed"
	}
	if text != "" {
		return &RequestError{Status: http.StatusInternalServerError, Err: errors.New(text)}
	}
	form, err := url.ParseQuery(string(r.Body))
	n.content = form.Get("content")
	n.md5 = checksum(n.content)
	return err
}

func (n *oneRow) key() Key { return Key{Namespace: Public, Group: "G", DataID: n.dataID} }

// edit reads the configuration, calls meanwhile, and writes the content "new".
func (n *oneRow) edit(t *testing.T, d dialect, meanwhile func()) error {
	t.Helper()
	s := n.server(d)
	have, err := s.Config(t.Context(), Listed{Key: n.key()}, Config{})
	if err != nil {
		t.Fatal(err)
	}
	meanwhile()
	return s.Write(t.Context(), Change{Key: n.key(), Have: have, Want: Config{Versions: map[string]Version{"": {Content: "new"}}}})
}

func TestWriteWithOutdatedChecksum(t *testing.T) {
	for _, d := range []dialect{nacos1, nacos3} {
		for _, dataID := range []string{"app.yml", "cipher-without-plugin"} {
			for _, column := range []string{checksum("old"), checksum("older"), strings.ToUpper(checksum("old")), ""} {
				n := &oneRow{dataID: dataID, content: "old", md5: column}
				if err := n.edit(t, d, func() {}); err != nil || n.content != "new" {
					t.Errorf("dialect %d, %s with md5 %q: the content is %q, %v; want new", d, dataID, column, n.content, err)
				}
			}
		}
	}
}

func TestFailedWriteNamesOnlyItsCause(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*oneRow)
		namesTwin bool
	}{
		"edited":          {func(n *oneRow) { n.md5 = checksum("theirs") }, false},
		"database failed": {func(n *oneRow) { n.failure = "no connection" }, false},
		"rows differ":     {func(n *oneRow) { n.twinMD5 = checksum("twin") }, true},
	} {
		n := &oneRow{dataID: "app.yml", content: "old", md5: checksum("older")}
		err := n.edit(t, nacos3, func() { c.meanwhile(n) })
		if !Refused(err) || strings.Contains(err.Error(), "another row") != c.namesTwin || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %q; want a refusal in one line that names another row: %t", name, err, c.namesTwin)
		}
	}
}

func TestCondition(t *testing.T) {
	n := &oneRow{dataID: "app.yml", content: "old", md5: checksum("older")}
	for content, want := range map[string]string{"old": n.md5, "replaced": checksum("replaced")} {
		if got := n.server(nacos1).Condition(t.Context(), n.key(), checksum(content)); got != want {
			t.Errorf("the condition for %q is %s, want %s", content, got, want)
		}
	}
}

func TestUnchangedHistoryNeedsNoFurtherRequests(t *testing.T) {
	n := &oneRow{dataID: "app.yml", content: "old", grayRows: 4}
	s := n.server(nacos3)
	read := func() Config {
		c, err := s.Config(t.Context(), Listed{Key: n.key()}, Config{})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	read()
	clear(n.asked)
	read()
	if len(n.asked) != 2 || n.asked[configsV3] != 1 {
		t.Errorf("the second read sent %v, want only requests for the row and the list of the history", n.asked)
	}
	n.beta = "trial"
	n.grayRows++
	for range 2 {
		if got := read().Versions[betaName].Content; got != "trial" {
			t.Errorf("the beta release has %q, want trial", got)
		}
	}
}

func TestHasEnded(t *testing.T) {
	release := &opsv1.GrayRelease{Name: betaName, GrayRule: opsv1.GrayRule{Addresses: "10.0.0.1,10.0.0.2"}}
	began := opsv1.ConfigVersion{Time: 10, Gray: release, MD5: checksum("trial")}
	ended := opsv1.ConfigVersion{Time: 20, Gray: release, Change: opsv1.ConfigDeleted}
	for name, c := range map[string]struct {
		history            []opsv1.ConfigVersion
		content, addresses string
		written            int64
		want               bool
	}{
		"ended":           {[]opsv1.ConfigVersion{{Time: 30}, ended, began}, "trial", "10.0.0.2,10.0.0.1", 11, true},
		"running":         {[]opsv1.ConfigVersion{began}, "trial", release.Addresses, 5, false},
		"unknown":         {nil, "trial", release.Addresses, 11, false},
		"other content":   {[]opsv1.ConfigVersion{ended, began}, "mine", release.Addresses, 11, false},
		"other addresses": {[]opsv1.ConfigVersion{ended, began}, "trial", "10.0.0.1", 11, false},
		"begun again":     {[]opsv1.ConfigVersion{ended, began}, "trial", release.Addresses, 21, false},
	} {
		v := Version{Content: c.content, Gray: opsv1.GrayRule{Addresses: c.addresses}, Original: opsv1.ConfigOriginal{Time: c.written}}
		if got := hasEnded(c.history, betaName, &v); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
