package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidwall/gjson"

	"github.com/rollcall-registry/rollcall/internal/bench/process"
)

const password = "the-password-of-all"

// errMissing is the error of a command, a flag or a route that the program does not have.
var errMissing = errors.New("not in this program")

// A server is a running program, on which steps run one at a time.
type server struct {
	program, dir, address string

	cmd    *exec.Cmd
	ended  chan struct{}
	routes routes
	token  string
	values map[string]string // for placeholders
	empty  *server           // the target of imports, whose CPU time counts too; may be nil
	idle   float64           // the share of a core that it needs without calls
	closes []func()          // end the fleet
}

// freeAddress returns an address whose port is free, as is that of gRPC. Both are below the ports of outgoing connections,
// which could otherwise take them during a restart.
func freeAddress() (string, error) {
	isFree := func(port int) bool {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		return err == nil && l.Close() == nil
	}
	for port := 26100; port < 27100; port++ {
		if isFree(port) && isFree(port+1000) {
			return fmt.Sprint("127.0.0.1:", port), nil
		}
	}
	return "", errors.New("no port from 26100 to 27099 is free")
}

// open starts the server for the first time, and logs in.
func (s *server) open(ctx context.Context) (err error) {
	s.address, err = freeAddress()
	if err != nil {
		return err
	}
	s.values = map[string]string{"{server}": s.address, "{dir}": s.dir, "{password}": password}
	for name, content := range map[string]string{
		"password": password,
		"editor":   "#!/bin/sh\necho 'edited: true' >\"$1\"\n",
		"template": `{{range instances "app001-s0"}}{{.Address}} {{end}}`,
		"gateway":  `{{range services "app001-*"}}{{range instances .}}{{.Address}} {{end}}{{end}}`,
	} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o700); err != nil {
			return err
		}
	}
	if err := errors.Join(os.Mkdir(filepath.Join(s.dir, "backups"), 0o700), s.start(ctx), s.login(ctx, "nacos")); err != nil {
		return err
	}
	description, err := s.call(ctx, "GET openapi.json", "")
	s.routes = routesOf(string(description))
	return err
}

// start returns when the server is ready.
func (s *server) start(ctx context.Context) error {
	var log bytes.Buffer
	cmd := s.command(ctx, "serve", "--listen", s.address, "--data-dir", "data", "--auth", "anonymous", "--admin-password-file", "password",
		"--configs-history-size", "1GiB", "--backup-to", filepath.Join(s.dir, "backups"), "--backup-interval", "24h", "--log-level", "error")
	cmd.Env = []string{}
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	s.cmd, s.ended = cmd, ended
	go func() {
		_ = cmd.Wait() // the log says more
		close(ended)
	}()
	for began := time.Now(); ; {
		_, err := s.request(ctx, http.MethodGet, "/readyz", "")
		if err == nil || time.Since(began) > 2*time.Minute {
			return err
		}
		select {
		case <-ended:
			return fmt.Errorf("the server has ended: %s", &log)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (s *server) stop(signal os.Signal) {
	if s.cmd != nil {
		_ = s.cmd.Process.Signal(signal) // it may have ended
		<-s.ended
	}
}

// cpu returns the CPU time since the start.
func (s *server) cpu() (time.Duration, error) {
	pids := []int{s.cmd.Process.Pid}
	if s.empty != nil {
		pids = append(pids, s.empty.cmd.Process.Pid)
	}
	usage, err := process.ReadAll(pids)
	return usage.CPU, err
}

// share returns the share of a core that the server needs during the next period.
func (s *server) share(ctx context.Context, period time.Duration) (float64, error) {
	before, err1 := s.cpu()
	began := time.Now()
	err2 := pause(ctx, period)
	after, err3 := s.cpu()
	return float64(after-before) / float64(time.Since(began)), errors.Join(err1, err2, err3)
}

// run runs a step. Its answer is added to answers, the latest first, from which it also takes placeholders.
func (s *server) run(ctx context.Context, st step, answers *[][]byte) (c cost, err error) {
	line, input := s.expand(st.line, *answers), s.expand(st.input, *answers)
	if user, ok := strings.CutPrefix(line, "as "); ok {
		return c, s.login(ctx, user)
	}
	if line == "serve" {
		s.stop(syscall.SIGTERM)
		if err := s.start(ctx); err != nil {
			return c, err
		}
		usage, err := process.Read(s.cmd.Process.Pid)
		return cost{server: usage.CPU}, err
	}
	if file, ok := strings.CutPrefix(input, "@"); ok {
		content, err := os.ReadFile(file)
		if err != nil {
			return c, err
		}
		input = string(content)
	}

	before, err := s.cpu()
	if err != nil {
		return c, err
	}
	began := time.Now()
	var answer []byte
	if _, _, ok := route(line); !ok {
		answer, c.command, err = s.execute(ctx, line, input)
	} else if s.routes.find(line) == "" {
		err = errMissing
	} else {
		answer, err = s.call(ctx, line, input)
	}
	purges := st.reason == "erases"
	if err == nil && purges {
		err = s.awaitPurge(ctx, began)
	}
	if err != nil {
		return c, err
	}
	time.Sleep(time.Millisecond) // The kernel adds the time of a thread when that sleeps.
	after, err := s.cpu()
	c.server = after - before
	if c.command > 0 || purges { // The server waits during most of these, but not during another route.
		c.server = max(0, c.server-time.Duration(s.idle*float64(time.Since(began))))
	}
	c.answer = len(answer)
	*answers = slices.Insert(*answers, 0, answer)
	return c, err
}

// awaitPurge waits until the server has finished a rewrite of its files after a time. An erasure that closely follows another
// returns before that, so later rows would be charged for it.
func (s *server) awaitPurge(ctx context.Context, after time.Time) error {
	path := filepath.Join(s.dir, "data", "raft", "purge")
	for time.Since(after) < 2*time.Minute {
		if info, err := os.Stat(path); err == nil && info.ModTime().After(after) {
			if state, _ := os.ReadFile(path); string(state) == "done\n" {
				return nil
			}
		}
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s reports no finished purge after two minutes", path)
}

func (s *server) expand(text string, answers [][]byte) string {
	return placeholder.ReplaceAllStringFunc(text, func(name string) string {
		if field, ok := strings.CutPrefix(strings.Trim(name, "{}"), "."); ok {
			for _, answer := range answers {
				value := gjson.GetBytes(answer, field)
				if value.Exists() {
					return value.String()
				}
			}
		}
		if value, ok := s.values[name]; ok {
			return value
		}
		return name
	})
}

// command returns the program with an environment of its own, so that it reaches no server of the user.
func (s *server) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.program, args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"HOME=" + s.dir, "PATH=" + os.Getenv("PATH"), "EDITOR=" + filepath.Join(s.dir, "editor"), "ROLLCALL_SERVER=" + s.address}
	return cmd
}

// execute returns the output and the CPU time of a command.
func (s *server) execute(ctx context.Context, line, input string) ([]byte, time.Duration, error) {
	args, err := arguments(line)
	if err != nil {
		return nil, 0, err
	}
	cmd := s.command(ctx, args...)
	if args[0] != "login" && args[0] != "logout" && !slices.Contains(args, "--user") {
		cmd.Env = append(cmd.Env, "ROLLCALL_TOKEN="+s.token)
	}
	var notes bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &notes
	output, err := cmd.Output()
	const usageError, differs = 2, 3
	switch code := cmd.ProcessState.ExitCode(); {
	case code == usageError && (strings.Contains(notes.String(), "unknown command") || strings.Contains(notes.String(), "unknown flag")):
		return nil, 0, errMissing
	case err != nil && code != differs && line != "doctor": // which fails for its findings
		return nil, 0, fmt.Errorf("%w: %.300s %.300s", err, bytes.TrimSpace(notes.Bytes()), output)
	}
	return output, cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}

func (s *server) login(ctx context.Context, user string) error {
	s.token = ""
	answer, err := s.call(ctx, "POST login?username="+user+"&password="+password, "")
	s.token = gjson.GetBytes(answer, "token").String()
	return err
}

// call calls a route of the operator API.
func (s *server) call(ctx context.Context, line, body string) ([]byte, error) {
	method, target, _ := route(line)
	return s.request(ctx, method, "/rollcall/v1/"+target, body)
}

func (s *server) request(ctx context.Context, method, target, body string) ([]byte, error) {
	kind := "application/octet-stream"
	path, query, _ := strings.Cut(target, "?")
	if strings.Contains(query, "password=") {
		target, body, kind = path, query, "application/x-www-form-urlencoded"
	} else if strings.HasPrefix(body, "{") {
		kind = "application/json"
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://"+s.address+target, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != "" {
		r.Header.Set("Content-Type", kind)
	}
	if s.token != "" {
		r.Header.Set("Authorization", "Bearer "+s.token)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		return bufio.NewReader(response.Body).ReadBytes('\n') // the stream has no end
	}
	answer, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %.80s: %s: %.300s", method, target, response.Status, bytes.TrimSpace(answer))
	}
	return answer, err
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
