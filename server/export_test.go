package server

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Domains returns the table of the domains of a running server.
func (s *Server) Domains() state.Table { return s.components.Load().table }

// Routes returns the HTTP routes of a running server.
func (s *Server) Routes() []httpd.Route { return s.components.Load().http.Routes() }

// HTTP returns the HTTP server of a running server, for requests without a socket.
func (s *Server) HTTP() *httpd.Server { return s.components.Load().http }

// GRPC returns the gRPC API of a running server, for calls without a socket.
func (s *Server) GRPC() *grpcapi.API { return s.components.Load().grpc }

// NewMessage returns a message for the gRPC API to fill.
func NewMessage() *grpcconn.Message { return newMessage() }

// TakeBody returns the body of a message, and tells the gRPC API that it is written.
func TakeBody(m *grpcconn.Message) []byte { return takeBody(m) }
