name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # .ci/run installs Debian's packages as root. The init process reaps the processes that tests kill.
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
        with:
          # The compatibility tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: test-times
          path: .cache/test-times
          include-hidden-files: true

  # Users' audits do not see the packages that are bundled into dist/.
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm run audit

  # The jobs below have not run yet, so a release skips them. Remove each `if` once its job has passed.
  macos:
    if: github.ref_type != 'tag'
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm test

  # Windows supports neither the build scripts nor the server, so it tests the library from a tarball.
  tarball:
    if: github.ref_type != 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: |
          npm pack
          cp .github/library-smoke.mjs .
      - uses: actions/upload-artifact@v7
        with:
          name: tarball
          path: |
            kontiki-*.tgz
            library-smoke.mjs
          retention-days: 1

  windows:
    needs: tarball
    runs-on: windows-latest
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: tarball
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - shell: bash
        run: |
          echo '{}' >package.json
          npm install ./kontiki-*.tgz
          node library-smoke.mjs
