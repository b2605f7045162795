# Stops the processes of a testbed and removes its directory ($1) when the input ends, which also happens if the
# benchmark is killed. Each line of the input lists the processes that are running.

pids=
while read -r line; do pids=$line; done

# After SIGKILL, PostgreSQL would leave its shared memory behind.
for pid in $pids; do kill -INT "$pid"; done
for _ in $(seq 100); do
  pids=$(for pid in $pids; do kill -0 "$pid" && echo "$pid"; done)
  [ -z "$pids" ] && break
  sleep 0.05
done
for pid in $pids; do kill -KILL "$pid"; done
rm -rf -- "$1"
