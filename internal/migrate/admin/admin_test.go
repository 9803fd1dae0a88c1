package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// TestListReadsAllEntries reads 600 entries from servers that page in different ways.
func TestListReadsAllEntries(t *testing.T) {
	t.Parallel()
	const total = 600
	for name, c := range map[string]struct {
		bounds func(number, size, request int) (from, to int)
		fails  bool
	}{
		"as requested":  {bounds: func(n, size, _ int) (int, int) { return (n - 1) * size, n * size }},
		"smaller pages": {bounds: func(n, _, _ int) (int, int) { return (n - 1) * 70, n * 70 }},
		"no pages":      {bounds: func(int, int, int) (int, int) { return 0, total }},
		"the order changes once": {bounds: func(n, size, request int) (int, int) {
			if request == 2 {
				return size - 1, 2*size - 1
			}
			return (n - 1) * size, n * size
		}},
		"always the first page": {bounds: func(int, int, int) (int, int) { return 0, 100 }, fails: true},
	} {
		requests := 0
		s := New("old", func(_ context.Context, r Request) ([]byte, error) {
			number, _ := strconv.Atoi(r.Query.Get("pageNo"))
			size, _ := strconv.Atoi(r.Query.Get("pageSize"))
			requests++
			from, to := c.bounds(number, size, requests)
			var items []string
			for n := from; n < min(to, total); n++ {
				items = append(items, strconv.Itoa(n))
			}
			return fmt.Appendf(nil, `{"totalCount":%d,"pageItems":[%s]}`, total, strings.Join(items, ",")), nil
		})
		got, err := list(t.Context(), s, "/list", nil, itself[int])
		if c.fails != Refused(err) || !c.fails && len(got) != total {
			t.Errorf("%s: %d entries, %v", name, len(got), err)
		}
	}
}

// nacosWith returns a Nacos 1.x whose details of configurations come from a function.
func nacosWith(detail func(tenant string) ([]byte, error)) *Server {
	return &Server{Name: "old", found: nacos1, grays: map[Key]grayHistory{}, send: func(_ context.Context, r Request) ([]byte, error) {
		switch {
		case r.Query.Has("show"):
			return detail(r.Query.Get("tenant"))
		case r.Query.Has("beta"):
			return []byte(`{"code":200}`), nil
		default:
			return []byte(`{"totalCount":0}`), nil
		}
	}}
}

func TestTwoRowsOfTheDefaultNamespace(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		empty, public, want string
		hidden              bool
	}{{"a", "b", "a", true}, {"a", "a", "a", false}, {"", "b", "b", false}} {
		s := nacosWith(func(tenant string) ([]byte, error) {
			if content := map[string]string{"": c.empty, Public: c.public}[tenant]; content != "" {
				return fmt.Appendf(nil, `{"dataId":"app","content":%q}`, content), nil
			}
			return nil, nil
		})
		got, err := s.Config(t.Context(), Listed{Key: Key{Namespace: Public, DataID: "app"}, Twice: c.empty != ""}, Config{})
		if err != nil || got.Versions[""].Content != c.want || got.Hidden != c.hidden {
			t.Errorf("%+v: %+v, %v", c, got, err)
		}
	}
}

// The answers of proxies must not look like a deleted configuration.
func TestOtherAnswersAreNoAbsence(t *testing.T) {
	t.Parallel()
	for body, failure := range map[string]error{
		"":                        &RequestError{Status: http.StatusNotFound, UnknownPath: true, Err: errors.New("404 Not Found")},
		"<html>maintenance":       nil,
		`{"message":"come back"}`: nil,
	} {
		s := nacosWith(func(string) ([]byte, error) { return []byte(body), failure })
		if got, err := s.Config(t.Context(), Listed{Key: Key{Namespace: "dev"}}, Config{}); err == nil {
			t.Errorf("%q, %v: got %+v, want an error", body, failure, got)
		}
	}
}

func TestAbsence(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status          int
		text            string
		config, service bool
	}{
		{404, "config data not exist", true, true},
		{500, `relation "config_info" does not exist`, false, false},
		{500, "caused: service G@@a is not found!;", false, true},
		{400, "service not exist", false, true},
		{403, "service not exist", false, false},
	} {
		err := &RequestError{Status: c.status, Err: errors.New(c.text)}
		if absent(err) != c.config || serviceAbsent(err) != c.service {
			t.Errorf("%+v: absent %t, serviceAbsent %t", c, absent(err), serviceAbsent(err))
		}
	}
}

func FuzzAnswers(f *testing.F) {
	f.Add(`{"code":0,"totalCount":1,"pageItems":[{"id":"1","dataId":"a","opType":"U"}],"dataId":"a","clusters":[{}],"data":{}}`)
	f.Add(`{"totalCount":1,"pageItems":[null],"releases":[{}],"versions":[{}],"next":"a"}`)
	f.Fuzz(func(t *testing.T, answer string) {
		for d := nacos1; d <= rollcall; d++ {
			s := &Server{found: d, send: func(context.Context, Request) ([]byte, error) { return []byte(answer), nil }}
			// None of the calls may panic or loop.
			_, _ = s.Namespaces(t.Context())
			_, _ = s.Accounts(t.Context())
			_, _ = s.Counts(t.Context(), Public)
			_, _ = s.Configs(t.Context(), nil, true)
			_, _ = s.Config(t.Context(), Listed{}, Config{})
			_, _ = s.History(t.Context(), Key{})
		}
	})
}
