#!/bin/sh
# Runs a command in a read-only root that has only ROOT's files, a volume, /proc and /dev/null. Call it in new namespaces:
#   enter.sh ROOT VOLUME NAME=VALUE... COMMAND...
set -eu
root=$1 volume=$2
shift 2
mount --bind "$root" "$root"
mount -o remount,bind,ro "$root"
mount --bind "$volume" "$root/data"
mount -t proc proc "$root/proc"
mount --bind /dev/null "$root/dev/null"
# The variables are not for this machine's programs, so the static program `with` sets them within the root.
exec env -i "$(command -v unshare)" --root="$root" /with "$@"
