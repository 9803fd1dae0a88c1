package backup

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

// checkOutput refuses to replace a file that nothing could bring back. It writes a note if the name of the
// file suggests that another command was meant. written is the kind of file that the command writes.
func checkOutput(notes io.Writer, file string, written argcheck.FileKind) error {
	if file == stdio {
		return nil
	}
	existing := argcheck.KindOf(file)
	switch {
	case existing == argcheck.KeyFile:
		return program.Usagef("refusing to overwrite %q, which contains a private key; choose another file", file)
	case existing == argcheck.BackupFile && written != argcheck.BackupFile:
		return program.Usagef("refusing to overwrite the backup %q with an export, which cannot be restored; choose another file, or run `rollcall backup`", file)
	case existing == argcheck.OtherFile && isForConfigs(file):
		return program.Usagef("refusing to overwrite %q, which looks like a ZIP file or dump; choose another file, or run `rollcall config export FILE.zip`", file)
	}
	if advice := otherCommand(file); advice != "" {
		fmt.Fprintf(notes, "note: %s\n", advice)
	}
	return nil
}

// otherCommand names the command that a user may have meant with the name of a file, or returns "".
func otherCommand(file string) string {
	isFile := file + " is treated as a file name; "
	switch file {
	case "list", "ls", "show", "status", "verify", "check":
		return isFile + "`rollcall backups` lists and checks the scheduled backups"
	case "restore", "load", "import":
		return isFile + "`rollcall restore FILE` restores a backup"
	case "config", "configs":
		return isFile + "`rollcall config export DIR` exports the configurations"
	case "help", "add", "create", "now", "run", "save", "all", "delete", "remove":
		return isFile + "this command has no subcommands"
	}
	if isForConfigs(file) {
		return "this command does not write ZIP or SQL files; to export configurations, run `rollcall config export FILE.zip`"
	}
	return ""
}

// checkInput names the right command for a ZIP file or dump that is given to restore.
func checkInput(file string) error {
	if isForConfigs(file) && argcheck.KindOf(file) == argcheck.OtherFile {
		return program.Usagef("restore: %q is not a backup; to import the file, run `%s`", file, program.CommandLine("config import", nil, file))
	}
	return nil
}

// isForConfigs reports whether a file is named like those of `rollcall config import`.
func isForConfigs(file string) bool {
	ending := filepath.Ext(strings.TrimSuffix(strings.ToLower(file), ".gz"))
	return ending == ".zip" || ending == ".sql"
}
