name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  advisories:
    uses: ./.github/workflows/advisories.yaml

  build:
    runs-on: ubuntu-26.04
    # Debian has the cross compilers, and trying the package needs namespaces.
    container:
      # ci.yaml says why this is Debian 12.
      image: rust:1.100-bookworm
      # An overlay cannot keep its changes on the overlay of the container.
      options: --privileged --init --volume /tmp
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v7
      - name: The tag names the version
        run: grep --line-regexp "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - uses: taiki-e/install-action@v2
        with:
          tool: mdbook
      # It installs the brokers for the training of the program.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Cross compilers, and the programs that try the packages
        run: |
          rustup target add {x86_64,aarch64}-unknown-linux-musl armv7-unknown-linux-musleabihf
          rustup component add llvm-tools
          dpkg --add-architecture arm64
          dpkg --add-architecture armhf
          apt-get update
          apt-get install --yes --no-install-recommends gcc-{aarch64-linux-gnu,arm-linux-gnueabihf} \
            libc6-dev-{arm64,armhf}-cross musl-dev:{amd64,arm64,armhf} man-db mosquitto podman qemu-user runc systemd-container
        shell: bash
      - run: cargo xtask dist --try
      - name: The programs for ARM read the data folder of this release
        run: |
          for pair in arm:armv7-unknown-linux-musleabihf aarch64:aarch64-unknown-linux-musl; do
            "qemu-${pair%:*}" "target/${pair#*:}/dist/mqtt-bridge" journal verify --data-dir "crates/bridge/tests/releases/${GITHUB_REF_NAME#v}/alarms"
          done
      - run: mdbook build docs --dest-dir "$PWD/target/book"
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: target/packages
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/book

  publish:
    needs: [advisories, build]
    runs-on: ubuntu-26.04
    permissions:
      # These two are for the provenance.
      attestations: write
      id-token: write
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist
      - name: Images and chart
        run: |
          version=${GITHUB_REF_NAME#v}
          registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          image=$registry/mqtt-bridge:$version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for architecture in amd64 arm64 armhf; do
            docker load --input "dist/mqtt-bridge-$version-$architecture.image.tar"
            docker tag "mqtt-bridge:$version" "$image-$architecture"
            docker push "$image-$architecture"
          done
          docker buildx imagetools create --tag "$image" "$image"-{amd64,arm64,armhf}
          sed --in-place "s|^image: .*|image: $image|" config/helm/mqtt-bridge/values.yaml
          helm package config/helm/mqtt-bridge --destination chart
          helm push chart/*.tgz "oci://$registry/charts"
          # An image or a chart in a registry is known by the digest of its manifest.
          digest_of() { docker buildx imagetools inspect --raw "$1" | sha256sum | cut --delimiter=' ' --fields=1; }
          for name in "$image" "$image"-{amd64,arm64,armhf} "$registry/charts/mqtt-bridge:$version"; do
            echo "$(digest_of "$name")  $name"
          done >pushed.sha256
        shell: bash
      - name: Provenance of the images and of the chart
        uses: actions/attest-build-provenance@v4
        with:
          subject-checksums: pushed.sha256
      - name: Provenance of the files
        uses: actions/attest-build-provenance@v4
        with:
          subject-path: dist/*
      - name: Archives, packages, checksums and lists of components
        run: |
          sed --quiet "/^## ${GITHUB_REF_NAME#v} /,/^## /{/^## /!p}" CHANGELOG.md >notes.md
          sed --in-place "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md dist/*

  # In the settings of the repository, Pages must use Actions, and its environment must allow the tags `v*`.
  book:
    needs: publish
    runs-on: ubuntu-26.04
    permissions:
      id-token: write
      pages: write
    environment: github-pages
    steps:
      - uses: actions/deploy-pages@v5
