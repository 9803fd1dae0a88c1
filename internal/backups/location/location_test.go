package location

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/rollcall-registry/rollcall/internal/backups/location/s3test"
)

func open(t *testing.T, text string) Store {
	t.Helper()
	store, err := Open(text, s3test.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	return store
}

func content(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{bytes.NewReader(data)}, make([]byte, 70_001))
		return err
	}
}

func TestStores(t *testing.T) {
	t.Parallel()
	for name, where := range map[string]func(*testing.T) string{
		"folder": func(t *testing.T) string { return filepath.Join(t.TempDir(), "new") },
		"bucket": func(t *testing.T) string { return s3test.Start(t).URL("team a/备份") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := open(t, where(t))
			ctx := t.Context()
			if files, err := store.List(ctx, "f"); err != nil && !errors.Is(err, ErrNoFolder) || len(files) > 0 {
				t.Fatalf("a new location has %v, %v", files, err)
			}
			data := make([]byte, partSize+1)
			_, _ = rand.NewChaCha8([32]byte{}).Read(data)
			for _, size := range []int{1, partSize, partSize + 1} {
				if err := store.Put(ctx, "file", content(data[:size])); err != nil {
					t.Fatal(err)
				}
				file, err := store.Get(ctx, "file")
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(file)
				file.Close()
				if err != nil || !bytes.Equal(got, data[:size]) {
					t.Fatalf("wrote %d bytes, and read %d others: %v", size, len(got), err)
				}
			}
			broken := errors.New("broken")
			err := store.Put(ctx, "failed", func(w io.Writer) error { return errors.Join(content(data)(w), broken) })
			if !errors.Is(err, broken) {
				t.Errorf("an interrupted write returned %v", err)
			}
			if err := store.Put(ctx, "other", content(data[:1])); err != nil {
				t.Fatal(err)
			}
			if files, err := store.List(ctx, "f"); err != nil || len(files) != 1 || files[0].Name != "file" || files[0].Size != partSize+1 {
				t.Errorf("listed %v, %v; want only the complete file with the prefix", files, err)
			}
			for range 2 {
				if err := store.Remove(ctx, "file"); err != nil {
					t.Error(err)
				}
			}
			if _, err := store.Get(ctx, "file"); err == nil {
				t.Error("a removed file can be read")
			}
		})
	}
}

func TestLongList(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	const count = 1010 // more than a page
	for i := range count {
		if err := os.WriteFile(filepath.Join(server.Dir, fmt.Sprint("f", i)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if files, err := open(t, server.URL("")).List(t.Context(), "f"); err != nil || len(files) != count {
		t.Errorf("listed %d files, %v; want %d", len(files), err, count)
	}
}

func TestRemoveUnfinished(t *testing.T) {
	t.Parallel()
	isOwn := func(name string) bool { return name == "own" }
	t.Run("folder", func(t *testing.T) {
		dir := t.TempDir()
		for _, name := range []string{"own", "own.tmp-1", "own.tmp-rollcall-1", "foreign.tmp-1"} {
			if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		store := open(t, dir)
		if err := store.RemoveUnfinished(t.Context(), isOwn); err != nil {
			t.Fatal(err)
		}
		if files, _ := store.List(t.Context(), ""); len(files) != 2 || files[0].Name != "foreign.tmp-1" || files[1].Name != "own" {
			t.Errorf("left %v", files)
		}
	})
	t.Run("bucket", func(t *testing.T) {
		b := open(t, s3test.Start(t).URL("p")).(*bucket)
		for _, name := range []string{"own", "foreign"} {
			p := newPart(nil)
			p.add([]byte("part"))
			if err := (&upload{bucket: b, name: name}).sendPart(t.Context(), p); err != nil {
				t.Fatal(err)
			}
		}
		if err := b.RemoveUnfinished(t.Context(), isOwn); err != nil {
			t.Fatal(err)
		}
		list, err := b.client.ListMultipartUploads(t.Context(), b.bucket, "p/", "", "", "/", 10)
		if err != nil || len(list.Uploads) != 1 || list.Uploads[0].Key != "p/foreign" {
			t.Errorf("left %+v, %v", list.Uploads, err)
		}
	})
}

// TestPlainRequests checks what Alibaba OSS and Tencent COS require: the bucket in the host name, and
// bodies that have a length and are not aws-chunked.
func TestPlainRequests(t *testing.T) {
	t.Parallel()
	target, _ := url.Parse(s3test.Start(t).Endpoint)
	forward := httputil.NewSingleHostReverseProxy(target)
	var uploads atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			uploads.Add(1)
			if r.ContentLength <= 0 || r.Header.Get("Content-Md5") == "" || len(r.Header.Get("X-Amz-Content-Sha256")) != 64 {
				t.Errorf("an upload has the length %d and the headers %v", r.ContentLength, r.Header)
			}
		}
		for name := range r.Header {
			if strings.Contains(name, "Checksum") || name == "X-Amz-Trailer" || name == "Content-Encoding" {
				t.Errorf("%s %s has the header %s", r.Method, r.URL, name)
			}
		}
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	store := open(t, "s3://backups?region=r&endpoint="+proxy.URL)
	for _, size := range []int{10, partSize + 1} {
		if err := store.Put(t.Context(), "file", content(make([]byte, size))); err != nil {
			t.Fatal(err)
		}
	}
	if uploads.Load() != 3 {
		t.Errorf("%d uploads, want one file and two parts", uploads.Load())
	}

	hosts := make(chan string, attempts)
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hosts <- r.Host + r.URL.Path
		w.WriteHeader(http.StatusForbidden)
	}))
	defer refusing.Close()
	toLoopback := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, refusing.Listener.Addr().String())
	}}
	b, err := newBucketWithTransport(address{bucket: "team", host: "store.invalid", region: "r", hostStyle: true}, s3test.Getenv, toLoopback)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if _, err := b.Get(t.Context(), "file"); err == nil {
		t.Fatal("a refusal is no error")
	}
	if got := <-hosts; got != "team.store.invalid/file" {
		t.Errorf("a request in host style went to %s", got)
	}
}

// TestLostAnswerToCompletion has a store that completes an upload, while its answer does not arrive.
func TestLostAnswerToCompletion(t *testing.T) {
	t.Parallel()
	target, _ := url.Parse(s3test.Start(t).Endpoint)
	forward := httputil.NewSingleHostReverseProxy(target)
	var lost atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") && !lost.Swap(true) {
			forward.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusGatewayTimeout)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	store := open(t, "s3://backups?region=r&endpoint="+proxy.URL)
	if err := store.Put(t.Context(), "file", content(make([]byte, partSize+1))); err != nil || !lost.Load() {
		t.Errorf("got %v; an answer was lost: %v", err, lost.Load())
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	garbled := filepath.Join(t.TempDir(), "credentials")
	if err := os.WriteFile(garbled, []byte("[default]\n"+s3test.SecretKey+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	valid := filepath.Join(t.TempDir(), "credentials")
	text := "\ufeff[team]\r\naws_access_key_id = " + s3test.AccessKey + "\r\naws_secret_access_key = " + s3test.SecretKey + "\r\n"
	if err := os.WriteFile(valid, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	keys := func(secret string) map[string]string {
		return map[string]string{"AWS_ACCESS_KEY_ID": s3test.AccessKey, "AWS_SECRET_ACCESS_KEY": secret}
	}
	for _, tt := range []struct {
		name, url string
		env       map[string]string
		want      string // empty for success
	}{
		{"line break after the secret", server.URL("p"), keys(s3test.SecretKey + "\n"), ""},
		{"file", server.URL("p"), map[string]string{"AWS_SHARED_CREDENTIALS_FILE": valid, "AWS_PROFILE": "team"}, ""},
		{"wrong secret", server.URL("p"), keys(s3test.SecretKey + "x"), "check the access key"},
		{"no secret", server.URL("p"), keys(""), "no credentials"},
		{"no credentials", server.URL("p"), map[string]string{}, "no credentials"},
		{"garbled file", server.URL("p"), map[string]string{"AWS_SHARED_CREDENTIALS_FILE": garbled}, "has no valid profile [default]"},
		{"no bucket", "s3://missing?region=r&endpoint=" + server.Endpoint, keys(s3test.SecretKey), "create the bucket"},
	} {
		tt.env["AWS_EC2_METADATA_DISABLED"] = "true"
		store, err := Open(tt.url, func(name string) string { return tt.env[name] })
		if err != nil {
			t.Fatal(err)
		}
		_, err = store.List(t.Context(), "")
		store.Close()
		if got := fmt.Sprint(err); (err == nil) != (tt.want == "") || !strings.Contains(got, tt.want) || strings.Contains(got, s3test.SecretKey) {
			t.Errorf("%s: got %v, want %q without the secret", tt.name, err, tt.want)
		}
	}
}

func TestSilentStore(t *testing.T) {
	t.Parallel()
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	a := address{bucket: "team", host: silent.Listener.Addr().String(), region: "r"}
	b, err := newBucketWithTransport(a, s3test.Getenv, &http.Transport{DialContext: dialWithStallTimeout(20 * time.Millisecond)})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.List(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "did not answer in time") {
		t.Errorf("got %v", err)
	}
}

// TestAddresses only parses. It makes no client.
func TestAddresses(t *testing.T) {
	for _, tt := range []struct {
		text string
		want address
	}{
		{"s3://team", address{bucket: "team", host: "s3.amazonaws.com", secure: true, hostStyle: true}},
		{"s3://a.b/x/y/?region=eu-west", address{bucket: "a.b", prefix: "x/y/", host: "s3.amazonaws.com", secure: true, region: "eu-west"}},
		{"s3://team/x?endpoint=http://127.0.0.1:9000/", address{bucket: "team", prefix: "x/", host: "127.0.0.1:9000"}},
		{"s3://team?endpoint=store.example&style=host", address{bucket: "team", host: "store.example", secure: true, hostStyle: true}},
		{"s3://team?endpoint=https://s3.oss-cn-hangzhou-internal.aliyuncs.com", address{bucket: "team", host: "s3.oss-cn-hangzhou-internal.aliyuncs.com", secure: true, region: "cn-hangzhou", hostStyle: true}},
		{"s3://team?endpoint=https://obs.cn-north-4.myhuaweicloud.com", address{bucket: "team", host: "obs.cn-north-4.myhuaweicloud.com", secure: true, region: "cn-north-4", hostStyle: true}},
		{"s3://team-125?endpoint=team-125.cos.ap-guangzhou.myqcloud.com", address{bucket: "team-125", host: "cos.ap-guangzhou.myqcloud.com", secure: true, region: "ap-guangzhou", hostStyle: true}},
	} {
		if got, err := parseAddress(tt.text, s3test.Getenv); err != nil || got != tt.want {
			t.Errorf("%s: got %#v, %v; want %#v", tt.text, got, err, tt.want)
		}
	}
	for _, text := range []string{
		"s3:/team", "s3://", "oss://team", "https://team/x", "s3://key:hidden/x@team", "s3://127.0.0.1:9000/team", "s3://team?secret=hidden",
		"s3://team?style=dns", "s3://team?endpoint=ftp://x", "s3://team?endpoint=http://x/team", "s3://team?a;hidden",
		"s3://team?endpoint=", "s3://team?endpoint=a&endpoint=b", "s3://team?sse=yes", "s3://team?kms-key=k",
	} {
		if err := Check(text); err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: got %v, want an error without the secret", text, err)
		}
	}
}

// TestRolesOnlyForAmazon looks at the list of sources. It asks none of them.
func TestRolesOnlyForAmazon(t *testing.T) {
	for _, tt := range []struct {
		host string
		env  map[string]string
		want bool
	}{
		{"s3.amazonaws.com", nil, true},
		{"s3.amazonaws.com", map[string]string{"AWS_EC2_METADATA_DISABLED": "TRUE"}, false},
		{"s3.amazonaws.com", map[string]string{"AWS_EC2_METADATA_DISABLED": "true", "AWS_WEB_IDENTITY_TOKEN_FILE": "token"}, true},
		{"s3.amazonaws.com", map[string]string{"AWS_ACCESS_KEY_ID": "id"}, false},
		{"127.0.0.1:9000", nil, false},
	} {
		sources := credentialSources(address{host: tt.host}, func(name string) string { return tt.env[name] })
		got := slices.ContainsFunc(sources, func(p credentials.Provider) bool {
			_, isRole := p.(*credentials.IAM)
			return isRole
		})
		if got != tt.want {
			t.Errorf("%s with %v: uses a role: %v, want %v", tt.host, tt.env, got, tt.want)
		}
	}
}

func FuzzParseAddress(f *testing.F) {
	f.Add("s3://team/x?endpoint=http://127.0.0.1:9000&region=r&style=path")
	f.Fuzz(func(t *testing.T, text string) {
		if a, err := parseAddress(text, s3test.Getenv); err == nil && (a.bucket == "" || a.host == "") {
			t.Errorf("%q gives %#v", text, a)
		}
	})
}
