# What docker.sh and kubernetes.sh share. Both run as the first process of new namespaces, so that all their processes end
# with them. They get REPOSITORY, the program BRIDGE, and an empty folder WORK, which is also the current folder.
set -euo pipefail
if [ $$ != 1 ]; then
    echo "this script changes mounts and the network: run it only in namespaces of its own" >&2
    exit 1
fi
export HOME=$WORK
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY DOCKER_HOST

# The files of the image, and its Dockerfile without the stage that compiles. That stage needs a registry.
sh "$REPOSITORY/xtask/src/dist/files.sh" "$BRIDGE" "$REPOSITORY/LICENSE" image
{
    printf 'FROM scratch AS files\nCOPY / /\n'
    sed -n '/^FROM scratch$/,$p' "$REPOSITORY/Dockerfile"
} >Dockerfile

ip link set lo up

# The daemons write to these folders.
for folder in /dev/shm /run /var/lib /var/log; do
    mount -t tmpfs none $folder
done
for folder in /etc /opt /usr/libexec; do
    mkdir -p overlay$folder/{upper,work}
    mount -t overlay none -o "lowerdir=$folder,upperdir=$WORK/overlay$folder/upper,workdir=$WORK/overlay$folder/work" $folder
done

# The daemons would set these for the whole machine. They find the values that they want in files of their own.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p /run)
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
done

# No cgroup of the machine is written, so the limits of containers are not enforced.
for folder in $(awk '$3 ~ /^cgroup/ {print $2}' /proc/mounts); do
    mount -o remount,bind,ro "$folder"
done
# crun does not support both versions of cgroups side by side.
if mountpoint -q /sys/fs/cgroup/unified; then
    umount /sys/fs/cgroup/unified
fi
mkdir bin
printf '#!/bin/sh\nexec %s --cgroup-manager=disabled "$@"\n' "$(command -v crun)" >bin/runc
# The daemons call modprobe, which would load modules into the kernel of the machine.
printf '#!/bin/sh\n' >bin/modprobe
chmod +x bin/runc bin/modprobe
ln -s "$(command -v xtables-nft-multi)" bin/iptables
# `cargo xtask containers` unpacks Debian's packages of Docker, containerd and podman into this folder.
engines=$REPOSITORY/target/container-engines
PATH=$WORK/bin:$engines/usr/sbin:$engines/usr/bin:$engines/bin:$PATH
# podman builds no image without the policy in this folder.
cp -r "$engines/etc/containers" /etc

# await COMMAND...: repeats the command until it succeeds, for at most three minutes.
await() {
    local end=$((SECONDS + 180))
    until "$@" >await.log 2>&1; do
        if ((SECONDS > end)); then
            tail -n 20 ./*.log >&2
            echo "this did not succeed: $*" >&2
            exit 1
        fi
        sleep 0.5
    done
}
