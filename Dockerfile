# The service alone: one binary, its libraries and the certificates that vouch for brokers.
#
#   docker build -t mqtt-bridge:0.3.0 .
#   docker run --read-only -v ./bridge.yaml:/etc/mqtt-bridge/bridge.yaml:ro -v mqtt-bridge:/var/lib/mqtt-bridge mqtt-bridge:0.3.0

FROM rust:1.100-slim-trixie AS build
# For librdkafka.
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates g++ libssl-dev make pkg-config
WORKDIR /src
COPY . .
# The caches are no part of a layer, so the binary is moved out of them in the same step.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target \
    cargo build --release --locked --package mqtt-bridge --no-default-features --features full,kafka \
    && sh xtask/src/dist/files.sh target/release/mqtt-bridge LICENSE /out

# `cargo xtask dist` replaces this stage by the files for a program that it has built.
FROM scratch AS files
COPY --from=build /out/ /

# No shell, no package manager.
FROM scratch
COPY --from=files /root/ /
# A new volume takes owner and mode from the folder that it is put over.
COPY --from=files --chown=65532:65532 --chmod=0750 /data /var/lib/mqtt-bridge
# The data folder of containers from 0.2.0 and earlier. With a link, one volume could hide the other.
COPY --from=files --chown=65532:65532 --chmod=0750 /data /var/lib/bridge
# In digits, so that Kubernetes can tell that it is not root (runAsNonRoot).
USER 65532:65532
# All that is ever written. The root file system can be read-only.
VOLUME ["/var/lib/mqtt-bridge", "/var/lib/bridge"]
# Huge pages would make the memory grow in steps of 2 MiB.
ENV MIMALLOC_ALLOW_THP=0 PATH=/usr/bin
EXPOSE 9090
# Whether the process serves, and not whether the brokers are there: a container that is replaced for
# being unhealthy does not bring a broker back.
HEALTHCHECK --interval=10s --timeout=6s --start-period=30s --retries=3 \
    CMD ["/usr/bin/mqtt-bridge", "health", "--level", "live"]
ENTRYPOINT ["/usr/bin/mqtt-bridge"]
# Reads /etc/mqtt-bridge/bridge.yaml, or else /etc/bridge/bridge.yaml.
# SIGTERM, which Docker stops with, is an orderly stop.
CMD ["run"]
