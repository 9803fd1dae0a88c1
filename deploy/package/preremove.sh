#!/bin/sh
# Runs before the files are removed, by dpkg with "remove" or "upgrade" and by rpm with the
# number of versions that stay. During an upgrade the server goes on running.
set -e

case "$1" in
remove | 0) ;;
*) exit 0 ;;
esac
if [ -d /run/systemd/system ]; then
	# On Debian, policy-rc.d decides whether a package may start and stop services.
	manage=$(command -v deb-systemd-invoke || echo systemctl)
	"$manage" stop rollcall.service
	systemctl disable rollcall.service
fi
