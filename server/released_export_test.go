package server

import "github.com/rollcall-registry/rollcall/internal/metrics"

// Metrics returns the metrics of a running server.
func (s *Server) Metrics() *metrics.Metrics { return s.components.Load().observer.Metrics }
