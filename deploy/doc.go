// Package deploy has the files that put Rollcall into production: what packages install, a Helm
// chart with plain manifests for Kubernetes, and alerts, a dashboard and a scrape configuration for Prometheus and Grafana.
// There is no code in it but tests of these files.
package deploy
