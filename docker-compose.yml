# The broker of a plant, a broker in the cloud, and two replicas of the bridge between them, which share one
# configuration file. Make the two secrets once, in a file that only you can read:
#
#     (umask 077; printf 'ADMIN_TOKEN=%s\nLEASE_PASSWORD=%s\n' $(openssl rand -hex 32) $(openssl rand -hex 32) > .env)
#
# Start the containers; the first time, this builds the image of the bridge:
#
#   $ docker compose up --wait
#
# Subscribe at the cloud with a session that keeps its messages. Then publish at the plant, and read the message:
#
#   $ docker compose exec cloud mosquitto_sub -i reader -c -q 1 -t 'plants/#' -E
#   $ docker compose exec plant mosquitto_pub -q 1 -t sensors/boiler -m 21.5
#   $ docker compose exec cloud mosquitto_sub -i reader -c -q 1 -t 'plants/#' -v -C 1
#   plants/7/sensors/boiler 21.5
#
# The access rules of the cloud broker (config/compose/cloud.acl) refuse plants/7/sensors/denied. So this message
# becomes a dead letter. Only one replica has it, because both read from one shared subscription:
#
#   $ docker compose exec plant mosquitto_pub -q 1 -t sensors/denied -m 23.0
#   $ docker compose exec bridge-a mqtt-bridge dead-letters list
#   $ docker compose exec bridge-b mqtt-bridge dead-letters list
#
# While the cloud is away, messages wait on disk:
#
#   $ docker compose stop cloud
#   $ docker compose exec plant mosquitto_pub -q 1 -t sensors/boiler -m 22.0
#   $ docker compose up --wait cloud
#   $ docker compose exec cloud mosquitto_sub -i reader -c -q 1 -t 'plants/#' -v -C 1
#   plants/7/sensors/boiler 22.0
#
# Each replica has its own page: http://127.0.0.1:8081 and http://127.0.0.1:8082. The token is in `.env`.
#
# Only the replica that holds the lease in PostgreSQL reads for the route `alarms`. Stop it, and the other one takes over.
#
# To watch the replicas with Prometheus and Grafana as well, run `docker compose --profile monitoring up --wait`.
# After a change of the sources, add `--build`.
#
# The brokers need no login, and the connections between the containers are not encrypted. So use this on one machine only.

# The names of the volumes begin with this name. With another one, Compose would start with empty volumes.
name: bridge

services:
  plant:
    image: eclipse-mosquitto:2.1-alpine
    user: "1883:1883"
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - ./config/compose/plant.conf:/mosquitto/config/mosquitto.conf:ro
      # The messages that the broker keeps for the persistent sessions of the bridge.
      - plant-data:/mosquitto/data
    ports: ["127.0.0.1:1883:1883"]
    healthcheck: &mosquitto-check
      test: ["CMD", "mosquitto_sub", "-t", "$$SYS/broker/uptime", "-C", "1", "-W", "3"]
      interval: 5s
      timeout: 5s
      retries: 6
    restart: unless-stopped

  cloud:
    image: eclipse-mosquitto:2.1-alpine
    user: "1883:1883"
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - ./config/compose/cloud.conf:/mosquitto/config/mosquitto.conf:ro
      - ./config/compose/cloud.acl:/mosquitto/config/cloud.acl:ro
      - cloud-data:/mosquitto/data
    ports: ["127.0.0.1:1884:1883"]
    healthcheck: *mosquitto-check
    restart: unless-stopped

  # Stores the lease, which decides which replica connects the exclusive session.
  lease:
    # The volume has the lease and the paused bindings. A new major version cannot open it, and with a new volume
    # those bindings would send again. So the major version stays while it gets corrections, until November 2029.
    image: postgres:17-alpine
    environment:
      POSTGRES_USER: bridge
      POSTGRES_DB: bridge
      POSTGRES_PASSWORD: &lease-password "${LEASE_PASSWORD:?see the top of docker-compose.yml}"
    # The image starts as root to change the owner of the data folder, and then switches to the user postgres.
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETGID, SETUID]
    security_opt: ["no-new-privileges:true"]
    read_only: true
    tmpfs: [/tmp, /run/postgresql]
    volumes: ["lease-data:/var/lib/postgresql/data"]
    healthcheck:
      test: ["CMD", "pg_isready", "--username", "bridge", "--dbname", "bridge"]
      interval: 5s
      timeout: 5s
      retries: 12
    restart: unless-stopped

  bridge-a:
    image: mqtt-bridge:0.3.0
    build: .
    # The hostname becomes a part of the client ids (`client_id_suffix: hostname`). It is set here so that it stays
    # the same when the container is created again. A persistent session needs that.
    hostname: bridge-a
    environment:
      ADMIN_TOKEN: "${ADMIN_TOKEN:?see the top of docker-compose.yml}"
      LEASE_PASSWORD: *lease-password
    user: "65532:65532"
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      # The same configuration for both replicas. The folder is mounted and not the file: if an editor replaces the
      # file, a container that has mounted the file would keep the old one.
      - ./config/compose/bridge:/etc/mqtt-bridge:ro
      # The waiting messages. Each replica has its own volume.
      - bridge-a-data:/var/lib/mqtt-bridge
    # The page with the admin API, and the metrics.
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:9091:9090"]
    # Unlike the check in the image, this one also waits until the sources are subscribed, for `up --wait`.
    healthcheck: &bridge-check
      test: ["CMD", "mqtt-bridge", "health"]
      interval: 5s
      timeout: 6s
      start_period: 30s
      retries: 3
    depends_on: &brokers
      plant: { condition: service_healthy }
      cloud: { condition: service_healthy }
      lease: { condition: service_healthy }
    # At least 20 s longer than drain_timeout, so that a stop can finish.
    stop_grace_period: 45s
    restart: unless-stopped

  # The same as bridge-a, except for the name, the volume and the ports.
  bridge-b:
    image: mqtt-bridge:0.3.0
    # The same image. Without this line, Compose would look for it in a registry.
    build: .
    hostname: bridge-b
    environment:
      ADMIN_TOKEN: "${ADMIN_TOKEN:?see the top of docker-compose.yml}"
      LEASE_PASSWORD: *lease-password
    user: "65532:65532"
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - ./config/compose/bridge:/etc/mqtt-bridge:ro
      - bridge-b-data:/var/lib/mqtt-bridge
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:9092:9090"]
    healthcheck: *bridge-check
    depends_on: *brokers
    stop_grace_period: 45s
    restart: unless-stopped

  # Only with `--profile monitoring`. Alerts are shown at http://127.0.0.1:9095/alerts.
  prometheus:
    image: prom/prometheus:v3.17.0
    profiles: [monitoring]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - ./config/prometheus:/etc/prometheus:ro
      - prometheus-data:/prometheus
    command: ["--config.file=/etc/prometheus/prometheus.yaml", "--storage.tsdb.path=/prometheus"]
    ports: ["127.0.0.1:9095:9090"]
    healthcheck: { test: ["CMD", "wget", "-q", "--spider", "http://localhost:9090/-/healthy"] }
    restart: unless-stopped

  # The dashboard is at http://127.0.0.1:3000/d/bridge.
  grafana:
    image: grafana/grafana:13.4.1
    profiles: [monitoring]
    read_only: true
    tmpfs: ["/tmp", "/var/lib/grafana:uid=472"]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      # Everyone on this machine may look, and nobody may change anything.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
    volumes:
      - ./config/grafana/datasource.yaml:/etc/grafana/provisioning/datasources/bridge.yaml:ro
      - ./config/grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/bridge.yaml:ro
      - ./config/grafana/bridge.json:/etc/grafana/dashboards/bridge.json:ro
    ports: ["127.0.0.1:3000:3000"]
    healthcheck: { test: ["CMD", "wget", "-q", "--spider", "http://localhost:3000/api/health"] }
    restart: unless-stopped

volumes:
  prometheus-data:
  plant-data:
  cloud-data:
  lease-data:
  bridge-a-data:
  bridge-b-data:
