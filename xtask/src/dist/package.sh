# Runs as root in a container, in which systemd works and nothing else.
set -euxo pipefail
shopt -s inherit_errexit
cd /trial

# new.deb is the package with a higher version.
dpkg-deb --raw-extract bridge.deb new
sed -i 's/^Version: .*/Version: 99.0/' new/DEBIAN/control
dpkg-deb -Znone --build new new.deb

systemd-run --unit=plant mosquitto -p 1883
pid() { systemctl show --property=MainPID --value mqtt-bridge; }
ready() { until mqtt-bridge health --level "$1"; do sleep 0.1; done; }
count() { mqtt-bridge find "$1" | grep --count "$2"; }

# Configures and starts the service.
start() {
    echo a-token-of-at-least-32-characters >/etc/mqtt-bridge/token
    cat >/etc/mqtt-bridge/bridge.yaml <<END
bridge: { id: plant-7 }
data_dir: /var/lib/mqtt-bridge
monitor: { listen: "127.0.0.1:9090" }
admin: { listen: "127.0.0.1:9091", token_file: /etc/mqtt-bridge/token }
sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7 }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-up, reconnect: { min: 100ms, max: 500ms } }
routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"], qos: 1 }
    bindings: { cloud: { session: cloud, topic: "plants/7/{topic}" } }
END
    chgrp mqtt-bridge /etc/mqtt-bridge/bridge.yaml
    chmod 640 /etc/mqtt-bridge/bridge.yaml
    chown mqtt-bridge /etc/mqtt-bridge/token
    chmod 600 /etc/mqtt-bridge/token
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

: === A first installation.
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
start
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
touch passed
