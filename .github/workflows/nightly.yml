name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  proof:
    uses: ./.github/workflows/proof.yml
    with:
      night: true

  seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        plan: [all, production]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Each run has a million seeds of its own. A failure prints the command that replays it.
      - run: |
          first=$((GITHUB_RUN_NUMBER * 1000000))
          npm run sim -- --plan "$PLAN" --seeds "$first-$((first + 999999))" --hours 2 --workers "$(nproc)"
        env:
          PLAN: ${{ matrix.plan }}
