#!/bin/sh
# Usage: isolate.sh COMMAND...
# Runs a command in an empty network, where it may add addresses and further networks. No process outlives the command.
set -- --net --pid --fork --mount-proc --kill-child "$@"
# Root needs no user namespace. In one, root would lose access to the files of the user who ran sudo.
unshare --net true 2>/dev/null || set -- --user --map-root-user "$@"
exec unshare "$@"
