package server

import (
	"io"
	"os"

	"github.com/rollcall-registry/rollcall/internal/monitoring"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// problemsFile is the file of the data directory that keeps the memory of applications over a restart.
const problemsFile = "problems"

// reportProblems adds a source of problems. Call it while the server is assembled.
func (c *base) reportProblems(source problem.Source) {
	c.problemSources = append(c.problemSources, source)
}

func (c *workers) warner() monitoring.Warner {
	return monitoring.Warner{Dir: c.dir, Log: c.log, Configs: c.configs, Node: c.node, Restarts: &monitoring.Restarts{}, Certs: c.certs, Authorizer: c.users.required}
}

// newProblemMonitor returns the monitor of problems. It also asks the sources that are added later.
func (s *Server) newProblemMonitor(c *workers) *detect.Monitor {
	warner := c.warner()
	c.reportProblems(warner.Problems)
	cfg := detect.Config{
		Registry: c.core, Configs: c.configs, OwnView: warner.MemberProblems,
		Source: func() (list []problem.Problem) {
			for _, source := range c.problemSources {
				list = append(list, source()...)
			}
			return list
		},
		Silence: c.silenceOf, Resolutions: c.triageState.Resolutions,
		Members: c.others(), HasLeader: c.log.HasLeader, PrimaryOf: c.siteState.PrimaryOf,
		Storage: savedProblems(c.dir.Path(problemsFile)), ReconnectTime: s.cfg.Recovery.ReconnectTime,
		Now: func() int64 { return c.clock.Now().Wall }, Logger: s.log,
	}
	return detect.New(cfg)
}

// savedProblems is the path of a file. It implements [detect.Storage].
type savedProblems string

func (path savedProblems) Load() ([]byte, error) { return os.ReadFile(string(path)) }

func (path savedProblems) Save(data []byte) error {
	return datadir.WriteFile(string(path), func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}
