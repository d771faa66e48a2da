# Compatible updates come in one pull request for each ecosystem. A breaking update gets its own.
version: 2
updates:
  - package-ecosystem: cargo
    # `fuzz` has a lock file of its own, with the same crates.
    directories: [/, /fuzz]
    schedule:
      interval: weekly
    ignore:
      # The limits of an expression depend on how jaq works, so a person reads each new version first.
      - dependency-name: jaq-*
    groups:
      # These crates use each other's types, so they can only change together.
      kubernetes:
        patterns: [kube, kube-*, k8s-openapi]
      opentelemetry:
        patterns: [opentelemetry*]
      protobuf:
        patterns: [prost, prost-*, protox]
      compatible:
        update-types: [minor, patch]

  # The tools that check the operator's page.
  - package-ecosystem: npm
    directory: /crates/dlq-admin
    schedule:
      interval: monthly
    groups:
      compatible:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: docker
    directory: /
    schedule:
      interval: monthly
    ignore:
      # The image is built with the oldest Rust that Cargo.toml allows. Only its patches are wanted.
      - dependency-name: rust
        update-types: [version-update:semver-major, version-update:semver-minor]

  - package-ecosystem: docker-compose
    directory: /
    schedule:
      interval: monthly
    ignore:
      # It is built from this repository.
      - dependency-name: mqtt-bridge
      # docker-compose.yml says why its major version stays.
      - dependency-name: postgres
        update-types: [version-update:semver-major]
    groups:
      images:
        patterns: ["*"]
