name: Advisories

# An advisory can appear without any change here, so this is no part of the gate.
on:
  schedule:
    - cron: "43 4 * * *"
  pull_request:
    paths: [Cargo.lock, deny.toml]
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  advisories:
    runs-on: ubuntu-26.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny
      - run: cargo deny --locked check advisories
