package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"strings"
)

// mcpPart matches GROUP/DATAID of the configurations of an MCP server. It captures the server's ID and the version, which an index lacks.
var mcpPart = regexp.MustCompile(`^mcp-[a-z-]+/([[:xdigit:]]+(?:-[[:xdigit:]]+){4})-(?:mcp-versions|(.+)-mcp-(?:server|tools|resources))\.json$`)

// CheckPublic returns a [*RequestError] if a configuration belongs to an MCP server or version that Nacos 3.3 hides from clients, or
// if Nacos does not say. Nacos keeps that fact outside of the configurations, so a copy would be readable.
func (s *Server) CheckPublic(ctx context.Context, key Key) error {
	parts := mcpPart.FindStringSubmatch(key.Group + "/" + key.DataID)
	if parts == nil {
		return nil
	}
	if d, err := s.dialect(ctx); d != nacos3 {
		return err
	}
	// Only the index and the specification of a version have the server's name.
	id, version := parts[1], parts[2]
	named := key
	if version != "" {
		named.Group = "mcp-server"
		named.DataID = id + "-" + version + "-mcp-server.json"
	}
	r, err := s.detail(ctx, nacos3, named, named.Namespace)
	if err != nil {
		return err
	}
	var server struct {
		Name           string
		VersionDetails []struct{ Version string }
	}
	if r != nil {
		_ = json.Unmarshal([]byte(r.Content), &server) // Nacos refuses the question without a name
	}
	if len(server.VersionDetails) > 0 {
		version = cmp.Or(version, server.VersionDetails[0].Version)
	}

	var state struct{ Status, Scope string }
	err = s.get(ctx, mcpPath+"/version", values("namespaceId", key.Namespace, "mcpName", server.Name, "version", version), &state)
	switch {
	case unknownPath(err): // before 3.3, nothing is hidden
		return nil
	case Refused(err):
		return refuse("cannot tell whether the MCP server %.128s is public; use a login that may read it: %w", server.Name, err)
	case err != nil:
		return err
	case !strings.EqualFold(state.Scope, "public"):
		return refuse("the MCP server %.128s is private, and Rollcall has no private servers; to move it, make it public in Nacos", server.Name)
	case !strings.EqualFold(state.Status, "online"):
		return refuse("version %.128s of the MCP server %.128s has the status %.32s, and Rollcall has only online versions", version, server.Name, state.Status)
	}
	return nil
}
