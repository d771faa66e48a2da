name: Long suite

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-26.04
    # The tests expect the brokers and the browser of Debian, and need namespaces.
    container:
      # ci.yaml says why this is Debian 12.
      image: rust:1.100-bookworm
      # An overlay cannot keep its changes on the overlay of the container.
      options: --privileged --init --volume /tmp
    timeout-minutes: 240
    env:
      CARGO_INCREMENTAL: "0"
    steps:
      # The tests of an upgrade compile the previous release.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: rustup component add clippy
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-nextest
      # It installs the newer brokers, Kubernetes and Compose.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: cargo xtask setup --system
      - run: cargo xtask long
      # Each failed run is a scenario. Correct it, or add it to the known failures.
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failed-runs
          path: |
            target/chaos
            target/simulate
