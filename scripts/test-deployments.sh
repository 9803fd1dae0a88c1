#!/usr/bin/env bash
# Usage: test-deployments.sh ABSOLUTE_PATH_OF_ROLLCALL [STEP...]
# Follows docs/deploy.md with Spring Cloud and Dubbo under load, in about 17 minutes.
set -euo pipefail
cd "$(dirname "$0")/.."

binary=$1
shift
steps=$(echo "$*" | tr ' ,' '|')

mvn --batch-mode --quiet --file examples/shop package
mkdir -p bin/deployments

# Each machine of the applications is a network namespace. No process outlives the outer namespace.
isolated='unshare --user --map-root-user --net --pid --fork --mount-proc --kill-child'
exec go test -count=1 -v -timeout 60m -exec "$isolated" ./test/deployments \
  -run "^TestDeployments\$/^(${steps:-.*})\$" -rollcall "$binary" -logs "$PWD/bin/deployments"
