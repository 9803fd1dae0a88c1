package modern

import "strconv"

// State is what consoles and tools ask about a server.
type State struct {
	Version string // the release of Nacos that the API answers as
	Members Members
	Auth    bool
	// Console says whether that release serves its console on the port of the API.
	Console bool
}

// Mode returns "standalone" or "cluster".
func (s State) Mode() string {
	if len(s.Members.Members()) > 1 {
		return "cluster"
	}
	return "standalone"
}

// AppendOpen appends the state as a JSON object without its closing brace. The function mode null
// means that the server offers all functions. The values about configurations are the defaults of
// Nacos, because consoles always read them.
func (s State) AppendOpen(b []byte) []byte {
	b = append(b, `{"function_mode":null`...)
	for _, field := range []struct{ name, value string }{
		{"version", s.Version},
		{"startup_mode", s.Mode()},
		{"server_port", strconv.Itoa(s.Members.Self().Port)},
		{"auth_enabled", strconv.FormatBool(s.Auth)},
		{"auth_system_type", "nacos"},
		{"auth_admin_request", "false"},
		{"login_page_enabled", strconv.FormatBool(s.Auth)},
		{"console_ui_enabled", strconv.FormatBool(s.Console)},
		{"config_retention_days", "30"},
		{"datasource_platform", ""},
		{"plugin_datasource_log_enabled", "false"},
		{"isManageCapacity", "true"},
		{"isCapacityLimitCheck", "false"},
		{"isHealthCheck", "true"},
		{"maxHealthCheckFailCount", "12"},
		{"maxContent", "10485760"},
		{"defaultMaxSize", "102400"},
		{"defaultMaxAggrSize", "1024"},
		{"defaultMaxAggrCount", "10000"},
		{"defaultGroupQuota", "200"},
		{"defaultClusterQuota", "100000"},
		{"notifyConnectTimeout", "100"},
		{"notifySocketTimeout", "200"},
	} {
		b = AppendText(b, field.name, field.value)
	}
	return b
}
