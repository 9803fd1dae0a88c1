#!/usr/bin/env bash
# Usage: build-commit.sh COMMIT ABSOLUTE_PATH
# Builds the program of an earlier commit, with the Makefile of that commit.
set -euo pipefail
cd "$(dirname "$0")/.."

source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
scripts/unpack-commit.sh "$1" "$source"
make -C "$source" build BIN="$2"
