package auth

import (
	"encoding/json"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// logCommands has the commands that a log can contain.
var logCommands = command.Table[Command]{
	{Name: "auth/create-user", Type: &CreateUser{}},
	{Name: "auth/set-password", Type: &SetPassword{}},
	{Name: "auth/revoke-tokens", Type: &RevokeTokens{}},
	{Name: "auth/delete-user", Type: &DeleteUser{}},
	{Name: "auth/add-role", Type: &AddRole{}},
	{Name: "auth/drop-role", Type: &DropRole{}},
	{Name: "auth/add-permission", Type: &AddPermission{}},
	{Name: "auth/drop-permission", Type: &DropPermission{}},
	{Name: "auth/add-access-key", Type: &AddAccessKey{}},
	{Name: "auth/drop-access-key", Type: &DropAccessKey{}},
	{Name: "auth/add-token", Type: &AddToken{}},
	{Name: "auth/drop-token", Type: &DropToken{}},
	{Name: "auth/map-certificate", Type: &MapCertificate{}},
	{Name: "auth/add-signing-key", Type: &AddSigningKey{}},
	{Name: "auth/remove-user", Type: &RemoveUser{}},
	{Name: "auth/leave-role", Type: &LeaveRole{}},
	{Name: "auth/revoke", Type: &Revoke{}},
	{Name: "auth/sync-user", Type: &SyncUser{}},
	{Name: "auth/define-role", Type: &DefineRole{}},
	{Name: "auth/extend-sessions", Type: &ExtendSessions{}},
	{Name: "auth/revoke-here", Type: &RevokeHere{}},
	{Name: "auth/drop-expired-tokens", Type: &DropExpiredTokens{}},
	{Name: "auth/add-logout", Type: &AddLogout{}},
	{Name: "auth/drop-expired-logouts", Type: &DropExpiredLogouts{}},
	{Name: "auth/keep-logouts", Type: &KeepLogouts{}},
	{Name: "auth/convert", Type: &Convert{}},
	{Name: "auth/record", Type: &Record{}},
	{Name: "auth/narrow-token", Type: &NarrowToken{}},
	{Name: "auth/grant-access", Type: &GrantAccess{}},
	{Name: "auth/add-permission" + secretSuffix, Type: &AddPermission{}},
	{Name: "auth/define-role" + secretSuffix, Type: &DefineRole{}},
	{Name: "auth/add-token" + secretSuffix, Type: &AddToken{}},
}

// CommandNames returns the names of all commands that [DecodeChange] knows.
func CommandNames() []string { return logCommands.Names() }

// Change is an entry of the durable log: a command with its time and cause.
type Change struct {
	// At is the wall clock of the member that accepted the change.
	At command.Instant `json:"at"`
	// Cause says who requested the change.
	Cause   command.Cause `json:"cause"`
	Command Command       `json:"body"`
}

// CommandPrefix begins the names of all commands.
const CommandPrefix = "auth/"

// encoded is the form of a change in the durable log.
type encoded struct {
	Name  string          `json:"op"`
	At    command.Instant `json:"at"`
	Cause command.Cause   `json:"cause"`
	Body  json.RawMessage `json:"body"`
}

// EncodeChange returns the form of a change for the durable log.
func EncodeChange(c Change) ([]byte, error) {
	name := logCommands.NameOf(c.Command)
	if name == "" {
		return nil, fmt.Errorf("encode change: %T is not a command", c.Command)
	}
	if grantsSecret(c.Command) {
		name += secretSuffix
	}
	body, err := json.Marshal(c.Command)
	if err != nil {
		return nil, fmt.Errorf("encode change %s: %w", name, err)
	}
	return json.Marshal(encoded{Name: name, At: c.At, Cause: c.Cause, Body: body})
}

// DecodeChange decodes the output of [EncodeChange].
func DecodeChange(data []byte) (Change, error) {
	var e encoded
	if err := json.Unmarshal(data, &e); err != nil {
		return Change{}, fmt.Errorf("decode change: %w", err)
	}
	command := logCommands.New(e.Name)
	if command == nil {
		return Change{}, fmt.Errorf("decode change: %.40q is unknown; it is from a newer version", e.Name)
	}
	if err := json.Unmarshal(e.Body, command); err != nil {
		return Change{}, fmt.Errorf("decode change %s: %w", e.Name, err)
	}
	return Change{At: e.At, Cause: e.Cause, Command: command}, nil
}
