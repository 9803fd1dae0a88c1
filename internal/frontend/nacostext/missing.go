package nacostext

// The explanations for calls to features of Nacos that Rollcall leaves out.
const (
	NoAIRegistry = "this server is Rollcall, which has no AI registry (MCP servers, agents, prompts and skills)"
	NoLocks      = "this server is Rollcall, which has no distributed locks"
)
