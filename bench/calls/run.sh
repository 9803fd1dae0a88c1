#!/usr/bin/env bash
# Starts one server or three members of each program, and compares their single calls with `rollcall bench`.
#
#   ./run.sh 1|3 ROLLCALL [flags of rollcall bench]
#
# RELEASE   another build of Rollcall to compare with
# RNACOS    the program of r-nacos to compare with
# LOGIN     if not empty, the servers require a login; anonymous also measures clients without one, and with a left-over password
# SCENARIO  the workloads (server.yaml or cluster.yaml beside this script); memory.yaml measures memory
# NET       the first two numbers of the addresses of the servers (127.0)
# DATA      the folder for the servers' data (/dev/shm for one server, the temporary folder for three)
# RESULTS   a file in which the JSON stays
# It needs jq, and fails if a result is outside budgets.jq.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
# shellcheck source=bench/servers.sh
source "$here/../servers.sh"

# Concurrent writes share a commit, so a disk's changing speed also changes their processor time, by more than the budgets allow.
# One server therefore keeps its data in memory. Three members need a disk, because a budget counts the bytes that they write.
case ${1:-} in
1) scenario=server.yaml cores=0 load_cores=1 data=/dev/shm ;;
3) scenario=cluster.yaml cores='' load_cores='' data=${TMPDIR:-/tmp} ;;
*)
	sed -n '2,13s/^# \?//p' "$0" >&2
	exit 2
	;;
esac
hash jq
size=$1
rollcall=${2:?name the rollcall binary}
shift 2
port=8848
login=${LOGIN:-}
work=$(mktemp -d -p "${DATA:-$data}")
results=${RESULTS:-$work/results.json}
trap 'for dir in "$work"/*/; do stop_all KILL; done; rm -r "$work"' EXIT

targets=() # flags of rollcall bench

# add_target NAME MEMBER measures calls to the member, and the processes of all members.
add_target() {
	local i options=("pid=$(<"$dir/$2.pid")")
	for i in $(members); do
		if ((i != $2)); then options+=("member-pid=$(<"$dir/$i.pid")"); fi
	done
	if [[ $login && $1 != anonymous* ]]; then options+=(user=app "password-file=$dir/password"); fi
	if ((${#targets[@]} == 0)); then
		targets=(--name "$1" --server "$net.$2:$port" "${options[@]/#/--}")
	else
		targets+=(--against "$1=$net.$2:$port$(printf ',%s' "${options[@]}")")
	fi
}

# add_registry NUMBER NAME PROGRAM starts the servers of a program, and adds them to the targets.
add_registry() {
	local name=$2 leading=1
	net=${NET:-127.0}.$1
	dir=$work/$name
	program=$3
	mkdir "$dir"
	make_secrets
	if [[ $name == r-nacos ]]; then
		start_rnacos
	else
		if [[ $name == anonymous || $name == left-over ]]; then
			auth=anonymous start_rollcall
			admin permissions add ROLE_ANONYMOUS rw 'public:*:*' >/dev/null
		else
			start_rollcall
			if [[ $login ]]; then add_user; fi
		fi
		if ((size > 1)); then leading=$(leader); fi
	fi
	if ((size == 1)); then
		add_target "$name" 1
	else
		add_target "$name follower" $((leading % size + 1))
		add_target "$name leader" "$leading"
	fi
}

add_registry 1 rollcall "$rollcall"
if [[ ${RELEASE:-} ]]; then add_registry 2 release "$RELEASE"; fi
if [[ ${RNACOS:-} ]]; then add_registry 3 r-nacos "$RNACOS"; fi
if [[ $login == anonymous ]]; then
	add_registry 4 anonymous "$rollcall"
	add_registry 5 left-over "$rollcall"
fi

${load_cores:+taskset -c "$load_cores"} "$rollcall" bench --scenario "${SCENARIO:-$here/$scenario}" --save "$results" "${targets[@]}" "$@"
echo
jq -r -f "$here/budgets.jq" "$results"
