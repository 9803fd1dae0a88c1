package location

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/backups/location/s3test"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// fakeBucket returns a bucket whose connections all end at handler, whatever host its URL names.
func fakeBucket(t *testing.T, text string, handler http.HandlerFunc) *bucket {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	a, err := parseAddress(text, s3test.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	toLoopback := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}}
	b, err := newBucketWithTransport(a, s3test.Getenv, toLoopback)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

const fakeURL = "s3://team?region=r&endpoint=http://store.invalid"

func TestAnswersToLists(t *testing.T) {
	t.Parallel()
	refusal := func(code string) string { return "<Error><Code>" + code + "</Code><Message>refused</Message></Error>" }
	for name, tt := range map[string]struct {
		status     int
		body, want string
	}{
		"empty list":  {200, `<?xml version="1.0" encoding="UTF-8"?><ListBucketResult xmlns="x"></ListBucketResult>`, "<nil>"},
		"login page":  {200, "<!DOCTYPE html><html><body>Log in</body></html>", "other than a list"},
		"error":       {200, refusal("InternalError"), "other than a list"},
		"nothing":     {200, "", "other than a list"},
		"OSS":         {400, refusal("PublicEndpointForbidden"), "-internal.aliyuncs.com"},
		"OBS":         {403, refusal("VirtualHostDomainRequired"), "style=host"},
		"bucket host": {404, refusal("NoSuchKey"), "include the bucket name"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := fakeBucket(t, fakeURL, func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(tt.status)
				fmt.Fprint(w, tt.body)
			})
			if _, err := b.List(t.Context(), ""); !strings.Contains(fmt.Sprint(err), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

func TestServerSideEncryption(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{"": " ", "&sse=AES256": "AES256 ", "&sse=aws:kms&kms-key=alias/b": "aws:kms alias/b"} {
		for _, size := range []int{1, partSize + 1} {
			headers := make(chan string, attempts)
			b := fakeBucket(t, fakeURL+options, func(w http.ResponseWriter, r *http.Request) {
				headers <- r.Header.Get("X-Amz-Server-Side-Encryption") + " " + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
				w.WriteHeader(http.StatusForbidden)
			})
			err := b.Put(t.Context(), "file", content(make([]byte, size)))
			if got := <-headers; got != want || strings.Contains(fmt.Sprint(err), "add sse=") != (options == "") {
				t.Errorf("%q, %d bytes: sent %q and got %v; want %q, and advice to add sse only without it", options, size, got, err, want)
			}
		}
	}
}

func TestMissingPermissionForKMS(t *testing.T) {
	t.Parallel()
	message := "User: arn:aws:sts::111122223333:assumed-role/" + strings.Repeat("long-name-", 20) + " is not authorized to perform: kms:GenerateDataKey"
	for _, options := range []string{"", "&sse=aws:kms"} { // the bucket may encrypt by default
		b := fakeBucket(t, fakeURL+options, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>"+message+"</Message></Error>")
		})
		got := fmt.Sprint(b.Put(t.Context(), "file", content([]byte("a"))))
		if !strings.Contains(got, message) || !strings.Contains(got, "kms:Decrypt") || strings.Contains(got, "sse=") {
			t.Errorf("%q: got %s, want the store's message and both permissions", options, got)
		}
	}
}

func TestEmptyOptions(t *testing.T) {
	for options, isValid := range map[string]bool{
		"region=&style=": true, "region=a&region=b": true, "endpoint=a&endpoint=a": true,
		"endpoint=": false, "endpoint=a&endpoint=b": false, "sse=": false, "sse=aws:kms&kms-key=": false,
	} {
		if _, err := parseAddress("s3://team?"+options, s3test.Getenv); (err == nil) != isValid {
			t.Errorf("%s: got %v", options, err)
		}
	}
}

// TestHostsOfAmazon signs URLs, which sends no request.
func TestHostsOfAmazon(t *testing.T) {
	for _, host := range []string{"s3.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1.amazonaws.com"} {
		b := fakeBucket(t, "s3://team?region=eu-west-1&endpoint="+host, http.NotFound)
		signed, err := b.client.PresignedGetObject(t.Context(), b.bucket, "file", stallTimeout, nil)
		if err != nil || signed.Host != "team."+host {
			t.Errorf("%s: got %v, %v", host, signed, err)
		}
	}
}

func TestMissingFolders(t *testing.T) {
	share := filepath.Join(t.TempDir(), "share")
	path := filepath.Join(share, "rollcall")
	store := open(t, path)
	if _, err := store.List(t.Context(), ""); err == nil || errors.Is(err, ErrNoFolder) {
		t.Errorf("without the parent, List returned %v", err)
	}
	if err := store.Put(t.Context(), "file", content(nil)); err == nil {
		t.Error("Put has created the parent")
	}
	if err := os.Mkdir(share, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := store.List(t.Context(), ""); !errors.Is(err, ErrNoFolder) {
		t.Errorf("with an empty parent, List returned %v", err)
	}
	if !SameDisk(path, share) || SameDisk(fakeURL, share) || MountOf(path) != MountOf(share) || MountOf(path) == "" {
		t.Errorf("%s is on %q, and its parent on %q", path, MountOf(path), MountOf(share))
	}
}

func TestFullFolderIsNotTheDataDirectory(t *testing.T) {
	err := open(t, t.TempDir()).Put(t.Context(), "file", func(io.Writer) error { return datadir.Explain("write", "x", syscall.ENOSPC) })
	if !errors.Is(err, syscall.ENOSPC) || strings.Contains(err.Error(), "data directory") {
		t.Errorf("got %v", err)
	}
}

func FuzzIsList(f *testing.F) {
	f.Add([]byte("<?xml?><ListBucketResult>"))
	f.Fuzz(func(t *testing.T, start []byte) {
		if isList(start) && !strings.Contains(string(start), "List") {
			t.Errorf("%q counts as a list", start)
		}
	})
}
