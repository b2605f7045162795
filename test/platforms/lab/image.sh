#!/bin/bash
# Builds an image without pulling any: image.sh CACHE NODE CONTEXT DOCKERFILE TAG ARCHIVES
# A minimal Debian with the program NODE and this machine's npm stands in for node:26-slim, so a Dockerfile stays as users
# have it. With a compiler, it stands in for node:26.
# A RUN step has no network, so npm works offline there, from a cache with the packages of CONTEXT's lock file.
# The image and the kubelet's pause image are written to the directory ARCHIVES.
set -eu
node=$2 context=$3 dockerfile=$4 tag=$5 archives=$6
cd "$1"
b() { unshare --net --mount buildah --root "$PWD/layers" --runroot "$PWD/run" --storage-driver overlay "$@"; }
archive() { rm -f "$archives/$1.tar"; b push -q --disable-compression "$2" "docker-archive:$archives/$1.tar:$2"; }

# stand_in TAG FOLDER PACKAGES
stand_in() {
  if [ -f "$2/usr/local/LICENSE" ] && b inspect --type image "$1" >/dev/null 2>&1; then return; fi
  if [ ! -d "$2" ]; then
    release=$(. /etc/os-release && echo "$VERSION_CODENAME")
    mirror=$(apt-get indextargets --format '$(REPO_URI)' "Release: $release" | head -1)
    rm -rf "$2.part"
    debootstrap --variant=minbase --include="$3" "$release" "$2.part" "$mirror" >debootstrap.log
    mv "$2.part" "$2"
  fi
  rm -rf "$2"/{var/cache/apt,var/lib/apt/lists,usr/share/{locale,man},usr/local/lib/npm}
  install "$node" "$2/usr/local/bin/node"
  cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." "$2/usr/local/lib/npm"
  ln -sf ../lib/npm/bin/npm-cli.js "$2/usr/local/bin/npm"
  cp "$(ls "$(dirname "$node")/../LICENSE" /usr/share/doc/nodejs/{LICENSE,copyright} 2>/dev/null | head -1)" "$2/usr/local/LICENSE"
  printf 'FROM scratch\nCOPY . /\nENV PATH=/usr/local/bin:/usr/bin:/bin\n' >base.file
  b build -q --pull-never -f base.file -t "$1" "$2"
}
if grep -q '^FROM .*node:26-slim' "$dockerfile"; then stand_in node:26-slim debian libatomic1; fi
if grep -q '^FROM node:26 ' "$dockerfile"; then stand_in node:26 compilers libatomic1,gcc,libc6-dev; fi
if ! b inspect --type image pause:1 >/dev/null 2>&1; then
  mkdir -p pause
  cp "$(command -v catatonit)" pause
  printf 'FROM scratch\nCOPY catatonit /\nUSER 65535\nENTRYPOINT ["/catatonit", "-P"]\n' >pause.file
  b build -q --pull-never -f pause.file -t pause:1 pause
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
