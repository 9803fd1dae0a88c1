package server

import (
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// reportProblems adds a source of problems. Call it while the server is assembled.
func (c *components) reportProblems(source problem.Source) {
	c.problemSources = append(c.problemSources, source)
}
