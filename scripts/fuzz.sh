#!/usr/bin/env bash
# Runs each fuzz target for FUZZTIME, and lists those that fail.
set -euo pipefail
cd "$(dirname "$0")/.."

failed=()
while IFS=': ' read -r file _ target; do
  package=$(dirname "$file")
  echo "== $package $target"
  # By default, Go spends up to a minute on shortening each new input, which leaves no time for other inputs.
  go -C "$package" test -run '^$' -fuzz "^$target\$" -fuzztime "${FUZZTIME:-10s}" -fuzzminimizetime 10x . </dev/null ||
    failed+=("$package:$target")
done < <(git grep --no-line-number -o '^func Fuzz[A-Za-z0-9_]*' -- '*_test.go')

if [ ${#failed[@]} -gt 0 ]; then
  echo "these fuzz targets failed:"
  printf '  %s\n' "${failed[@]}"
  exit 1
fi
