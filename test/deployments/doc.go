// Package deployments follows docs/deploy.md with real Spring Cloud and Dubbo applications under load,
// and counts failed calls. It also causes outages and reads the messages about them. The applications
// are in examples/shop. Run it with `make test-deployments`.
//
// TestProduction connects the same applications to the cluster of the guide "In production" in
// docs/cluster.md. It is part of `make check`.
//
// TestReplacement replaces the secret, the certificate and the machines of that cluster under load, as
// docs/rotate.md and docs/members.md say. Run it with `make test-replacement`.
//
// TestLaptops starts them also in a network in maintenance, where no call may reach them. Run it with `make test-laptops`.
//
// TestRollouts rolls out configurations that crash only some of them. Run it with `make test-rollouts`.
package deployments
