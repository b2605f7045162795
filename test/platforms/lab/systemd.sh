#!/bin/bash
# systemd in a copy of ROOT, as process 1 of isolate.sh: systemd.sh ROOT UNIT
# Prints what is written to /dev/ttyS0, as vm.sh does. Limits of memory are not enforced.
set -eu
[ $$ = 1 ]
mkdir root
mount -t tmpfs -o mode=755 none root
cp -a "$1"/. root
cd root
# The kernel's settings are read-only.
mount -t proc none proc
mount --bind -o ro proc/sys proc/sys
mount -t tmpfs none sys
mkdir -p sys/fs/cgroup old
mount -t cgroup2 none sys/fs/cgroup
mount -o remount,ro sys
mount -t tmpfs -o mode=755 none dev
for device in null zero full random urandom tty; do touch dev/$device && mount --bind /dev/$device dev/$device; done
ln -s pts/ptmx dev/ptmx
touch dev/console
mkfifo dev/ttyS0
pivot_root . old
umount -l /old
cat /dev/ttyS0 &
exec env -i container=other setpriv --bounding-set -sys_module,-sys_time,-sys_boot,-syslog,-audit_control,-audit_read,-sys_rawio \
  /lib/systemd/systemd --unit="$2"
