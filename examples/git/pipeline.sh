#!/bin/sh
# The two steps of a pipeline for the folder configs. The variables ROLLCALL_SERVER,
# ROLLCALL_NAMESPACE and ROLLCALL_TOKEN say where it goes.
set -eu
cd "$(dirname "$0")"

# Names the folder in every checkout, so that --prune recognizes what it owns.
source=greeter-configs

case "${1-}" in
review)
	# Exit code 3 means that there are differences. Content that does not parse fails the step.
	rollcall config diff --source "$source" --adopt configs || [ $? = 3 ]
	;;
apply)
	message=$(git log -1 --format='%h %s' 2>/dev/null) || message='applied outside a git repository'
	rollcall config apply --source "$source" --adopt --prune --wait --message "$message" configs
	;;
*)
	echo "usage: $0 review|apply" >&2
	exit 2
	;;
esac
