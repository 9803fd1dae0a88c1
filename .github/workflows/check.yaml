# Runs `make test` and the stages of `make check` as separate jobs. test/README.md says what each proves.
name: Check

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  short:
    uses: ./.github/workflows/target.yaml
    with:
      target: test

  stage:
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, race, full, integration, storm, clients]
    uses: ./.github/workflows/target.yaml
    with:
      target: check
      part: ${{ matrix.stage }}
      variables: STAGES=${{ matrix.stage }}

  smoke:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-2025, macos-15]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          check-latest: true
      - run: go build -tags grpcnotrace -o bin/ ./cmd/rollcall
      - run: scripts/smoke.sh "$PWD/bin/rollcall$(go env GOEXE)"
