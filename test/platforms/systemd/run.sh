# One node of `kontiki run` under its unit, from the archive, on a machine without Node.
unit=kontiki-run
. ./common.sh
# request METHOD PATH TEXT succeeds if the answer has that text.
request() (
  exec 2>/dev/null 3<>/dev/tcp/127.0.0.1/3000 || exit
  printf '%s %s HTTP/1.0\r\n\r\n' "$1" "$2" >&3
  grep -q "$3" <&3
)

say install
rm -r /usr/local/bin/{node,npm,kontiki} /etc/kontiki
userdel kontiki
. manual/install-run
install seats /usr/local/bin/server
sed -i 's/,10\.0\.0\.2.*//; s/10\.0\.0\.1/127.0.0.2/; s/^DATA_DIR/SHOP_DATA/; s/ -- / --port-variable SHOP_PORT -- /' /etc/kontiki/run.env

say start
. manual/start-run
eventually request PUT /seats/a1 '200 OK'
eventually bash manual/status-run
request PUT /file/var/lib/elsewhere '500 Failed'

say a crash
systemctl kill --signal=KILL --kill-whom=main kontiki-run
eventually unit_has NRestarts=1
eventually request GET /seats a1

say a stop
systemctl stop kontiki-run
unit_has Result=success
unit_has ExecMainStatus=0

say a wrong setting
echo KONTIKI_ELECTION_TIMEOUT=soon >>/etc/kontiki/run.env
systemctl start kontiki-run
eventually unit_has ActiveState=failed
unit_has ExecMainStatus=64
