#!/usr/bin/env bash
# Usage: [SDK=go-v1,java-1.4] [RUN=TESTS] [SKIP=TESTS] compat.sh COMMAND...
# Runs test/compat with a command such as `go test -v`, for `make compat`. After a failure, it prints the commands
# that repeat only the failed parts. It repeats nothing itself, because a rare failure may be a real fault.
set -euo pipefail
cd "$(dirname "$0")/.."

log=$(mktemp)
trap 'rm -f "$log"' EXIT
if "$@" -run "${RUN:-}" -skip "${SKIP:-}" ./test/compat -sdk "${SDK:-all}" | tee "$log"; then
  # A mistyped RUN must not look like a success.
  grep -qE '^--- (PASS|SKIP)' "$log" && exit
  echo "no test matches RUN='${RUN:-}' and SKIP='${SKIP:-}'" >&2
  exit 1
fi

# The test program prints this line at its regular end, and not after a timeout, a panic or a failed build.
if ! awk '/^FAIL\t/ {exit} $0 == "FAIL" {ended = 1} END {exit !ended}' "$log"; then
  echo "The run has ended early, so some tests have no result. Repeat all of it." >&2
  exit 1
fi

sdks=$(sed -n 's|^ *--- FAIL: TestSDKs/each/\([^/ ]*\) .*|\1|p' "$log" | sort -u | paste -sd, -)
tests=$(sed -n 's/^--- FAIL: \([^ ]*\) .*/\1/p' "$log" | grep -vx "${sdks:+TestSDKs}" | paste -sd'|' - || true)
{
  echo "Find the cause of each failure above. Then repeat only the failed parts:"
  [ -z "$sdks" ] || echo "  make compat SDK=$sdks RUN=TestSDKs"
  [ -z "$tests" ] || echo "  make compat SDK=${SDK:-all} RUN='$tests'"
} >&2
exit 1
