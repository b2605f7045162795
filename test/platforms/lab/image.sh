#!/bin/bash
# Builds an image without pulling any: image.sh CACHE NODE CONTEXT DOCKERFILE TAG ARCHIVES
# A minimal Debian with the program NODE and this machine's npm stands in for node:26-slim, so a Dockerfile stays as users
# have it. A RUN step has no network, so npm works offline there, from a cache with the packages of CONTEXT's lock file.
# The image and the kubelet's pause image are written to the directory ARCHIVES.
set -eu
node=$2 context=$3 dockerfile=$4 tag=$5 archives=$6
cd "$1"
b() { unshare --net --mount buildah --root "$PWD/layers" --runroot "$PWD/run" --storage-driver overlay "$@"; }
archive() { rm -f "$archives/$1.tar"; b push -q --disable-compression "$2" "docker-archive:$archives/$1.tar:$2"; }

if [ ! -d debian/usr/local/lib/npm ] || ! b inspect --type image node:26-slim >/dev/null 2>&1; then
  if [ ! -d debian ]; then
    release=$(. /etc/os-release && echo "$VERSION_CODENAME")
    mirror=$(apt-get indextargets --format '$(REPO_URI)' "Release: $release" | head -1)
    rm -rf debian.part
    debootstrap --variant=minbase --include=libatomic1 "$release" debian.part "$mirror" >debootstrap.log
    mv debian.part debian
  fi
  rm -rf debian/var/cache/apt debian/var/lib/apt/lists debian/usr/share/{doc,locale,man} debian/usr/local/lib/npm
  install "$node" debian/usr/local/bin/node
  cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." debian/usr/local/lib/npm
  ln -sf ../lib/npm/bin/npm-cli.js debian/usr/local/bin/npm
  mkdir -p pause
  cp "$(command -v catatonit)" pause
  printf 'FROM scratch\nCOPY catatonit /\nUSER 65535\nENTRYPOINT ["/catatonit", "-P"]\n' >pause.file
  b build -q --pull-never -f pause.file -t pause:1 pause
  printf 'FROM scratch\nCOPY . /\nENV PATH=/usr/local/bin:/usr/bin:/bin\n' >base.file
  b build -q --pull-never -f base.file -t node:26-slim debian
fi

mkdir -p npm
printf 'offline=true\nignore-scripts=true\nregistry=%s\n' "$(npm config get registry)" >npmrc
if grep -q '^RUN npm \(install\|ci\)' "$dockerfile" && ! cmp -s "$context/package-lock.json" npm/filled-from.json; then
  rm -rf fill && mkdir fill
  cp "$context/package.json" "$context/package-lock.json" fill
  find "$context" -maxdepth 1 -name '*.tgz' -exec cp {} fill \;
  npm install --prefix fill --cache "$PWD/npm" --prefer-offline --ignore-scripts --no-save --no-audit --no-fund
  mv fill/package-lock.json npm/filled-from.json
  rm -r fill
fi
b build --pull-never --isolation chroot -v "$PWD/npm:/root/.npm" -v "$PWD/npmrc:/root/.npmrc:ro" \
  -f "$dockerfile" -t "$tag" "$context"
archive pause localhost/pause:1
archive "${tag/:/-}" "$tag"
b rmi "$tag"
