# Runs as root in a container, in which systemd works and nothing else.
set -euxo pipefail
shopt -s inherit_errexit
cd /trial
drop_ins=/etc/systemd/system/mqtt-bridge.service.d

# new.deb is the package with a higher version.
dpkg-deb --raw-extract bridge.deb new
sed -i 's/^Version: .*/Version: 99.0/' new/DEBIAN/control
dpkg-deb -Znone --build new new.deb
# old.deb is the package of 0.2.0 with the present program. Other tests read the data that 0.2.0 has written.
chmod -R u=rwX,go=rX package-0.2.0
install -D new/usr/bin/mqtt-bridge package-0.2.0/usr/bin/mqtt-bridge
install -d package-0.2.0/etc
install -d --mode=750 package-0.2.0/etc/bridge
dpkg-deb -Znone --build package-0.2.0 old.deb

systemd-run --unit=plant mosquitto -p 1883
pid() { systemctl show --property=MainPID --value mqtt-bridge; }
ready() { until mqtt-bridge health --level "$1"; do sleep 0.1; done; }
count() { mqtt-bridge find "$1" | grep --count "$2"; }

# Configures and starts the service. $1 is the name of its user and its folders.
start() {
    echo a-token-of-at-least-32-characters >"/etc/$1/token"
    cat >"/etc/$1/bridge.yaml" <<END
bridge: { id: plant-7 }
data_dir: /var/lib/$1
monitor: { listen: "127.0.0.1:9090" }
admin: { listen: "127.0.0.1:9091", token_file: /etc/$1/token }
sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7 }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-up, reconnect: { min: 100ms, max: 500ms } }
routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"], qos: 1 }
    bindings: { cloud: { session: cloud, topic: "plants/7/{topic}" } }
END
    chgrp "$1" "/etc/$1/bridge.yaml"
    chmod 640 "/etc/$1/bridge.yaml"
    chown "$1" "/etc/$1/token"
    chmod 600 "/etc/$1/token"
    systemctl enable --now mqtt-bridge
    ready subscribed
}

# Runs a command while a message waits. After it, a new process has to deliver the message.
keeps_a_message() {
    local topic=sensors/$((++topics)) before
    before=$(pid)
    mqtt-bridge inject telemetry "$topic" 22.5
    [ "$(count "$topic" queued)" = 1 ]
    "$@"
    ready subscribed
    [ "$before" != "$(pid)" ]
    systemd-run --unit=cloud --collect mosquitto -p 1884
    ready full
    until [ "$(count "$topic" delivered)" = 1 ]; do sleep 0.1; done
    systemctl stop cloud
    # The service is started more often than systemd allows in ten seconds.
    systemctl reset-failed
}
topics=0

forget_everything() {
    dpkg --purge mqtt-bridge
    rm -rf /etc/{,mqtt-}bridge /var/lib/{,mqtt-}bridge $drop_ins
    sed -i -E '/^(mqtt-)?bridge:/d' /etc/{passwd,shadow,group,gshadow}
}

: === A first installation, beside a user and folders with the name bridge that are not ours.
useradd --system bridge
install -d --owner=bridge /etc/bridge /var/lib/bridge
dpkg --install bridge.deb
# Not configured yet, so it does not run.
if systemctl is-active mqtt-bridge; then exit 1; fi
man --where mqtt-bridge
# This name belongs to iproute2.
[ ! -e /usr/bin/bridge ]
for script in bash-completion/completions/mqtt-bridge zsh/vendor-completions/_mqtt-bridge \
    fish/vendor_completions.d/mqtt-bridge.fish; do
    grep --quiet mqtt-bridge "/usr/share/$script"
done
[ "$(stat --format='%F %U:%G %a' /etc/mqtt-bridge)" = "directory root:mqtt-bridge 750" ]
start mqtt-bridge
# From 0 to 100: how much of the machine the service can reach.
systemd-analyze security --threshold=20 --no-pager mqtt-bridge.service | tail -n 1
keeps_a_message dpkg --install new.deb
[ "$(stat --format=%U "/proc/$(pid)")" = mqtt-bridge ]

# Nothing that the operator or the bridge wrote is deleted.
dpkg --remove mqtt-bridge
[ ! -e /usr/bin/mqtt-bridge ]
if systemctl is-active mqtt-bridge; then exit 1; fi
dpkg --purge mqtt-bridge
[ -e /etc/mqtt-bridge/bridge.yaml ]
[ -d /var/lib/mqtt-bridge/journal ]
rmdir /etc/bridge /var/lib/bridge
forget_everything

has_both_names() {
    [ /etc/mqtt-bridge/bridge.yaml -ef /etc/bridge/bridge.yaml ]
    [ /var/lib/mqtt-bridge/journal -ef /var/lib/bridge/journal ]
    runuser -u bridge mqtt-bridge check
    runuser -u mqtt-bridge mqtt-bridge check
}

: === An upgrade from 0.2.0.
dpkg --install old.deb
start bridge
keeps_a_message dpkg --install new.deb
has_both_names

purge_and_install() {
    dpkg --purge mqtt-bridge
    [ ! -e $drop_ins ]
    [ ! -L /etc/mqtt-bridge ]
    dpkg --install new.deb
    systemctl start mqtt-bridge
}
keeps_a_message purge_and_install
has_both_names

# The commands of the book.
follow_book() {
    sed -n "/^### $1/,/^##/s/^\\$ sudo //p" new/usr/share/doc/mqtt-bridge/docs/src/upgrade.md >book.sh
    bash -eux book.sh
}
keeps_a_message follow_book 'Drop the old names'
keeps_a_message dpkg --install new.deb
[ "$(stat --format=%U:%G /var/lib/mqtt-bridge/journal)" = mqtt-bridge:mqtt-bridge ]
[ ! -e /etc/bridge ]
[ ! -e /var/lib/bridge ]

# The old version has no file here, so the next upgrade must keep the new folders in use.
down_and_up() {
    systemctl stop mqtt-bridge
    dpkg --install old.deb
    # With two files, it is not clear which one is in use.
    touch /etc/bridge/bridge.yaml
    if dpkg --install new.deb; then exit 1; fi
    rm /etc/bridge/bridge.yaml
    dpkg --install new.deb
    systemctl start mqtt-bridge
}
keeps_a_message down_and_up
forget_everything

: === An installation from the archive, with a user and a unit of the administrator.
useradd --system --user-group bridge
install -d /etc/bridge
install new/usr/bin/mqtt-bridge /usr/local/bin/
printf '%s\n' '[Service]' User=bridge StateDirectory=bridge 'ExecStart=/usr/local/bin/mqtt-bridge run /etc/bridge/bridge.yaml' \
    '[Install]' WantedBy=multi-user.target >/etc/systemd/system/mqtt-bridge.service
systemctl daemon-reload
hash -r
start bridge
to_the_package() {
    systemctl disable --now mqtt-bridge
    rm /etc/systemd/system/mqtt-bridge.service /usr/local/bin/mqtt-bridge
    hash -r
    dpkg --install new.deb | tee said
    grep --quiet 'From the archive to the package' said
    follow_book 'From the archive to the package'
}
keeps_a_message to_the_package
[ "$(stat --format=%U "/proc/$(pid)")" = mqtt-bridge ]
forget_everything

: === An interrupted upgrade from 0.2.0, with a mount point, a link and a drop-in. Then a downgrade.
dpkg --install old.deb
mv /etc/bridge /srv/settings
ln -s /srv/settings /etc/bridge
mkdir /var/lib/bridge /srv/disk $drop_ins
mount --bind /srv/disk /var/lib/bridge
printf '[Service]\nGroup=bridge\nExecStartPre=touch /var/lib/bridge/started\n' >$drop_ins/00-local.conf
start bridge
interrupted_upgrade() {
    # It ends after preinst, and the machine restarts.
    new/DEBIAN/preinst upgrade 0.2.0
    systemctl daemon-reload
    systemctl restart mqtt-bridge
    ready subscribed
    rm /srv/disk/started
    # It ends before postinst.
    dpkg --unpack new.deb
    dpkg --install new.deb
}
keeps_a_message interrupted_upgrade
has_both_names
[ -e /srv/disk/started ]
keeps_a_message dpkg --install old.deb
umount --lazy /var/lib/bridge
forget_everything

: === An upgrade from 0.2.0 that was never configured.
dpkg --install old.deb
dpkg --install new.deb
start mqtt-bridge
has_both_names
touch passed
