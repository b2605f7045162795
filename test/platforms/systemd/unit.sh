# One member under the unit, from its first start to a wrong setting.
. ./common.sh
has_greeting() { [ "$(kontiki get greeting --value-only)" = hello ]; }

say start
. manual/start
kontiki put greeting hello
. manual/record

say backups, to a directory that root has owned
mkdir /mnt/backups
. manual/backups
eventually compgen -G '/mnt/backups/kontiki-*.db'

say a crash
systemctl kill --signal=KILL kontiki
eventually unit_has NRestarts=1
has_greeting

say a restart of journald, and a stop
systemctl restart systemd-journald
has_greeting
unit_has NRestarts=1
systemctl stop kontiki
unit_has Result=success
unit_has ExecMainStatus=0

say the loss of the data directory
rm -r /var/lib/kontiki
systemctl start kontiki
has_greeting

say a wrong setting
echo KONTIKI_ELECTION_TIMEOUT=soon >>/etc/kontiki/kontiki.env
systemctl restart kontiki
eventually unit_has ActiveState=failed
unit_has ExecMainStatus=64
unit_has NRestarts=0
