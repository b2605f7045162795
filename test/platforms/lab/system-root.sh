#!/bin/bash
# Makes the directory ROOT a small system with systemd, Node and npm: system-root.sh ROOT NODE
# It copies installed Debian packages, which is much quicker than debootstrap, and then runs ROOT/opt/manual/install.
set -eu
node=$2
cd "$1"
mkdir -p usr/{bin,sbin,lib,lib64,local/{bin,lib}} etc/systemd/system proc sys dev run tmp var/{tmp,lib,log} mnt root
for name in bin sbin lib lib64; do ln -s usr/$name $name; done
dpkg -L libc6 bash dash coreutils grep sed tar gzip util-linux mount passwd openssl systemd libsystemd-shared |
  grep '^/' | grep -vE '^/usr/share|^/etc/|gconv|^/(\.|s?bin|lib|lib64)$' >tmp/files
ldd $(grep bin/ tmp/files) /lib/systemd/systemd "$node" 2>/dev/null | grep -o '=> /[^ ]*' | cut -c4- | sort -u >tmp/libraries
tar -c --no-recursion -T tmp/files 2>/dev/null | tar -x --keep-directory-symlink
tar -ch --hard-dereference -T tmp/libraries 2>/dev/null | tar -x --keep-directory-symlink
touch etc/{machine-id,login.defs}
# The cache finds the libraries that are outside the usual folders.
cp /etc/{os-release,ld.so.cache} etc
echo root:x:0:0::/root:/bin/sh >etc/passwd
echo root:x:0: >etc/group

# No unit of an ordinary boot runs, so none changes or reads the state of a shared kernel.
rm -r usr/lib/systemd/system/*.wants usr/lib/systemd/system-generators
ln -s /dev/null etc/systemd/system/systemd-journald-audit.socket
printf '[Journal]\nReadKMsg=no\n' >etc/systemd/journald.conf
cat >etc/systemd/system/scenario@.service <<END
[Unit]
Wants=systemd-journald.service
After=systemd-journald.service
[Service]
WorkingDirectory=/opt
ExecStart=/bin/bash -c 'bash %i.sh 2>&1 | cat >/dev/ttyS0'
END

install "$node" usr/local/bin/node
cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." usr/local/lib/npm
ln -s ../lib/npm/bin/npm-cli.js usr/local/bin/npm
# The system has no network, so its npm works from a cache that this install fills.
npm install --global --prefix "$PWD/tmp/fill" --cache "$PWD/root/.npm" --no-audit --no-fund ./opt/*.tgz
printf 'offline=true\nregistry=%s\n' "$(npm config get registry)" >root/.npmrc
unshare --net --pid --fork --mount-proc --root=. --wd=/opt \
  env -i HOME=/root PATH=/usr/local/bin:/usr/bin:/usr/sbin bash -e manual/install
rm -r tmp/* root/.npm root/.npmrc
