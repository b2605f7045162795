#!/bin/bash
# Builds an image without pulling any: image.sh CACHE NODE CONTEXT TAG ARCHIVES
# A minimal Debian with the program NODE stands in for node:24-slim, so a Dockerfile stays as users have it. A RUN step
# has no network. The image and the kubelet's pause image are written to the directory ARCHIVES.
set -eu
node=$2 context=$3 tag=$4 archives=$5
cd "$1"
b() { unshare --net --mount buildah --root "$PWD/layers" --runroot "$PWD/run" --storage-driver overlay "$@"; }
archive() { rm -f "$archives/$1.tar"; b push -q --disable-compression "$2" "docker-archive:$archives/$1.tar:$2"; }

if ! b inspect --type image node:24-slim >/dev/null 2>&1; then
  if [ ! -d debian ]; then
    release=$(. /etc/os-release && echo "$VERSION_CODENAME")
    mirror=$(apt-get indextargets --format '$(REPO_URI)' "Release: $release" | head -1)
    rm -rf debian.part
    debootstrap --variant=minbase "$release" debian.part "$mirror" >debootstrap.log
    mv debian.part debian
  fi
  rm -rf debian/var/cache/apt debian/var/lib/apt/lists debian/usr/share/{doc,locale,man}
  install "$node" debian/usr/local/bin/node
  mkdir -p pause
  cp "$(command -v catatonit)" pause
  printf 'FROM scratch\nCOPY catatonit /\nUSER 65535\nENTRYPOINT ["/catatonit", "-P"]\n' >pause.file
  b build -q --pull-never -f pause.file -t pause:1 pause
  printf 'FROM scratch\nCOPY . /\nENV PATH=/usr/local/bin:/usr/bin:/bin\n' >base.file
  b build -q --pull-never -f base.file -t node:24-slim debian
fi
b build -q --pull-never --isolation chroot -t "$tag" "$context"
archive pause localhost/pause:1
archive "${tag/:/-}" "$tag"
b rmi "$tag"
