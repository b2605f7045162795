#!/bin/bash
# Three machines on one switch, as process 1 of isolate.sh: machines.sh SCRIPT HOSTS
# Machine N has the address 10.0.0.N on eth0, and runs `SCRIPT N` in the folder ./N. Its cable is the link cableN.
# The switch has the address 10.0.0.254. The text HOSTS becomes /etc/hosts. The file ./ready appears when all is connected.
set -eu
mount -t tmpfs none /run
printf %s "$2" >hosts
mount --bind hosts /etc/hosts
ip link set lo up
ip link add switch up type bridge
ip address add 10.0.0.254/24 dev switch
for n in 1 2 3; do
  ip netns add machine$n
  ip link add cable$n up master switch type veth peer name eth0 netns machine$n
  ip -n machine$n address add 10.0.0.$n/24 dev eth0
  for link in lo eth0; do ip -n machine$n link set $link up; done
  mkdir $n
  ip netns exec machine$n env -C $n HOME="$PWD/$n" bash "$1" $n >$n/log 2>&1 &
done
touch ready
wait
