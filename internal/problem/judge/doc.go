// Package judge decides which applications have a problem, and which version of a configuration may be
// the cause. It is pure: events and the time go in, and incidents come out. Package detect feeds it from
// the domains and words its results. docs/problems-reference.md has the rules for users.
//
// The judge remembers three things:
//
//   - The instances of each application, and how each one left. A departure leaves a vacancy, which a
//     new instance fills (instances.go).
//   - For each service, which clusters have an available instance, and when callers last asked for them
//     (services.go).
//   - For each recent version, what became of its listeners (listens.go).
//
// [Judge.Round] applies the four rules of rules.go to that memory. What they find becomes the one
// incident of the application (incidents.go). Versions open no incident of an application; they are
// only named as its cause (causes.go).
//
// All times are those of the cluster's clock, in milliseconds.
package judge
