#!/usr/bin/env bash
# Restarts three members under a small fleet, and starves them while the fleet returns. It fails if a list loses a
# running instance, shows one as unhealthy, or keeps a provider that has stopped.
#
#   ./storm.sh PROGRAM [flags of fleet]
#
# NET, PORT, FLEET and KEEP are passed to run.sh.
set -euo pipefail

# The return of a provider with 19 instances takes longer than this, so deadlines that count the overload remove it.
export ROLLCALL_RECOVERY_RECONNECT_TIME=10s
export FAULTS=restart-starved
export NET=${NET:-127.$((1 + RANDOM % 63)).$((RANDOM % 256))} # the fleet's addresses begin at 127.64
export PORT=${PORT:-$((12000 + RANDOM % 16000))}
exec "$(dirname "$0")/run.sh" 3 "${1:?name the binary of the server}" \
	-scale 0.01 -start 2s -one-login -phases start,fault -watch 5s -patience 3m "${@:2}"
