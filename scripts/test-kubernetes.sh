#!/usr/bin/env bash
# Usage: test-kubernetes.sh RELEASED_COMMIT [STEP...]
# Runs the Helm chart on three real nodes, in about an hour. See test/kubernetes/README.md.
set -euo pipefail
cd "$(dirname "$0")/.."

python3 -B test/kubernetes/machine.py || {
  [ $? = 77 ] && [ "${CI:-}" != true ] || exit 1
  echo "SKIP: the test of Kubernetes did not run"
  exit 0
}

work=$PWD/bin/kubernetes
rm -rf "$work"
scripts/unpack-commit.sh "$1" "$work/released-source"
shift
export CGO_ENABLED=0 # the images have no C library
go -C "$work/released-source" build -buildvcs=false -o ../released ./cmd/rollcall
mv "$work/released-source/deploy/helm/rollcall" "$work/released-chart"
rm -rf "$work/released-source"

# The two builds of this tree differ in their version, like those of an upgrade.
version=github.com/rollcall-registry/rollcall/client/internal/version.release
go build -ldflags "-X $version=v0.0.1" -o "$work/current" ./cmd/rollcall
go build -ldflags "-X $version=v0.0.2" -o "$work/next" ./cmd/rollcall

# The last step of `make release` packs each program into an image.
go -C release build -o "$work/extras" .
programs=$work/dist/linux-$(go env GOARCH)_
mkdir -p "$programs" "$work/archive"
for tag in released current next; do
  ln -f "$work/$tag" "$programs/rollcall"
  "$work/extras" -version $tag -time "$(date -u +%FT%TZ)" -work "$work" image
  rm -r "$work/image"
done

go build -o "$work/pause" test/kubernetes/pause.go
mvn --batch-mode --quiet --file examples/spring-cloud package

exec python3 -B test/kubernetes/main.py "$work" "$@"
