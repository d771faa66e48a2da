# Runs as root in a container, in which systemd works and nothing else.
set -euxo pipefail
cd /trial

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

# Two brokers.
systemd-run --unit=plant mosquitto -p 1883
systemd-run --unit=cloud mosquitto -p 1884
echo a-token-of-at-least-32-characters >/etc/bridge/token
cat >/etc/bridge/bridge.yaml <<'END'
bridge: { id: plant-7 }
data_dir: /var/lib/bridge
monitor: { listen: "127.0.0.1:9090" }
admin: { listen: "127.0.0.1:9091", token_file: token }
sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7 }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-up, reconnect: { min: 100ms, max: 500ms } }
routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"], qos: 1 }
    bindings: { cloud: { session: cloud, topic: "plants/7/{topic}" } }
END
chgrp bridge /etc/bridge/*
chmod 640 /etc/bridge/*
ready() { until mqtt-bridge health --level "$1"; do sleep 0.1; done; }

systemctl enable --now mqtt-bridge
ready full
[ "$(ps -o user= -p "$(systemctl show --property=MainPID --value mqtt-bridge)")" = bridge ]
# From 0 to 100: how much of the machine the service can reach.
systemd-analyze security --threshold=20 --no-pager mqtt-bridge.service | tail -n 1
mqtt-bridge inject telemetry sensors/boiler 21.5 --wait 10s

# A message waits during an upgrade, and is delivered by the new version.
systemctl stop cloud
mqtt-bridge inject telemetry sensors/boiler 22.5
mqtt-bridge find sensors/boiler | grep queued
before=$(systemctl show --property=MainPID --value mqtt-bridge)
dpkg-deb --raw-extract bridge.deb new
sed -i 's/^Version: .*/Version: 99.0/' new/DEBIAN/control
dpkg-deb -Zgzip -z1 --build new new.deb
dpkg --install new.deb
[ "$before" != "$(systemctl show --property=MainPID --value mqtt-bridge)" ]
ready subscribed
systemd-run --unit=cloud-again mosquitto -p 1884
ready full
until [ "$(mqtt-bridge find sensors/boiler | grep --count delivered)" = 2 ]; do sleep 0.1; done

# Nothing that the operator or the bridge wrote is deleted.
dpkg --remove mqtt-bridge
[ ! -e /usr/bin/mqtt-bridge ]
if systemctl is-active mqtt-bridge; then exit 1; fi
dpkg --purge mqtt-bridge
[ -e /etc/bridge/bridge.yaml ]
[ -d /var/lib/bridge/journal ]
touch passed
