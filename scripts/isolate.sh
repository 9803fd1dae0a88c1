#!/bin/sh
# Usage: isolate.sh COMMAND...
# Runs a command in an empty network, where it may add addresses and further networks. No process outlives the command.
exec unshare --user --map-root-user --net --pid --fork --mount-proc --kill-child "$@"
