// Package arch contains only tests. They check which packages may import each other, that
// packages have no init functions and no mutable global variables, and that files, functions,
// settings and metrics named in the documentation exist. They also check that the version is that of a release
// only while the product equals that release.
//
// A failure includes the reason of the rule. If a rule makes code worse, change the rule and its
// reason here.
//
// Packages are grouped by layer. One tree for each domain would have import cycles, because a gRPC
// connection, a login and the operator API each serve several domains. A feature that spans domains belongs
// to a front-end or to a task such as sites.
package arch
