#!/bin/bash
# podman with Docker's API on ./podman.sock, as process 1 of isolate.sh: podman.sh IMAGES
# The file ./ready appears when containers can start.
set -eu
ip link set lo up
mount -t tmpfs none /run
mount -t tmpfs none /dev/shm
mount -t sysfs none /sys
mount -t cgroup2 none /sys/fs/cgroup
# podman replaces a loopback name server by public ones, so this is another address of the lab's own namespace.
ip addr add 10.77.0.1/32 dev lo
echo 'nameserver 10.77.0.1' >/run/resolv.conf && mount --bind /run/resolv.conf /etc/resolv.conf
cat >containers.conf <<END
[containers]
cgroups = "disabled"
log_driver = "k8s-file"
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
runtime = "crun"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
END
printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "/run/layers"\n' "$PWD/podman" >storage.conf
export CONTAINERS_CONF=$PWD/containers.conf CONTAINERS_STORAGE_CONF=$PWD/storage.conf
for image in "$1"/*.tar; do podman load -q -i "$image" >/dev/null; done
podman system service --time=0 "unix://$PWD/podman.sock" 2>podman.log &
until [ -S podman.sock ]; do kill -0 $!; sleep 0.2; done
touch ready
# podman leaves the timing of health checks to systemd, which does not run here.
while sleep 3; do
  for container in $(podman ps -q --filter health=starting --filter health=unhealthy); do
    podman healthcheck run "$container" >/dev/null 2>&1 || true
  done
done
