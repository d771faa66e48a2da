#!/bin/bash
# image.sh IMAGE
# Loads the image into a store of its own, and runs it. Ends with status 77 where that is not possible.
set -euo pipefail
if ! hash podman runc 2>/dev/null; then
    echo "skipped: podman or runc is not installed"
    exit 77
fi
store=$(mktemp -d)
podman() { command podman --runtime=runc --root "$store/root" --runroot "$store/run" "$@"; }
trap 'podman rmi --all --force >/dev/null; rm -rf "$store"' EXIT
image=$(podman load --quiet --input "$1" | sed -n 's/^Loaded image: //p')
echo "$image"
run() {
    local status=0
    podman run --rm --read-only --network=none --ulimit=nofile=1024 --ulimit=nproc=1024 "$@" || status=$?
    # Status 125 is an error of podman itself: this machine allows no containers.
    [ "$status" != 125 ] || exit 77
    return "$status"
}
# A container from 0.2.0 has its mounts at the folders with the name `bridge`.
for name in mqtt-bridge bridge; do
    mkdir --mode=755 "$store/$name"
    sed "s|^data_dir: .*|data_dir: /var/lib/$name|" config/minimal.yaml | install --mode=644 /dev/stdin "$store/$name/bridge.yaml"
    run --volume="$store/$name:/etc/$name:ro" "$image" check
    # Compose keeps an unnamed volume only if the new image has it too.
    podman image inspect --format='{{json .Config.Volumes}}' "$image" | grep "\"/var/lib/$name\""
done
