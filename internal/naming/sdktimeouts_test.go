package naming

import "testing"

func TestAfterTimeout(t *testing.T) {
	for agent, want := range map[string]AfterTimeout{
		"Nacos-Go-Client:v2.2.6":          NeedsNewConnection,
		"Nacos-Go-Client:v2.2.7":          RepeatsCalls,
		"Nacos-Go-Client:v2.10.0":         RepeatsCalls,
		"Nacos-Java-Client:v2.0.0-BETA":   NeedsNewConnection,
		"Nacos-Java-Client:v2.2.0.1":      RepeatsCalls,
		"Nacos-Java-Client:vnull":         MayGiveUp,
		"Nacos-Python-Client:v2.0.0":      MayGiveUp,
		"Nacos-Python-Client:v3.2.0":      RepeatsCalls,
		"Nacos-CSharp-Client:v1.3.10":     RepeatsCalls,
		"Rollcall-Go-Client:v1.0.0-devel": RepeatsCalls,
		"Other-Client:v9.0.0":             MayGiveUp,
	} {
		if got := ParseSDK(agent).AfterTimeout(); got != want {
			t.Errorf("%s: got %d, want %d", agent, got, want)
		}
	}
}
