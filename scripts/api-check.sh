#!/usr/bin/env bash
# Usage: api-check.sh COMMIT [PACKAGE...]
# Fails if programs written for the Go API of a commit would no longer compile.
set -euo pipefail
cd "$(dirname "$0")/.."

old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
scripts/unpack-commit.sh "$1" "$old"
shift
[ $# -gt 0 ] || set -- ./api/... ./client/... ./server ./servertest

apidiff=$(go tool -modfile=tools/go.mod -n apidiff)
packages=$(go -C "$old" list "$@" | grep -v /internal/)
status=0
for package in $packages; do
  (cd "$old" && "$apidiff" -w released.api "$package")
  breaks=$("$apidiff" -incompatible "$old/released.api" "$package")
  if [ -n "$breaks" ]; then
    printf 'programs for the last release of %s would no longer compile:\n%s\n' "$package" "$breaks"
    status=1
  fi
done
exit $status
