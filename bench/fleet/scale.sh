#!/usr/bin/env bash
# Starts 50,000 instances on two builds in turn, asks questions about them, and compares the medians.
# It needs jq, and fails if a result is outside budgets.jq.
#
#   ./scale.sh ROLLCALL RELEASE [flags of fleet]
#
# ROUNDS  the runs of each build (3)
# NET, PORT and FLEET are passed to run.sh.
set -euo pipefail
self=$(realpath "$0")
here=$(dirname "$self")
# shellcheck source=bench/servers.sh
source "$here/../servers.sh"

# ask FIGURE ARGUMENT... prints the wait for a command. A change comes first, so that the server cannot reuse a scan.
ask() {
	local began
	admin register --persistent "change-$RANDOM" "$net.1:$port" >/dev/null
	began=$(date +%s%N)
	admin "${@:2}" >/dev/null
	echo "RESULT $1=$((($(date +%s%N) - began) / 1000000))"
	sleep 0.5
}

if [[ ${1:-} == questions ]]; then # called by the generator, with the variables of run.sh
	program=$FLEET_PROGRAM dir=$FLEET_DIR size=1 net=${NET:-127.0.0} port=${PORT:-8848}
	for n in 1 2 3; do
		ask why_ip_ms why "127.64.$n.9"
		ask dubbo_application_ms applications "core$n"
		ask applications_ms applications
		ask calls_ms calls
		ask spring_application_ms applications "web$n"
		ask clients_ms clients --limit 1000
	done
	echo "RESULT history_mib=$(du -sm "$dir/1/history" | cut -f1)"
	exit
fi

if (($# < 2)); then
	sed -n '2,8s/^# \?//p' "$self" >&2
	exit 2
fi
hash jq
declare -A programs=([rollcall]=$1 [release]=$2)
shift 2
results=$(mktemp)
trap 'rm "$results"' EXIT

for _ in $(seq "${ROUNDS:-3}"); do
	for build in rollcall release; do
		"$here/run.sh" 1 "${programs[$build]}" -scale 0.5 -start 120s -seed 81 -one-login -phases start -then "bash '$self' questions" "$@" 2>&1 |
			sed "s/^/$build /" | tee -a "$results"
	done
done
echo
jq -nRr -f "$here/budgets.jq" "$results"
