#!/usr/bin/env bash
# Runs ESLint and the type check of TypeScript on the JavaScript of the console and the manual, except the files in
# unchecked.txt: libraries, and modules without JSDoc types. `make console-check` runs it.
# With the argument "install", it only installs the tools.
set -euo pipefail
cd "$(dirname "$0")/.."
if ! cmp -s _tools/package-lock.json _tools/node_modules/installed.json; then
  (cd _tools && npm ci --ignore-scripts --loglevel error --no-audit --no-fund && cp package-lock.json node_modules/installed.json)
fi
[ "${1:-}" != install ] || exit 0
_tools/node_modules/.bin/eslint --config _tools/eslint.config.js --max-warnings 0 web _tools
(cd ../manual && ../console/_tools/node_modules/.bin/eslint --config ../console/_tools/eslint.config.js --max-warnings 0 --ignore-pattern web/prism/ web)

# tsc also reports on the unchecked files, because the others import them. It exits with 2 if it
# has found errors.
{ _tools/node_modules/.bin/tsc --project _tools --checkJs --pretty false || [ $? = 2 ]; } | awk '
  NR == FNR { unchecked[$0]; next }
  /^[^ ]/ { skip = 0; for (path in unchecked) if (index($0, path) == 1) skip = 1 }
  !skip { print; failed = 1 }
  END { exit failed }' _tools/unchecked.txt -
