#!/usr/bin/env bash
# Usage: test-deployments.sh ABSOLUTE_PATH_OF_ROLLCALL [STEP...]
# Follows docs/deploy.md with Spring Cloud and Dubbo under load, in about 27 minutes. TEST names another test of test/deployments.
set -euo pipefail
cd "$(dirname "$0")/.."

binary=$1
shift
steps=$(echo "$*" | tr ' ,' '|')

mvn --batch-mode --quiet --file examples/shop package
mkdir -p bin/deployments

exec go test -count=1 -v -timeout 60m -exec "'$PWD/scripts/isolate.sh'" ./test/deployments \
  -run "^${TEST:-TestDeployments}\$/^(${steps:-.*})\$" -rollcall "$binary" -logs "$PWD/bin/deployments"
