#!/bin/bash
# boot.sh FOLDER PACKAGE SCRIPT
# Boots systemd in a container with the files of this machine, and runs SCRIPT in it. Changes go to
# FOLDER/changes. Ends with status 77 where that is not possible.
set -euo pipefail
folder=$1 package=$2 script=$3
root=$folder/root
if [ -z "${IN_OWN_NAMESPACE-}" ]; then
    if [ "$(id -u)" != 0 ] || ! command -v systemd-nspawn || ! unshare --mount true; then
        echo "skipped: this needs root, systemd-nspawn, and the right to mount"
        exit 77
    fi
    # The mounts end with the namespace.
    IN_OWN_NAMESPACE=yes exec unshare --mount bash "$0" "$@"
fi
mount -t overlay overlay -o "lowerdir=/,upperdir=$folder/changes,workdir=$folder/work" "$root"
mkdir "$root/trial"
cp "$package" "$root/trial/bridge.deb"
cp "$script" "$root/trial/script"
# Mosquitto may be unpacked instead of installed.
tools=$(dirname "$0")/../../../target/tools
if [ -e "$tools/bin/mosquitto" ]; then
    cp -a "$tools"/mosquitto* "$root/usr/local"
    cp "$tools"/bin/mosquitto* "$root/usr/local/bin"
fi
# A target of its own, so that the services of this machine do not start.
cat >"$root/etc/systemd/system/trial.target" <<'END'
[Unit]
Requires=basic.target
Wants=trial.service
AllowIsolate=yes
END
cat >"$root/etc/systemd/system/trial.service" <<'END'
[Unit]
SuccessAction=poweroff-force
FailureAction=poweroff-force
[Service]
Type=oneshot
TimeoutStartSec=600
ExecStart=/bin/bash /trial/script
StandardOutput=file:/trial/log
StandardError=inherit
END
: >"$root/etc/machine-id"
systemd-nspawn --quiet --register=no --keep-unit --private-network --machine=bridge-trial \
    --directory="$root" --boot -- systemd.unit=trial.target >"$folder/boot" 2>&1 </dev/null ||
    cat "$folder/boot"
if [ ! -e "$root/trial/log" ]; then
    cat "$folder/boot"
    echo "skipped: systemd does not start in a container on this machine"
    exit 77
fi
cat "$root/trial/log"
[ -e "$root/trial/passed" ]
