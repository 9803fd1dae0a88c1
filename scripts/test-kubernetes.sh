#!/usr/bin/env bash
# Usage: test-kubernetes.sh RELEASED_COMMIT [STEP...]
# Runs the Helm chart on a real control plane, in about 20 minutes. See test/kubernetes/README.md.
set -euo pipefail
cd "$(dirname "$0")/.."

lab=$PWD/bin/kubernetes
rm -rf "$lab"
scripts/unpack-commit.sh "$1" "$lab/released-source"
shift
go -C "$lab/released-source" build -buildvcs=false -o ../released ./cmd/rollcall
mv "$lab/released-source/deploy/helm/rollcall" "$lab/released-chart"
rm -rf "$lab/released-source"

# The two builds of this tree differ in their version, like those of an upgrade.
version=github.com/rollcall-registry/rollcall/client/internal/version.release
go build -ldflags "-X $version=v0.0.1" -o "$lab/current" ./cmd/rollcall
go build -ldflags "-X $version=v0.0.2" -o "$lab/next" ./cmd/rollcall

exec unshare --net --pid --fork --mount-proc --kill-child python3 -B test/kubernetes/main.py "$lab" "$@"
