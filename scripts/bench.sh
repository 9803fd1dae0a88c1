#!/usr/bin/env bash
# Runs the benchmarks that match BENCH, and compares them with BASELINE. With UPDATE=1, it then replaces the baseline.
set -euo pipefail
cd "$(dirname "$0")/.."

baseline=${BASELINE:-test/bench/baseline.txt}
mkdir -p bin
go test -tags integration -run '^$' -bench "${BENCH:-.}" -benchmem -benchtime "${BENCHTIME:-1s}" -count "${COUNT:-6}" -timeout 60m ./... |
  tee bin/bench.txt
if [ -f "$baseline" ]; then
  go tool -modfile=tools/go.mod benchstat "$baseline" bin/bench.txt
fi

# Times depend on the machine, so the baseline keeps only allocations and bytes.
if [ "${UPDATE:-}" = 1 ]; then
  sed -E 's/[ \t]+[0-9.e+-]+ (ns\/op|cpu-ms\/op|MB\/s)//g' bin/bench.txt |
    grep -E '^(goos|goarch|pkg|Benchmark.* (B|allocs)/)' >"$baseline"
fi
