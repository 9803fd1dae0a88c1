#!/usr/bin/env bash
# Usage: VERSION=v1.2.3 [PLATFORMS=linux/amd64,...] [IMAGE_REPOSITORY=HOST/NAME] release.sh FOLDER
# Replaces a folder with all files of a release. IMAGE_REPOSITORY becomes the default of the Helm chart.
#
# The same commit gives the same bytes, because all files get the time of the commit and fixed modes.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

out=${1:?name the folder for the files}
work=bin/_release

export VERSION=${VERSION:?name the version, such as VERSION=v1.2.3}
export PLATFORMS=${PLATFORMS:-darwin/amd64,darwin/arm64,linux/amd64,linux/arm64,windows/amd64,windows/arm64}
export TZ=UTC COMMIT COMMIT_TIME SOURCE_DATE_EPOCH
COMMIT=$(git log -1 --abbrev=12 --format=%h)
COMMIT_TIME=$(git log -1 --date=format-local:%Y-%m-%dT%H:%M:%SZ --format=%cd)
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
[ -z "$(git status --porcelain)" ] || COMMIT+=" with changes"

rm -rf $work
go -C release build -o ../$work/extras .
$work/extras -version "$VERSION" -time "$COMMIT_TIME" -platforms "$PLATFORMS" -image-repository "${IMAGE_REPOSITORY:-}" -work $work prepare

options=(--snapshot --timeout 2h --parallelism 2)
[[ $PLATFORMS == *linux/* ]] || options+=(--skip 'nfpm,sbom') # no packages and no image
bin/_tools/bin/goreleaser release "${options[@]}"

# GoReleaser's folder also has its intermediate files.
while read -r _ name; do
  [ -e "$work/out/$name" ] || mv "$work/dist/$name" $work/out/
done <$work/dist/SHA256SUMS
mv $work/dist/SHA256SUMS $work/out/
rm -rf "$out"
mv $work/out "$out"
rm -rf $work
