// Package deploy has the files that put Rollcall into production: what packages install, a Helm
// chart with plain manifests for Kubernetes, and alerts, a dashboard and a scrape configuration for Prometheus and Grafana.
// There is no code in it but tests of these files.
//
// # Service meshes and Argo CD
//
// Istio and Linkerd balance gRPC by request, which breaks every Nacos SDK. The chart always has the
// declarations against that, because users would find an option only after an outage. The members' port
// bypasses sidecars: a proxy accepts connections for a stopped member, and may end before a member has handed
// over.
//
// Argo CD runs upgrade hooks before every sync, including the first. So the check before an upgrade is
// rendered only if lookup finds the StatefulSet. Without the check, a wrong setting still stops the rollout
// at the first pod.
package deploy
