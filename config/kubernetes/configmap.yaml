# Rendered from config/helm/bridge by `cargo xtask kubernetes --render`. Change a copy of this file.
#
# One ConfigMap for all workloads, with one file for each. All replicas of a workload use the same file. Only the
# name of the pod differs, and `client_id_suffix: hostname` adds it. There are several files instead of one with
# variables, so that each file can be read on its own and `mqtt-bridge check` can check all of it.
#
# The pods mount the ConfigMap as a folder. A file that is mounted with `subPath` is never updated.
apiVersion: v1
kind: ConfigMap
metadata:
  name: bridge
  labels: { app.kubernetes.io/name: bridge }
data:

  # For lease-pair.yaml: messages carried by one replica at a time, without a database. None is lost.
  lease-pair.yaml: |
    bridge: { id: plant-7-events }
    # Each replica has its own volume.
    data_dir: /var/lib/bridge
    drain_timeout: 30s
    monitor: { listen: "0.0.0.0:9090" }
    # For commands inside the pod, such as `kubectl exec … -- mqtt-bridge status`.
    admin: { listen: "127.0.0.1:8080", token_file: /run/secrets/bridge/admin-token }
    sessions:
      plant:
        url: mqtt://mosquitto.plant.svc:1883
        # Both replicas have the same client id, without a suffix. The replica that holds the lease connects with it,
        # and gets the messages that the broker has kept.
        client_id: events
        session_mode: exclusive
      cloud:
        url: mqtts://mqtt.example.com
        # Each replica has its own connection to this broker. It sends the messages on its volume even when it no
        # longer holds the lease.
        client_id: events-up
        client_id_suffix: hostname
        username: plant-7
        password_file: /run/secrets/bridge/cloud-password
    # A Lease object with the id of the bridge as its name. The Role of the pods allows only this name.
    lease: { store: kubernetes }
    routes:
      events:
        from: { session: plant, topics: ["events/#"] }
        bindings:
          cloud: { session: cloud, topic: "plants/7/{topic}" }

  # For statefulset.yaml: messages that must stay in order, carried by one replica at a time. None is lost.
  pair.yaml: |
    bridge: { id: plant-7-alarms }
    # Each replica has its own volume.
    data_dir: /var/lib/bridge
    drain_timeout: 30s
    monitor: { listen: "0.0.0.0:9090" }
    # For commands inside the pod, such as `kubectl exec … -- mqtt-bridge status`.
    admin: { listen: "127.0.0.1:8080", token_file: /run/secrets/bridge/admin-token }
    sessions:
      plant:
        url: mqtt://mosquitto.plant.svc:1883
        # Both replicas have the same client id, without a suffix. The replica that holds the lease connects with it,
        # and gets the messages that the broker has kept.
        client_id: alarms
        session_mode: exclusive
      cloud:
        url: mqtts://mqtt.example.com
        # Each replica has its own connection to this broker. It sends the messages on its volume even when it no
        # longer holds the lease.
        client_id: alarms-up
        client_id_suffix: hostname
        username: plant-7
        password_file: /run/secrets/bridge/cloud-password
    lease:
      store: postgres
      # The connection is encrypted, and the bridge verifies the certificate of the server with the authorities in the
      # image. If the database is in the cluster, put its authority into `ca_file`.
      url: postgres://bridge@postgres.db.svc:5432/bridge
      password_file: /run/secrets/bridge/lease-password
    routes:
      alarms:
        from: { session: plant, topics: ["alarms/#"] }
        bindings:
          cloud: { session: cloud, topic: "plants/7/{topic}" }

  # For shared-queue.yaml: any number of pods without volumes. Messages wait in PostgreSQL, which all pods share.
  shared-queue.yaml: |
    bridge: { id: plant-7 }
    # An emptyDir, which is deleted with its pod. It has the trail, in which `mqtt-bridge find` searches, but no messages.
    data_dir: /var/lib/bridge
    drain_timeout: 30s
    monitor: { listen: "0.0.0.0:9090" }
    # For commands inside the pod, such as `kubectl exec … -- mqtt-bridge status`.
    admin: { listen: "127.0.0.1:8080", token_file: /run/secrets/bridge/admin-token }
    store:
      postgres:
        # The connection is encrypted, and the bridge verifies the certificate of the server with the authorities in
        # the image. If the database is in the cluster, put its authority into `ca_file`.
        url: postgres://bridge@postgres.db.svc:5432/bridge
        password_file: /run/secrets/bridge/database-password
    sessions:
      # Use this session for all routes, unless one pod cannot carry their messages. One pod at a time is connected. The
      # broker keeps each message until it is delivered or stored. If the pod fails, another one continues, in order, and
      # no message is lost.
      plant:
        url: mqtt://mosquitto.plant.svc:1883
        client_id: plant-7
        session_mode: exclusive
      # For more messages than one pod can carry. All pods are connected, and the broker gives each message to one of
      # them, so the order is not kept. The pods get new names, so the session has to be ephemeral. It can lose messages:
      #   - if a pod is killed or loses its connection to this broker: what the broker had given to it, and what was
      #     neither delivered nor stored yet. Some brokers give these messages to another pod. Mosquitto does not
      #   - if no pod is connected: what is published in this time
      # A pod that is stopped in order empties its session first.
      plant-shared:
        url: mqtt://mosquitto.plant.svc:1883
        client_id: plant-7-shared
        client_id_suffix: hostname
        session_mode: ephemeral
      cloud:
        url: mqtts://mqtt.example.com
        client_id: plant-7-up
        client_id_suffix: hostname
        username: plant-7
        password_file: /run/secrets/bridge/cloud-password
    routes:
      alarms:
        from: { session: plant, topics: ["alarms/#"] }
        bindings:
          cloud: { session: cloud, topic: "plants/7/{topic}" }
      telemetry:
        from: { session: plant-shared, topics: ["$share/plant-7/sensors/#"] }
        bindings:
          cloud: { session: cloud, topic: "plants/7/{topic}" }

  # For deployment.yaml: many messages, shared by any number of pods. Some can be lost: deployment.yaml says which.
  scale-out.yaml: |
    bridge: { id: plant-7-telemetry }
    # An emptyDir, which is deleted with its pod. So only few messages may wait in it: see `queue`.
    data_dir: /var/lib/bridge
    drain_timeout: 30s
    monitor: { listen: "0.0.0.0:9090" }
    # For commands inside the pod, such as `kubectl exec … -- mqtt-bridge status`.
    admin: { listen: "127.0.0.1:8080", token_file: /run/secrets/bridge/admin-token }
    sessions:
      plant:
        url: mqtt://mosquitto.plant.svc:1883
        client_id: telemetry
        # Adds the name of the pod. The next pod has a different name, so the session is ephemeral: the broker keeps
        # nothing for a pod that no longer exists. A pod that is stopped empties its session first. If a pod is
        # killed, or stopped while the cloud cannot be reached, its unacknowledged messages are lost, unless the broker
        # gives them to another pod (Mosquitto does not). If no message may be lost, use the session `plant` of
        # shared-queue.yaml, or run this file in the StatefulSet, with `session_mode: persistent` and
        # `assert_stable_client_identity: true`.
        client_id_suffix: hostname
        session_mode: ephemeral
      cloud:
        url: mqtts://mqtt.example.com
        client_id: telemetry-up
        client_id_suffix: hostname
        username: plant-7
        password_file: /run/secrets/bridge/cloud-password
    routes:
      telemetry:
        from: { session: plant, topics: ["$share/telemetry/sensors/#"] }
        bindings:
          cloud:
            session: cloud
            topic: "plants/7/{topic}"
            # The messages in this queue are lost if their pod ends. So it is small, and further messages wait at the
            # source. The chart allows at most 1000.
            queue: { max_entries: 100, on_full: backpressure }
            # The default would be the limit of the queue.
            dead_letters: { max_entries: 1000000 }
