name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-26.04
    # The tests expect the brokers and the browser of Debian, and need namespaces.
    container:
      # Debian 12, because xtask/src/setup/requirements.rs names its packages, and the tests expect the versions of
      # its servers. In Debian 13, `libgpgme11` has another name, and `docker.io` lacks the command `docker`.
      image: rust:1.100-bookworm
      # An overlay cannot keep its changes on the overlay of the container.
      options: --privileged --init --volume /tmp
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - run: rustup component add clippy rustfmt
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-nextest,cargo-deny,mdbook,lychee
      # It installs RabbitMQ and SeaweedFS.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run

  # The tests with servers need Linux. These cover the journal with its syncs, and the demo runs the whole program.
  macos:
    runs-on: macos-26
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - run: cargo test --locked --lib -p bridge-core -p bridge-files -p bridge-mqtt -p bridge-queue -p bridge-retained -p bridge-runtime -p bridge-trail
      - run: cargo run --locked -- demo
