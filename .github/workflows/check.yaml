name: Check

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      target:
        description: A target of the Makefile to run instead of the checks of a change
        type: string

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.target && 300 || 90 }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests of upgrades build the last release
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          check-latest: true
          cache-dependency-path: |
            **/go.sum
            scripts/install-tools.sh
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/rollcall-compat
            ~/.m2/repository
          key: clients-${{ inputs.target }}-${{ hashFiles('test/compat/**', 'examples/**/pom.xml') }}
      # On this runner, only root may mount small disks and create network namespaces.
      - run: sudo --preserve-env env PATH="$PATH" HOME="$HOME" MAVEN_OPTS="-Duser.home=$HOME" .ci/run "$TARGET"
        env:
          TARGET: ${{ inputs.target }}
          CHROMIUM: /usr/bin/google-chrome # the runner's chromium is a snapshot without an AppArmor profile
      - name: Let the runner save its caches
        run: sudo find ~/.cache ~/go -user root -exec chown --no-dereference "$USER" {} +
