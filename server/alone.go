package server

import (
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// WithNacosClusterVariables names the environment variables that would make Nacos run a cluster. If there are any, the server
// reports a problem while it runs alone.
func WithNacosClusterVariables(names []string) Option {
	return func(s *Server) { s.nacosCluster = names }
}

// aloneProblems returns the problem of a server that has replaced a member of a Nacos cluster, but has no other members.
func (s *Server) aloneProblems(c *workers) []problem.Problem {
	if len(s.nacosCluster) == 0 || c.node != nil && len(c.node.Known().Members) > 1 {
		return nil
	}
	return []problem.Problem{{
		Kind: opsv1.KindSettingsIgnored, Subject: "nacos-cluster", Severity: problem.Warning,
		Summary: problem.Textf("This server runs alone, although it has Nacos's variables for a cluster: %s.",
			"此服务端正在单独运行，但设置了 Nacos 的集群变量：%s。", strings.Join(s.nacosCluster, ", ")),
		Cause: problem.Textf("Rollcall ignores these variables, so each server has its own services and configurations.", "Rollcall 会忽略这些变量，因此各服务端的服务和配置互不相通。"),
		Advice: problem.Textf("Set cluster-listen, cluster-secret-file, join and bootstrap-expect. Only one server can keep its data: "+
			"export the data of the others, and give them empty data directories. If you want one server, remove the variables.",
			"请设置 cluster-listen、cluster-secret-file、join 和 bootstrap-expect。只有一个服务端能保留数据：请导出其余服务端的数据，并让它们使用空的数据目录。"+
				"如果只需要一个服务端，请删除这些变量。"),
	}}
}
