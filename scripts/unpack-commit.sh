#!/usr/bin/env bash
# Usage: unpack-commit.sh COMMIT FOLDER
# Writes the files of a commit into a folder.
set -euo pipefail

if ! git cat-file -e "$1"; then
  echo "the clone lacks the commit $1; run: git fetch --unshallow" >&2
  exit 1
fi
mkdir -p "$2"
git archive "$1" | tar -x -C "$2"
