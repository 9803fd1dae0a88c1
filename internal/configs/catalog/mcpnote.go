package catalog

import (
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// MCPNote says what a write does to an MCP server. The data IDs name neither the server nor a tool.
type MCPNote struct {
	Action MCPAction
	// Version is empty for the deletion of all versions. Tool is set only for a switch.
	Server, Version, Tool string
}

// MCPAction is the kind of an [MCPNote].
type MCPAction string

// The actions. Their values are stored.
const (
	MCPPublished   MCPAction = ""
	MCPMadeLatest  MCPAction = "new latest"
	MCPDeleted     MCPAction = "deletion of"
	MCPSwitchedOff MCPAction = "switched off"
	MCPSwitchedOn  MCPAction = "switched on"
)

// words returns the beginning of a message.
func (a MCPAction) words() string {
	if a == MCPPublished {
		return ""
	}
	return string(a) + " "
}

const (
	mcpNoteCode   = "mcp-change"
	mcpNoteServer = "the MCP server "
)

// String returns the message, such as `switched off "bye" in version 1.0 of the MCP server greeter`.
func (n MCPNote) String() string {
	text := n.Action.words()
	if n.Tool != "" {
		text += fmt.Sprintf("%.40q in ", n.Tool)
	}
	if n.Version != "" {
		text += "version " + n.Version + " of "
	}
	return text + mcpNoteServer + n.Server
}

// Note returns the message and the code of the write.
func (n MCPNote) Note() phrase.Phrase {
	values := map[string]string{"action": string(n.Action), "server": n.Server, "version": n.Version, "tool": fmt.Sprintf("%.40s", n.Tool)}
	return phrase.Phrase{Text: n.String(), Code: phrase.Encode(mcpNoteCode, values, "")}
}

// MCPNote is the inverse of [MCPNote.Note]. ok is false if v has another code.
func (v *Version) MCPNote() (n MCPNote, ok bool) {
	name, values, _ := v.MessageCode.Parts()
	if name != mcpNoteCode {
		return n, false
	}
	return MCPNote{Action: MCPAction(values["action"]), Server: values["server"], Version: values["version"], Tool: values["tool"]}, true
}
