#!/bin/bash
# Runs a script as process 1 of new namespaces, without a route out: isolate.sh DIR SCRIPT [ARGUMENT...]
# SIGTERM ends everything in them. DIR/pid names a process in the network namespace, for nsenter. Needs root.
set -eu
dir=$1
shift
# The kubelet and podman create cgroups, so they see only this group. It has no controllers, and the caller's limits still apply.
group=$(findmnt -nt cgroup2 -o TARGET | head -1)$(sed -n 's/^0:://p' /proc/self/cgroup)/lab-$$
mkdir "$group"
( echo $BASHPID >"$group/cgroup.procs"
  cd "$dir"
  # The environment is empty, so that no proxy setting gets in.
  exec env -i PATH="$PATH" HOME="$dir" \
    unshare --net --mount --uts --ipc --cgroup --pid --fork --mount-proc --kill-child bash "$@" ) &
outer=$!
echo $outer >"$dir/pid"
trap 'kill -9 $outer 2>/dev/null || true' INT TERM HUP
# A signal interrupts the first wait.
wait $outer 2>/dev/null || wait $outer 2>/dev/null || true
for _ in $(seq 600); do grep -q 'populated 0' "$group/cgroup.events" && break; sleep 0.2; done
find "$group" -depth -type d -delete
