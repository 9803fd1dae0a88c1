package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/rollcall-registry/rollcall/internal/cli/settings"
)

// Settings of the commands for running servers are looked up in this order: flag,
// environment variable, settings file. These are the names of the flags, which are also the
// keys in the file.
const (
	flagServer    = "server"
	flagNamespace = "namespace"
	flagVia       = "via"
	flagUser      = "user"
	flagPassword  = "password-file"
	flagToken     = "token-file"
	flagCA        = "ca-file"
	flagCert      = "cert-file"
	flagKey       = "key-file"
	flagName      = "server-name"

	// flagFile is the path of the settings file. It has no key in the file.
	flagFile = "client-config"
)

// settingVariables maps settings to their environment variables.
var settingVariables = map[string]string{
	flagServer:    "ROLLCALL_SERVER",
	flagNamespace: "ROLLCALL_NAMESPACE",
	flagVia:       "ROLLCALL_VIA",
	flagUser:      "ROLLCALL_USER",
	flagPassword:  "ROLLCALL_PASSWORD_FILE",
	flagToken:     "ROLLCALL_TOKEN_FILE",
	flagCA:        "ROLLCALL_CA_FILE",
	flagCert:      "ROLLCALL_CERT_FILE",
	flagKey:       "ROLLCALL_KEY_FILE",
	flagName:      "ROLLCALL_SERVER_NAME",
	flagFile:      "ROLLCALL_CLIENT_CONFIG",
}

// tokenVariable can have the token of [flagToken] itself, as CI systems pass secrets.
const tokenVariable = "ROLLCALL_TOKEN"

// clientVariables returns the environment variables of the client commands.
func clientVariables() []string {
	names := []string{tokenVariable}
	for _, name := range settingVariables {
		names = append(names, name)
	}
	return names
}

// addSettingFlags adds the flags of the settings.
func addSettingFlags(flags *pflag.FlagSet) {
	flags.StringSliceP(flagServer, "s", nil, describeSetting(flagServer, "The server, as `host:port` or URL. Of several servers, separated by commas\nor given by repeated flags, the first one that answers is used.")+", default "+defaultServer)
	flags.String(flagNamespace, "", describeSetting(flagNamespace, "The namespace.")+", default public")
	addAccessFlags(flags)
	flags.String(flagFile, "", describeSetting(flagFile, "YAML `file` with these settings.")+", default rollcall/client.yaml in the user's configuration folder")
}

// describeSetting returns the help text of a flag that has an environment variable.
func describeSetting(flag, usage string) string { return usage + "\nenv " + settingVariables[flag] }

// addAccessFlags adds the flags for login and TLS.
func addAccessFlags(flags *pflag.FlagSet) {
	flags.String(flagUser, "", describeSetting(flagUser, "The `name` to log in with."))
	flags.String(flagPassword, "", describeSetting(flagPassword, "The `file` with the password."))
	flags.String(flagToken, "", describeSetting(flagToken, "The `file` with a token of `rollcall tokens add`, instead of a name and password. "+tokenVariable+" can have the token itself."))
	flags.String(flagCA, "", describeSetting(flagCA, "PEM `file` with the certificate authorities to trust, instead of those of the system."))
	flags.String(flagCert, "", describeSetting(flagCert, "PEM `file` with a client certificate, for servers that require one."))
	flags.String(flagKey, "", describeSetting(flagKey, "PEM `file` with the private key of the client certificate."))
	flags.String(flagName, "", describeSetting(flagName, "The `name` in the server's certificate, if it differs from the host name."))
}

// clientSettings are the settings of one command.
type clientSettings struct {
	flags *pflag.FlagSet
	env   func(name string) string
	file  map[string]string // list items are separated by commas
}

// clientSettingsOf returns the settings of a command. It reads the settings file if there
// is one.
func (a *app) clientSettingsOf(flags *pflag.FlagSet) (*clientSettings, error) {
	s := &clientSettings{flags: flags, env: a.lookupEnv}
	path := s.get(flagFile)
	if path == "" {
		if path = a.settingsFile(); path == "" {
			return s, nil
		}
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return s, nil
		}
	}
	entries, err := settings.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flagFile, err)
	}
	s.file = make(map[string]string)
	for _, e := range entries {
		switch {
		case settingVariables[e.Key] == "" || e.Key == flagFile:
			return nil, fmt.Errorf("%s: %s:%d: there is no setting %s", flagFile, path, e.Line, e.Key)
		case e.Problem != "":
			return nil, fmt.Errorf("%s: %s:%d: %s %s", flagFile, path, e.Line, e.Key, e.Problem)
		}
		s.file[e.Key] = strings.TrimSpace(strings.Join(e.Texts, ","))
	}
	return s, nil
}

// settingsFile returns the default path of the settings file.
func (a *app) settingsFile() string {
	if dir := a.lookupEnv("XDG_CONFIG_HOME"); dir != "" {
		return filepath.Join(dir, "rollcall", "client.yaml")
	}
	if home := a.lookupEnv("HOME"); home != "" {
		return filepath.Join(home, ".config", "rollcall", "client.yaml")
	}
	return ""
}

// get returns a setting, or the default of its flag, which may be empty.
func (s *clientSettings) get(name string) string {
	var given, unset string
	if f := s.flags.Lookup(name); f != nil {
		if unset = f.DefValue; unset == "[]" {
			unset = "" // of a list
		}
		if f.Changed {
			given = f.Value.String()
			if list, ok := f.Value.(pflag.SliceValue); ok {
				given = strings.Join(list.GetSlice(), ",")
			}
		}
	}
	return cmp.Or(given, s.env(settingVariables[name]), s.file[name], unset)
}
