// Package released checks that nothing was removed since the last release on which programs and
// scripts of users may depend: the exported Go API of the SDK and the server, the commands with
// their flags, and the settings with their names.
//
// testdata/released.txt has a line for each of them as of the last release. The test fails if a
// line is missing today; new names are allowed. docs/upgrade.md says how to deprecate something.
// To remove something after its deprecation, or something that never worked, delete its line and
// give the reason in the commit.
//
//	go test -tags integration ./test/released -update
//
// updates the file. This is a step of each release.
//
// testdata/routes.txt has the HTTP routes; a test of package server compares them, since only the
// server knows its routes. Another test there compares testdata/format.txt, which has the data format
// with its log commands and snapshot sections.
//
// The file commit names the last release. make api-check and the tests of upgrades build it.
package released
