package configs

// AIWarning is for an import with configurations for which [IsAIGroup] is true.
const AIWarning = "some configurations describe MCP servers, agents or prompts of Nacos's AI registry. " +
	"Rollcall stores them as plain configurations, and will not serve them to AI clients"

// IsAIGroup reports whether Nacos 3 keeps entries of its AI registry in a group.
func IsAIGroup(group string) bool {
	return group == "mcp-server-versions" || group == "agent-version" || group == "nacos-ai-prompt"
}
