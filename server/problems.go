package server

import (
	"io"
	"os"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/monitoring"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
	"github.com/rollcall-registry/rollcall/internal/problem/review"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// problemsFile is the file of the data directory that keeps the memory of applications over a restart.
const problemsFile = "problems"

// problemSources returns the components that report problems.
func (s *Server) problemSources(c *components) []problem.Source {
	ofRestore := s.cfg.restoreProblems()
	late := &monitoring.LatePushes{
		Delay: func() time.Duration { return c.clock.Delay() + c.pusher.Delay() + c.conns.PushDelay() },
		Log:   s.logger.With("component", "push"),
	}
	sources := []problem.Source{
		c.keeper.Problems, c.backups.Problems, func() []problem.Problem { return slices.Clone(ofRestore) },
		func() []problem.Problem { return s.aloneProblems(c.workers) },
		c.memberWarner.Problems, c.notifier.Problems, c.site.Problems, c.capacity().Problems, late.Problems,
		monitoring.AuditProblems(c.trail), s.containerProblems(c), c.rollouts.Problems,
		c.renders.Without(c.configs.RejectionProblems), c.renders.Without(c.grpc.RefusalProblems),
	}
	if c.copier != nil {
		sources = append(sources, c.copier.Problems)
	}
	return sources
}

// askProblemSources returns the problems of all sources.
func (c *alerting) askProblemSources() (list []problem.Problem) {
	for _, source := range c.problemSources {
		list = append(list, source()...)
	}
	return list
}

func (c *workers) warner() monitoring.Warner {
	return monitoring.Warner{Dir: c.dir, Log: c.log, Configs: c.configs, Node: c.node, Restarts: &monitoring.Restarts{}, Certs: c.certs, Authorizer: c.users.required}
}

func (s *Server) newProblemMonitor(c *alerting, ofMembers, all problem.Source) *detect.Monitor {
	ownView := func() []problem.Problem { return slices.Concat(ofMembers(), c.renders.Problems()) }
	cfg := detect.Config{
		Registry: c.core, Configs: c.configs, OwnView: ownView, OwnEnds: c.renders.Ends, Source: all,
		Silence: c.silenceOf, Resolutions: c.triageState.Resolutions, MustRun: c.mustRun.Since,
		Members: c.others(), HasLeader: c.log.HasLeader, PrimaryOf: c.siteState.PrimaryOf, IsSuperseded: c.mcp.IsSuperseded,
		Storage: savedProblems(c.dir.Path(problemsFile)), ReconnectTime: s.cfg.Recovery.ReconnectTime,
		Now: func() int64 { return c.clock.Now().Wall }, Logger: s.logger,
	}
	return detect.New(cfg)
}

func (s *Server) newProblemRecorder(c *workers, monitor *detect.Monitor) *review.Recorder {
	return review.New(review.Config{
		Store: c.problemHistory, Find: c.configs.Peek, Now: func() int64 { return c.clock.Now().Wall }, Logger: s.logger.With("component", "problems"),
		View: func() review.View {
			list := monitor.Latest()
			return review.View{
				Open: list.Problems, Ends: list.Ends, Resolutions: c.triageState.Resolutions(), Settled: list.Settled,
				IsCutOff: c.node != nil && !c.log.HasLeader(), IsMember: c.isMember,
			}
		},
	})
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
