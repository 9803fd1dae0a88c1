# Runs one target of the Makefile for another workflow, and keeps its logs if it fails.
name: Target

on:
  workflow_call:
    inputs:
      target:
        description: A target of the Makefile
        type: string
        required: true
      variables:
        description: Variables for make, as NAME=VALUE and separated by spaces
        type: string
      part:
        description: The name of the job's cache and logs, if several jobs run the target
        type: string

permissions:
  contents: read

jobs:
  make:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (inputs.target == 'check' || inputs.target == 'test') && 60 || 300 }}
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
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cache/rollcall-compat
            ~/.m2/repository
          key: clients-${{ inputs.part || inputs.target }}-${{ hashFiles('test/compat/**', 'examples/**/pom.xml') }}
      # On this runner, only root may mount small disks and create network namespaces.
      - name: make ${{ inputs.target }} ${{ inputs.variables }}
        shell: bash # sets pipefail
        run: |
          mkdir -p bin
          read -ra variables <<<"$VARIABLES"
          sudo --preserve-env env PATH="$PATH" HOME="$HOME" MAVEN_OPTS="-Duser.home=$HOME" .ci/run "$TARGET" "${variables[@]}" 2>&1 | tee bin/run.log
        env:
          TARGET: ${{ inputs.target }}
          VARIABLES: ${{ inputs.variables }}
          CHROMIUM: /usr/bin/google-chrome # the runner's chromium is a snapshot without an AppArmor profile
      - name: Let the runner read its caches and the logs
        if: always()
        run: sudo find ~/.cache ~/go bin -user root -exec chown --no-dereference "$USER" {} +
      - name: Keep the logs
        if: failure() || cancelled()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ inputs.part || inputs.target }}-${{ github.run_attempt }}
          path: |
            bin/results
            bin/**/*.log
            !bin/_tools
          retention-days: 14
