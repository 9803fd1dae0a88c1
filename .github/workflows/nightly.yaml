name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  compat:
    uses: ./.github/workflows/compat.yaml

  long:
    strategy:
      fail-fast: false
      matrix:
        target:
          - api-check
          - compat-config
          - examples
          - fuzz
          - release-test
          - test-containers
          - test-deployments
          - test-faults
          - test-lost-majorities
          - test-laptops
          - test-rollouts
          - test-long
          - test-disk-faults
          - test-memory
          - test-mutants
          - test-platforms
          - test-production
          - test-replacement
          - test-slow-restart
          - test-storm
          - vuln
    uses: ./.github/workflows/target.yaml
    with:
      target: ${{ matrix.target }}
