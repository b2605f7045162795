# One member under the manual's memory limit, which takes more data than fits in it.
. ./common.sh

say the kernel enforces a limit
systemd-run --unit=greedy -p MemoryMax=16M dd if=/dev/zero of=/dev/null bs=64M count=1
eventually systemctl --quiet is-failed greedy

say start
# The emulator is too slow for the default timeouts.
printf 'KONTIKI_ELECTION_TIMEOUT=50000\nKONTIKI_HEARTBEAT_INTERVAL=5000\n' >>/etc/kontiki/kontiki.env
echo KONTIKI_UI=true >>/etc/kontiki/kontiki.env
. manual/start
. manual/limit
kontiki status --url http://127.0.0.1:2379/ui -o json | grep -oE '"memoryLimitBytes": ?536870912'

say large writes
(cd /usr/local/lib/node_modules/kontiki && node --input-type=module </opt/bursts.mjs)
grep -x 'oom_kill 0' /sys/fs/cgroup/system.slice/kontiki.service/memory.events
unit_has NRestarts=0
unit_has ActiveState=active
