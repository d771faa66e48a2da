# docker.sh COMMAND...
# Starts a Docker engine with the images of docker-compose.yml, and runs COMMAND beside it.
# No registry is used: the images of Mosquitto and PostgreSQL are made from the programs of this machine.
. "$(dirname "$0")/common.sh"

dockerd --data-root "$WORK/docker" --oom-score-adjust 0 --default-ulimit nofile=1024 >dockerd.log 2>&1 &
mkdir -p .docker/cli-plugins
ln -s "$(command -v docker-compose)" .docker/cli-plugins/

# A program is installed, or its Debian package is unpacked into a folder in TOOLS.
shopt -s nullglob
libraries=$(printf '%s:' "$TOOLS"/{mosquitto*,postgresql}/{,usr/}lib/*-linux-gnu*)
PATH=$TOOLS/mosquitto/usr/sbin:$TOOLS/mosquitto_pub/usr/bin:$PATH
POSTGRES=$(dirname "$INITDB")
for unpacked in "$TOOLS"/postgresql/usr/lib/postgresql/*/bin; do
    POSTGRES=$unpacked
done

# collect FOLDER PROGRAM...: busybox, and the programs with their libraries.
collect() {
    local root=$1 file
    shift
    install -D "$(command -v busybox)" "$root/bin/busybox"
    chroot "$root" /bin/busybox --install -s /bin
    mkdir "$root"/{etc,tmp}
    for file in "$@" $(LD_LIBRARY_PATH=$libraries ldd "$@" | grep -o '/[^ :]*' | sort -u); do
        install -D "$file" "$root/${file#"$TOOLS"/*/}"
    done
}
# The name that docker-compose.yml has for an image.
name() { grep -o -m 1 "image: $1:.*" "$REPOSITORY/docker-compose.yml" | cut -d ' ' -f 2; }

collect mosquitto $(command -v mosquitto mosquitto_pub mosquitto_sub)
install -d -o 1883 -g 1883 mosquitto/mosquitto/{data,config}

collect postgres "$POSTGRES"/{postgres,initdb,pg_isready} "$POSTGRES"/../lib/{plpgsql,dict_snowball}.so
tar -C / -c usr/share/zoneinfo -C "${POSTGRES%usr/lib/*}" usr/share/postgresql | tar -C postgres -x
echo 'postgres:x:70:70::/:/bin/sh' >postgres/etc/passwd
install -d -m 700 -o 70 -g 70 postgres/var/lib/postgresql/data
cat >postgres/start <<'END'
set -e
export PGDATA=/var/lib/postgresql/data
if [ ! -f $PGDATA/PG_VERSION ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    initdb --no-sync --encoding UTF8 --username "$POSTGRES_USER" --pwfile /tmp/password
    echo "CREATE DATABASE $POSTGRES_DB" | postgres --single postgres
    echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf
fi
exec postgres -h '*' -k /tmp
END

await docker info
tar -C mosquitto -c . | docker import -c 'CMD ["mosquitto", "-c", "/mosquitto/config/mosquitto.conf"]' - "$(name eclipse-mosquitto)"
tar -C postgres -c . | docker import -c 'USER 70:70' -c "ENV PATH=${POSTGRES#"$TOOLS"/postgresql}:/bin PGHOST=/tmp" -c 'CMD ["sh", "/start"]' - "$(name postgres)"
DOCKER_BUILDKIT=1 docker build --quiet --tag "$IMAGE" --file Dockerfile image

# While it waits, the shell also collects the processes that have lost their parent.
"$@" &
wait $! || {
    ADMIN_TOKEN=unused LEASE_PASSWORD=unused docker compose --project-directory "$REPOSITORY" logs --tail 30
    exit 1
}
