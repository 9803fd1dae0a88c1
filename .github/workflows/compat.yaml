# Runs the parts of `make compat` as separate jobs, so that "Re-run failed jobs" repeats only the SDKs that have failed.
name: Compat

on:
  workflow_call:

permissions:
  contents: read

jobs:
  sdk:
    strategy:
      fail-fast: false
      matrix:
        sdk: # a test compares them with test/compat/driver_test.go
          - go-1.0.9
          - go-v1
          - node-1.1
          - node-2.6
          - python-0.1
          - python-1.0
          - java-0.9
          - java-1.1
          - java-1.2.0
          - java-1.3
          - java-1.4
          - go-2.2.5
          - go-2.2.7
          - go-v2
          - python-2.0.9
          - python-2.0
          - python-3.2
          - java-2.0.2
          - java-2.1
          - java-2.5
          - java-3.0
          - java-3.1
          - java-3.2
          - rust-0.8
          - rust-rnacos-0.3
    uses: ./.github/workflows/target.yaml
    with:
      target: compat
      part: compat-${{ matrix.sdk }}
      variables: SDK=${{ matrix.sdk }} RUN=TestSDKs

  # The other tests need several SDKs at once.
  together:
    uses: ./.github/workflows/target.yaml
    with:
      target: compat
      variables: SKIP=TestSDKs
