# The proof and the platforms, with one job for each part. A release calls it, and the nightly workflow with more parts.
name: Proof

on:
  workflow_call:
    inputs:
      night:
        type: boolean
        default: false
  workflow_dispatch:

permissions:
  contents: read

env:
  NIGHT: ${{ inputs.night && '--night' || '' }}

jobs:
  names:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.names.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - id: names
        run: |
          node --input-type=module >>"$GITHUB_OUTPUT" <<'END'
          import { NIGHTLY_PARTS, proofParts } from './scripts/proof/parts.mjs';
          const parts = { ...proofParts(false), ...(process.env.NIGHT && NIGHTLY_PARTS) };
          console.log('parts=' + JSON.stringify(Object.keys(parts)));
          END

  part:
    needs: names
    runs-on: ubuntu-latest
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.names.outputs.parts) }}
    # Some parts mount file systems, or run containers in namespaces of their own.
    container:
      image: node:26-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      # The packages that test/platforms/lab/lab.ts and the scenarios name, and those of the clients in Python.
      - run: |
          .ci/install
          apt-get update -qq
          DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
            buildah debootstrap catatonit iproute2 nftables openssl containerd runc containernetworking-plugins \
            podman netavark aardvark-dns crun qemu-system-x86 e2fsprogs python3-venv strace \
            musl-tools busybox-static caddy keepalived
      - run: npm run proof -- "$PART" ${NIGHT:+"$NIGHT"}
        env:
          PART: ${{ matrix.part }}
