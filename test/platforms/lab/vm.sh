#!/bin/bash
# systemd in a copy of ROOT, on an emulated machine without a network: vm.sh ROOT UNIT
# Prints what is written to /dev/ttyS0. Debian's cloud kernel has NVMe and ext4 built in, so it needs no initrd.
set -eu
apt-get download -qq "$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends/ { print $2; exit }')"
dpkg-deb --fsys-tarfile linux-image-*.deb | tar -xO --wildcards './boot/vmlinuz-*' >vmlinuz
mkfs.ext4 -q -d "$1" disk 8G
kernel='root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet no_timer_check nosoftlockup panic=-1 mitigations=off'
exec qemu-system-x86_64 -accel tcg -m 3G -nic none -display none -serial stdio -no-reboot -kernel vmlinuz \
  -drive file=disk,if=none,id=disk,format=raw,cache=unsafe -device nvme,drive=disk,serial=disk \
  -append "$kernel init=/lib/systemd/systemd systemd.default_timeout_start_sec=600 systemd.unit=$2"
