// Package s3test runs a real S3 server for tests: `rclone serve s3` on a loopback address. Tests are
// skipped if rclone is not installed.
package s3test

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// The credentials that the server accepts, and its bucket.
const (
	AccessKey = "test-access-key"
	SecretKey = "test-secret-key-never-logged"
	Bucket    = "backups"
)

// Server is a running S3 server.
type Server struct {
	// Endpoint is its URL. Dir has the objects of the bucket; the server caches it after the first request.
	Endpoint, Dir string
}

var listening = regexp.MustCompile(`http://127\.0\.0\.1:\d+`)

// Start starts a server that ends with the test.
func Start(t testing.TB) *Server {
	t.Helper()
	if testing.Short() {
		t.Skip("make check runs it: it needs rclone")
	}
	program := tooltest.Path(t, "rclone")
	root := t.TempDir()
	s := &Server{Dir: filepath.Join(root, Bucket)}
	if err := os.Mkdir(s.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, "serve", "s3", root, "--addr", "127.0.0.1:0", "--auth-key", AccessKey+","+SecretKey)
	cmd.Env = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
	output, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	timeout := time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() })
	defer timeout.Stop()
	var log string
	for lines := bufio.NewScanner(output); s.Endpoint == "" && lines.Scan(); {
		log += lines.Text() + "\n"
		s.Endpoint = listening.FindString(lines.Text())
	}
	if s.Endpoint == "" {
		t.Fatalf("rclone did not start:\n%s", log)
	}
	go io.Copy(io.Discard, output) //nolint:errcheck // ends with the process
	return s
}

// URL returns the location of a prefix in the bucket.
func (s *Server) URL(prefix string) string {
	return "s3://" + Bucket + "/" + prefix + "?endpoint=" + s.Endpoint + "&region=us-east-1"
}

func variables() map[string]string {
	return map[string]string{"AWS_ACCESS_KEY_ID": AccessKey, "AWS_SECRET_ACCESS_KEY": SecretKey, "AWS_EC2_METADATA_DISABLED": "true"}
}

// Getenv returns the environment variables of a client. They switch the look-up of roles off.
func Getenv(name string) string { return variables()[name] }

// Environ returns the variables of [Getenv] in the form NAME=VALUE.
func Environ() (list []string) {
	for name, value := range variables() {
		list = append(list, name+"="+value)
	}
	return list
}
