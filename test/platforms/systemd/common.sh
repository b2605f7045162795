# The start of each scenario: helpers, and the settings that the manual leaves to the reader, for a single member.
set -eu
unit=${unit:-kontiki}
trap 'echo "failed: $BASH_COMMAND"' ERR
trap 'code=$?; [ $code = 0 ] || journalctl -u $unit -o cat -n 40 || true; echo "the scenario exited with $code"' EXIT

say() { echo "${SECONDS}s: $*"; }
unit_has() { [ "$(systemctl show $unit -p "${1%%=*}")" = "$1" ]; }
eventually() {
  local deadline=$((SECONDS + 300))
  until "$@"; do [ $SECONDS -lt $deadline ] || return 1; sleep 1; done
}
is_listening() { (: </dev/tcp/127.0.0.1/2379) 2>/dev/null; }
# systemctl does not wait for the member to be ready.
kontiki() { eventually is_listening && eventually command kontiki "$@" --timeout=60s; }

sed -i 's/,b=.*//; s/10\.0\.0\.1/127.0.0.2/g' /etc/kontiki/kontiki.env
openssl rand -hex 32 >secret
