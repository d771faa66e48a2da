# All fields, with an explanation of each. You can leave out every field that is not marked as required. The values are
# the defaults. Only where a comment says "Required", "Example", "The default is …" or "Without this …", the value is an
# example. The fields of other systems than MQTT are in http.yaml, kafka.yaml, redis.yaml and postgres.yaml.
#
# Durations need a unit: 250ms, 30s, 15m, 12h, 7d, 1h30m. Sizes too: 500 B, 64 KiB, 8 MiB, 1 GiB.
# Fractions and longer names also work: 1.5h, 2 weeks, 1.5 GB. 1 MB is 1,000,000 bytes.
# ${NAME} and ${NAME:-default} in any value are replaced with the environment variable. $${ is the text ${.
# Relative paths begin at the folder of this file.
# Fields that begin with `x-` are ignored. Put values there that you use elsewhere with `<<: *name`.
# `mqtt-bridge check FILE` shows all errors of a file. `mqtt-bridge schema` prints its JSON Schema.

bridge:
  # Required. The name of this bridge in logs and metrics.
  id: plant-7

  # The name of this replica in the answers of the admin API, and as the holder of a lease. The default is the hostname.
  instance_id: plant-7-0

# Required. The folder for everything that the bridge stores, such as waiting messages. Only one bridge may use it.
# Replicas on one host need a folder and ports of their own: use a variable, as in /var/lib/mqtt-bridge/${NAME}.
data_dir: /var/lib/mqtt-bridge

# A `data_dir` in memory (tmpfs) loses its messages at a reboot. That is an error, unless this is true.
allow_temporary_data_dir: false

# How much memory and disk space the bridge may use. `mqtt-bridge check --verbose` shows the budgets on this machine.
limits:
  # The memory for everything that grows with messages, topics and routes. The program itself needs up to 32 MiB more.
  # The default is half of the limit of the container or service, or else a quarter of the memory of the machine.
  memory: 128 MiB
  # The disk space for the journal, the trail and the archive in `data_dir`. The default is nine tenths of the space
  # that other files leave free on the volume. This field can only lower that amount. On tmpfs, the default is also at
  # most half of the memory that the memory budget leaves.
  disk: 2 GiB

# Where messages wait. Without this section, they wait in the journal in `data_dir`. With it, they wait in a PostgreSQL
# database that all replicas share. If a replica does not return, another one sends its messages. The leases are in the
# same database, so remove the section `lease` when you add this one.
# `store: { journal: {} }` names the default.
# store:
#   postgres:
#     # Required. The database. Example. The connection to another host is encrypted, and the bridge verifies the
#     # certificate of the server. Only sslmode=disable in the URL turns this off. The user must be allowed to create
#     # tables.
#     url: postgres://bridge@db.example.com:5432/bridge
#     # The password, from the environment or from a file. Set only one of the two. The bridge notices a change of the
#     # file within seconds.
#     password: ${DATABASE_PASSWORD}
#     # password_file: /run/secrets/database
#     # In place of a password: tokens from a server. The fields are those of `oauth2` in the session `cloud` below.
#     # oauth2: { token_url: "https://login.example.com/token", client_id: bridge, client_secret_file: /run/secrets/oauth2 }
#     # The authorities that may have issued the certificate of the database. The default is those that the operating
#     # system trusts.
#     # ca_file: /etc/mqtt-bridge/tls/db-ca.pem
#     # The revocation lists of these authorities.
#     # crl_file: /etc/mqtt-bridge/tls/db-crl.pem
#     # The client certificate of the bridge and its key. Set both or neither.
#     # certificate_file: /etc/mqtt-bridge/tls/db-client.pem
#     # key_file: /etc/mqtt-bridge/tls/db-client.key
#     # A password that would cross a network unencrypted (sslmode=disable) is an error, unless this is true.
#     allow_plaintext_credentials: false
#     # How long the lease of a replica lasts without a renewal. After a crash, another replica sends its messages after
#     # about this time.
#     lease_ttl: 15s
#     # How long a member of a `$share` group may be away. Then another member ends its subscriptions, and receives the
#     # messages that the broker has kept for it.
#     member_timeout: 30s

# The trail: a record of what happened to each message. `mqtt-bridge find` searches it. It contains no payloads.
# It is in `data_dir`, or with `store.postgres` in that database. `trail: off` turns it off.
trail:
  # How long the bridge keeps the record of a message.
  keep: 7d
  # The disk space for the records. The bridge deletes the oldest ones first.
  max_bytes: 1 GiB
  # What happens to an action of an operator while the trail cannot be written. With `continue`, the bridge carries the
  # action out and logs it, and adds it to the trail when the trail works again. With `refuse`, it refuses the action.
  on_audit_failure: continue
  # A file with the private Ed25519 key that signs the trail. `mqtt-bridge trail keygen` makes one.
  # signing_key: /etc/mqtt-bridge/trail.key
  # Where the bridge sends signed checkpoints. They show later whether the end of the trail was removed.
  # checkpoints:
  #   binding: telemetry/cloud
  #   topic: bridge/checkpoints
  #   every: 5m

# The archive: each received message as it came, for `mqtt-bridge find --text` and `mqtt-bridge resend`. The archive is
# stored in the same place as the trail, and works only if the trail is on. Without this section, the bridge archives
# only the routes that have a section `archive` of their own.
archive:
  # How long the bridge keeps a message. Messages that are older than `trail.keep` are unverified.
  keep: 24h
  # The disk space for the messages. The bridge deletes the oldest ones first.
  max_bytes: 1 GiB

# How long a stopping bridge waits until all received messages are delivered or stored. The source keeps the messages
# that are left after this time, and delivers them again after the next start. If such a message has QoS 0, or comes
# from an ephemeral session, it is lost.
drain_timeout: 30s

# How a changed configuration file is applied.
reload:
  # Whether the bridge by itself applies a file that was replaced by a rename or a swapped link. A file that was written
  # in place always needs SIGHUP or `mqtt-bridge reload`, because half a file can be valid.
  watch: true

# Files whose rows an expression can look up by key, as in `lookup("customers"; .meter)`. They are reloaded like this
# file. See docs/src/tables.md.
# tables:
#   customers:
#     # A CSV file whose first line names the columns, or a file *.json with a list of objects.
#     file: customers.csv
#     key: meter
#     delimiter: ","

# Confirms that you give messages up. The bridge refuses a reload that would drop the messages of a binding or session,
# or leave them behind. To allow the reload, add the `id` of that binding or session here, in the same edit. An `id` that is
# already in the list confirms no later edit.
# You can also list a client id that you no longer use. The bridge then stops reporting `session_left_behind` or
# `member_away` for that client id. See docs/src/changes.md.
removed: []

# How many threads carry messages. One thread needs the least CPU time for each message. More threads help only if
# one core is always busy. The admin API and the monitor have their own thread.
threads: 1

# What is logged: error, warn, info, debug or trace. `--log` and BRIDGE_LOG take precedence.
log_level: info

# The admin API and the operator's page. They show the state of the bridge and manage dead letters. Without this
# section, only commands on the same machine reach the bridge.
admin:
  # Address and port. An address other than loopback needs `tls`.
  listen: 127.0.0.1:8080

  # true allows such an address without `tls`, for example behind a proxy that encrypts.
  allow_plaintext_credentials: false

  # Required: `token`, `token_file` or `tokens`. A token has at least 16 characters. The token in `token` or
  # `token_file` has the name `admin` and the role `admin`: anyone who has it can read every message and change where
  # messages go. The bridge reads `token_file` again when it changes.
  token: ${ADMIN_TOKEN}
  # token_file: /run/secrets/admin

  # A token for each person or program, by the name that the log and the trail show. Each has `token` or `token_file`.
  # tokens:
  #   alice:
  #     # `viewer` never sees the content of messages. `reader` also reads it. `operator` also redrives, gives up, pauses
  #     # and reconnects. `admin` also deletes, imports, injects and reloads.
  #     role: operator
  #     token_file: /run/secrets/alice

  # Encryption. Both files are PEM, and the bridge reads them again when they change. Put the intermediate
  # certificates behind the certificate.
  # tls:
  #   certificate_file: /etc/mqtt-bridge/tls/admin.pem
  #   key_file: /etc/mqtt-bridge/tls/admin.key

# The listener for GET /livez, /readyz and /metrics. Without this section, it is off. It needs no login and shows no
# secrets.
monitor:
  # Required. Address and port.
  listen: 127.0.0.1:9090

# The lease decides which replica connects the exclusive sessions: only one replica holds it at a time. If a session is
# exclusive, this section is required, unless the file has `store.postgres`.
lease:
  # Required. Where the lease is stored:
  #   file        a file, for replicas on one host, or on hosts that share a volume. The volume must support locks
  #               between hosts (NFS does from version 4 on)
  #   postgres    a table in PostgreSQL. The bridge creates it if it does not exist
  #   kubernetes  a Lease object, for pods. The bridge logs in with the service account of its pod, or with KUBECONFIG.
  #               The image and the packages can do this; another build needs `--features kubernetes`
  store: postgres

  # For `store: kubernetes`: the namespace of the Lease object. The default is the namespace of the pod.
  # namespace: plant-7

  # For `store: file`: the path of the file. Its folder must exist. The bridge also creates <path>.lock there.
  # path: /var/lib/shared/bridge.lease

  # For `store: postgres`: the database. Example. The connection to another host is encrypted, and the bridge verifies the
  # certificate of the server. Only sslmode=disable in the URL turns this off.
  url: postgres://bridge@db.example.com:5432/bridge
  # The password, from the environment or from a file. Set only one of the two. The bridge notices a change of the
  # file within seconds.
  # password: ${LEASE_PASSWORD}
  # password_file: /run/secrets/lease
  # In place of a password: tokens from a server. The fields are those of `oauth2` in the session `cloud` below.
  # oauth2: { token_url: "https://login.example.com/token", client_id: bridge, client_secret_file: /run/secrets/oauth2 }
  # The authorities that may have issued the certificate of the database. The default is those that the operating
  # system trusts.
  # ca_file: /etc/mqtt-bridge/tls/db-ca.pem
  # The revocation lists of these authorities.
  # crl_file: /etc/mqtt-bridge/tls/db-crl.pem
  # The client certificate of the bridge and its key. Set both or neither.
  # certificate_file: /etc/mqtt-bridge/tls/db-client.pem
  # key_file: /etc/mqtt-bridge/tls/db-client.key
  # A password that would cross a network unencrypted (sslmode=disable) is an error, unless this is true.
  allow_plaintext_credentials: false

  # The name of the lease: the same for all replicas of a bridge, and different for every other bridge. The default is
  # bridge.id.
  name: plant-7

  # How long the lease lasts without a renewal. After a crash, no replica is active for about this time.
  lease_ttl: 15s

# Required. The connections to brokers.
sessions:
  plant:
    # The id under which the queues for this session are stored. The default is the name of the session. To rename the
    # session, keep the old name here.
    id: plant

    # true: retires all routes that read from this session, and all bindings that send to it.
    retired: false

    # Required. The URL of the broker, or a list of brokers that replace one another:
    #   mqtt://host[:port]         TCP, default port 1883
    #   mqtts://host[:port]        TLS, default port 8883
    #   ws://host[:port][/path]    WebSocket, default port 80, default path /
    #   wss://host[:port][/path]   WebSocket in TLS, default port 443
    #   mqtt+unix:///path          a Unix socket
    # Write IPv6 addresses in brackets: mqtt://[::1], mqtts://[fe80::1%25eth0].
    url: mqtt://localhost:1883

    # A cloud service: aws-iot, azure-iot-hub, azure-event-grid or thingsboard. The limits and settings that its vendor
    # documents fill the fields that this session leaves out. `mqtt-bridge check --verbose` shows the values.
    # preset: aws-iot

    # Limits that the broker enforces but does not announce. A limit that is left out does not apply.
    # limits:
    #   rate: 100/s                 published messages, of all bindings together
    #   bandwidth: 512 KiB/s        bytes of these messages
    #   max_message_size: 128 KiB   with topic and properties. A larger message becomes a dead letter
    #   max_qos: 1                  for subscriptions and messages: see on_qos_unavailable
    #   max_filters: 50             more topic filters are an error in this file
    #   subscribe_rate: 5/s         SUBSCRIBE and UNSUBSCRIBE packets
    #   connect_interval: 1s        between two attempts to connect

    # The version of MQTT: 5 or 3.1.1. On MQTT 3.1.1 a broker cannot refuse a message. Some brokers acknowledge a
    # message that they do not allow, and drop it. Nobody can see that loss. These fields are only for MQTT 5:
    # session_expiry, receive_maximum, on_too_large, on_qos_unavailable and on_retain_unavailable.
    protocol: 5

    # Only with `protocol: 3.1.1`: true tells the broker that this client is a bridge. Mosquitto then keeps the retain
    # flag of the messages that it sends, and does not send the session its own messages. The default is true for a
    # session with two-way routes, and for a source whose routes only copy to brokers.
    # bridge_bit: false

    # true: if a broker refuses the bridge bit, the session connects without it. The default is true for a source
    # that has the bit because its routes only copy.
    # bridge_bit_fallback: false

    # Required. The client id. If the session has two connections, the connection that reads has this one.
    client_id: plant-7

    # Gives a session that is both read from and written to a second connection, which writes with this client id.
    # Without this field, one connection does both. Two-way routes and most clouds need one connection.
    publisher_client_id: plant-7-pub

    # What the broker keeps while the bridge is disconnected:
    #   persistent    subscriptions and messages
    #   ephemeral     nothing
    #   exclusive     like persistent, but only the replica that holds the `lease` is connected
    # The default is persistent. With a client_id_suffix and without assert_stable_client_identity, a source has to
    # name its mode, and a destination is ephemeral.
    session_mode: exclusive

    # How long the broker keeps a persistent session while the bridge is disconnected. Without this field, the session
    # does not expire; with a preset or a client_id_suffix, the default is 7d.
    session_expiry: 7d

    # After this time without a packet, the bridge checks with a ping whether the broker still answers, and it waits
    # as long for the answer. Raise it for a line with long gaps, and above the time that the largest message needs. Whole
    # seconds.
    keep_alive: 30s

    # How long connecting may take, from TCP to the answer of the broker.
    connect_timeout: 10s

    # How long the broker may take to answer a message. The time begins when the broker has read this message, and has
    # answered all older ones.
    answer_timeout: 20s

    # How long the line may take for 16 KiB of a message; raise it for lines below 32 kbit/s.
    write_timeout: 10s

    # The back-off between attempts to connect. It doubles from min to max, with some randomness. A session that subscribes
    # tries an unreachable broker each second, or after min if that is longer.
    reconnect:
      min: 1s
      max: 1m

    # How many published messages may be unanswered at a time. The broker may ask for less. With 1000 and a round trip
    # of 100 ms, 10,000 messages a second are possible. With `protocol: 3.1.1` the default is 20, because the broker
    # cannot ask for less.
    max_in_flight: 1000

    # The number of connections of a session that only publishes. Several connections carry more messages on a line with
    # a long round trip. Each has its own client id, max_in_flight and limits. With several connections, only messages
    # of the same topic keep their order. A change needs a restart.
    # connections: 1

    # How many messages the broker may send before the bridge has acknowledged one.
    receive_maximum: 256

    # The window of a source: how much the broker sends without an acknowledgement, and without dropping a message. The
    # bridge may leave up to half of this window unacknowledged, while it waits for a destination or collects messages
    # for one sync. By default, the bridge estimates `messages`, and `bytes` is 64 KiB.
    # source_window:
    #   messages: 256
    #   bytes: 1 MiB

    # How long a received message may wait for a common sync, from 0s to 1s. If the broker runs on the same machine, a
    # power cut can cost the messages of this time. A shorter time wears a flash card more. The default is 1s, and
    # 100ms if the broker is on this machine and the destination is away.
    # max_sync_delay: 1s

    # The topic on which the broker retains the number of messages that it has dropped, or off. If this number rises
    # while the bridge is away or has a backlog, the bridge reports a condition. Without a preset, the bridge reads
    # the topic below by default, if the broker allows it.
    # drop_counter: $SYS/broker/publish/messages/dropped

    # The largest packet that the bridge accepts from the broker. The default is 1/32 of the memory budget, and at least
    # 4 MiB.
    max_packet_size: 4 MiB

    # What happens to a larger message:
    #   report      the broker sends it. The bridge drops it, counts the loss and logs the topic
    #   withhold    the bridge tells the broker the limit, and the broker does not send the message. This saves a slow
    #               line, but nobody on this side notices the loss
    on_too_large: report

    # What happens to a message whose QoS the broker does not support:
    #   refuse           it becomes a dead letter
    #   downgrade_to_1   QoS 2 is sent as 1, and counted. At a broker that has only QoS 0, the same as refuse
    #   downgrade        it is sent with the highest QoS that the broker supports, and counted
    on_qos_unavailable: downgrade_to_1

    # What happens to a retained message if the broker does not support retained messages:
    #   refuse      it becomes a dead letter
    #   strip       it is sent without the retain flag, and counted
    on_retain_unavailable: refuse

    # Whether the bridge sends retained messages again when this destination seems to have lost them. The sign of such
    # a loss is that the broker no longer has the session. Set false for a broker that keeps no session for a client
    # that only publishes, such as RabbitMQ or ActiveMQ. With false, the bridge also reads no retained message back, and
    # has no default for `save_interval`.
    restore_retained: true

    # How often this destination saves its retained messages, for Mosquitto its autosave_interval. After a crash, such a
    # broker returns with older ones. If the bridge cannot read them back after a lost connection, one-way routes send the
    # topics again that they wrote within this time, at most once in an interval. 1s to 24h. Default: 60s; none with a preset.
    save_interval: 60s

    # Publishes whether the session is connected: a retained message at each connect, and a last will for a lost
    # connection. Without this section, nothing is published.
    status:
      # Required. With `client_id_suffix`, each replica needs a topic of its own: "bridges/${HOSTNAME}/status". The
      # replicas of an exclusive session use the same topic, because only one of them is connected.
      topic: bridges/plant-7/status
      online: online
      offline: offline

    # Instead of `status`: only a retained last will. The bridge also publishes this message when it stops. It publishes
    # nothing on the topic when it connects; use a route of events for that message.
    # will:
    #   topic: bridges/plant-7/uplink
    #   payload: "0"

  # The bridge's own events, as a source for routes: its status, conditions, the states of sessions, and dead letters.
  # events:
  #   url: bridge://events
  #   # The longest time between two messages on the topic `status`. A change is published within seconds.
  #   status_interval: 30s
  #   # The bridge publishes the beginning of a condition when the condition has lasted for this time. It publishes the
  #   # end when the condition has been absent for this time.
  #   announce_after: 30s

  cloud:
    # If the bridge cannot reach the first broker, it tries the next one, and so on.
    url:
      - mqtts://cloud.example.com
      - wss://cloud.example.com/mqtt

    # When the session has been connected to another broker of the list for this time, the bridge tries the first one
    # again. Without this field, a source returns after 5s and looks for messages at both brokers, and a destination
    # stays with a broker until the connection ends.
    fail_back: 5m

    # For mqtts and wss. The files are PEM. When they change, the session reconnects with the new ones.
    tls:
      # The authorities that may have issued the certificate of the broker. The default is those that the operating
      # system trusts.
      # ca_file: /etc/mqtt-bridge/tls/ca.pem
      # Certificate revocation lists, in PEM or DER. The bridge refuses a certificate that is on a list, or whose issuer
      # has no list in this file.
      # crl_file: /etc/mqtt-bridge/tls/crl.pem
      # Instead of `ca_file`: the certificate of the broker itself. The bridge accepts only the certificates in this file,
      # under any name.
      # pinned_certificate_file: /etc/mqtt-bridge/tls/broker.pem
      # The client certificate of the bridge and its key. Set both or neither.
      # certificate_file: /etc/mqtt-bridge/tls/client.pem
      # key_file: /etc/mqtt-bridge/tls/client.key
      # The name that the certificate of the broker must contain. The default is the host in the URL.
      server_name: cloud.example.com
      # The oldest TLS version that the bridge accepts: 1.2 or 1.3.
      minimum_version: 1.2
      # The protocols that the bridge offers (ALPN), for a broker that shares its port with other services.
      # alpn: [mqtt]
      # true accepts every certificate. Then anyone on the network path can pretend to be the broker.
      insecure_skip_verify: false

    # For ws and wss: more headers of the HTTP request, either here or in files. Example. The bridge reads these files
    # when it reads this configuration.
    websocket:
      headers:
        X-Tenant: plant-7
      # header_files:
      #   Authorization: /run/secrets/authorization

    # The HTTP proxy to the broker. Without this section there is none: the bridge ignores HTTPS_PROXY.
    proxy:
      # Required.
      url: http://proxy.example.com:3128
      # These cross the network unencrypted: see allow_plaintext_credentials.
      # username: bridge
      # password: ${PROXY_PASSWORD}
      # password_file: /run/secrets/proxy

    # Several replicas can share this file if each one adds something different to its client ids:
    #   hostname    adds -<hostname>
    #   nonce       adds - and eight random hex digits, new at each start
    # Without this field, nothing is added.
    client_id: plant-7-up
    client_id_suffix: hostname

    # A persistent session with `client_id_suffix: hostname` needs a hostname that never changes, as in a StatefulSet.
    # true confirms that the hostname never changes.
    assert_stable_client_identity: false

    # The login at the broker. Without this field, there is none. The password comes from the environment or from a file:
    # set only one of the two. The bridge reads the file again when it changes, and ignores a newline at its end.
    # A new password in the environment needs a restart.
    username: plant-7
    password: ${CLOUD_PASSWORD:-only-for-this-sample}
    # password_file: /run/secrets/cloud

    # In place of a password: the bridge gets tokens from an OAuth 2 server, and renews them. See docs/src/logins.md.
    # oauth2:
    #   # Required. The URL that issues tokens, and the name under which it knows the bridge.
    #   token_url: https://login.example.com/token
    #   client_id: plant-7
    #   # Required: one of the two.
    #   client_secret_file: /run/secrets/oauth2
    #   # client_secret: ${CLIENT_SECRET}
    #   # How `client_id` and the secret are sent: basic (in the header Authorization) or body.
    #   client_authentication: basic
    #   # Example. The scopes, separated by spaces, and the audience, which some servers require.
    #   scope: telemetry.write
    #   audience: https://cloud.example.com
    #   # Example. The fields of `tls` above, for the token server. The section of the session does not apply to it.
    #   tls: { ca_file: /etc/mqtt-bridge/tls/login-ca.pem }

    # Only for MQTT 5. Example. The method of enhanced authentication. The bridge sends `token`, `token_file` or the
    # tokens of `oauth2` with it, and renews them on the open connection.
    # authentication_method: OAUTH2-JWT
    # token: ${CLOUD_TOKEN}
    # token_file: /run/secrets/cloud-token

    # With `preset: azure-iot-hub`, in place of a password: the key of the device, from which the bridge makes SAS tokens.
    # Set only one of the two.
    # shared_access_key: ${DEVICE_KEY}
    # shared_access_key_file: /run/secrets/device-key

    # Credentials that would cross a network unencrypted (to the broker, in a header, or to a proxy) are an error,
    # unless this is true.
    allow_plaintext_credentials: false

# Required. Which messages go where.
routes:
  telemetry:
    # Required. The messages that the route takes.
    from:
      # Required. The session to read from.
      session: plant
      # The MQTT session that this one-way route has read from before. The bridge fetches the messages that the broker
      # still has for that old session, and then reports `removable`. Example; by default there is none.
      # moved_from: old-plant
      # Required. Topic filters. A message that matches several of them is taken once. Write shared subscriptions as
      # $share/<group>/<filter>.
      topics: ["sensors/#", "alarms/+/state"]
      # The route does not take messages that match one of these filters. Without this field, there are no exceptions.
      except: ["sensors/test/#"]
      # The highest QoS with which messages reach the bridge: 0, 1 or 2. For QoS 2 from end to end, set 2.
      qos: 1
      # true: the broker does not send this route the messages that its own session publishes, which are the status and
      # the messages of other routes. Routes in opposite directions get this option without the field. The option needs
      # a session with one connection, and does not work with a shared subscription. On MQTT 3.1.1, it needs the bridge
      # bit. All routes with these topics have to set it.
      no_local: false
      # After a subscription, the broker sends all retained messages that match. With `auto`, only a destination that
      # keeps a state gets them, and the bridge fetches those that have changed while it was disconnected.
      # `forward` sends them to each destination, but fetches none after a gap. `always` sends all of them with each
      # connection. `skip` leaves them out. In each case, the bridge forwards those that are published later.
      retained_replays: auto

    # forward   from the source to the destinations
    # both      also back, as the route telemetry-back with the binding `back`. This needs exactly one binding, without
    #           `topic`, and MQTT on both sides. The way back removes add_prefix and adds strip_prefix
    direction: forward

    # With `direction: both`: the session whose broker decides the order of retained messages, so that both sides may
    # write the same topic. That session needs MQTT 5. If several bridges connect to one central broker, each must name
    # its session to that broker.
    # ordered_by: cloud

    # When the bridge acknowledges a message to the source:
    #   store_and_forward    when each destination has accepted the message, or it is on disk for that destination
    #   outbox               when the message is on disk for each destination
    delivery: store_and_forward

    # Where a message has the value by which `mqtt-bridge find --key` finds it: the name of a header (in MQTT 5: a user
    # property), or a field of the received payload. The trail records this value. Example; by default there is none.
    trail_key: .order.id

    # `off` keeps the messages of this route out of the archive. To archive this route although the file has no section
    # `archive` at the top, write such a section here.
    # archive: off

    # true: the route unsubscribes and delivers what waits. Delete it when the bridge reports `removable`.
    retired: false

    # What is done to each message before it is stored, in this order: filter, transform, decode, aggregate, alarm and
    # more; see docs/src/steps.md. A message on which a step fails becomes a dead letter. Example; by default there are none.
    steps:
      - filter: '.temp != null'

    # Required. Where the messages go. Each binding has its own queue and its own order.
    bindings:
      cloud:
        # Required. The session to publish to.
        session: cloud

        # Like the steps of the route, but only for this binding. They run after those of the route. Example.
        steps:
          - on_change: { deadband: 2, heartbeat: 10m }

        # The topic to publish to. Levels count from 0. For the topic sensors/boiler/1:
        #   {topic}        is sensors/boiler/1
        #   {topic[1]}     is boiler
        #   {topic[1..]}   is boiler/1
        #   {topic[..2]}   is sensors/boiler
        #   {session} and {route} are the names of the source session and of this route
        #   {header[unit]} is a header, {.meta.site} a value of the payload; see docs/src/templates.md
        #   {topic|replace('/', '.')} is sensors.boiler.1
        #   {{ and }}      are braces
        # If a message does not have a level or a value that is used here, it becomes a dead letter.
        topic: "{topic}"

        # The QoS to publish with: 0, 1, 2, or
        #   keep    that of the received message, but at least 1 if it is retained
        #   auto    like keep, but QoS 0 becomes 1 as long as the send window keeps up. So a refusal is seen, and a lost
        #           connection loses nothing
        qos: auto

        # The retain flag: keep (that of the received message), always or never.
        retain: keep

        # How many messages of this binding may be unanswered at a time. The default is that of the session. After a lost
        # connection, the bridge sends the unanswered messages again, so a subscriber may see 1 2 3 2 3. With 1, only the
        # last message can come again.
        max_in_flight: 100

        # How many messages may wait, and what happens when the queue is full:
        #   backpressure    the bridge takes nothing more from the source until there is room
        #   drop_oldest     the oldest waiting message is dropped and counted
        #   drop_newest     the new message is dropped and counted
        # Without `max_entries` and `max_bytes`, only the budgets in `limits` apply. With `store.postgres`, the default of
        # `max_bytes` is 1 GiB.
        queue:
          max_entries: 1000000
          max_bytes: 1 GiB
          on_full: backpressure
          # Messages that have waited longer in the bridge expire (see `on_expired`). The wait at the source does not count.
          # With `store.postgres`, they leave the queue only
          # when the destination is connected again, or when a new message needs their room. Without this field there is no
          # limit.
          max_age: 7d
          # What happens to a message that was received with QoS 0, if the destination is not connected:
          #   keep    it waits like every other message
          #   drop    it is dropped and counted, so that old commands do not arrive late. Retained messages still wait
          qos0: keep
          # Which of the waiting messages of one key are kept. The key is the topic at the destination, or the result of
          # `order_by`.
          #   all       each message is sent
          #   newest    a waiting message is dropped and counted when a newer one of its key arrives
          keep: all

        # A message from the queue that the broker refuses as not authorized is deferred: the bridge retries it for a
        # while, because the access rules may change. Newer messages of the same topic in the queue wait behind it, but a
        # message that has just arrived is sent at once. When there is no room for more, a message becomes a dead letter
        # at once. Without `max_entries` and `max_bytes`, only the budgets apply.
        deferred:
          # For how long, and how often, the bridge retries.
          window: 15m
          retry_interval: 2m
          max_entries: 1000000
          max_bytes: 1 GiB

        # How many dead letters are kept, and what happens when there is no room for more. Without `max_entries` and
        # `max_bytes`, they may use half of the room of the binding.
        #   discard_commonest   the commonest reason gives up its newest, which is counted
        #   discard_newest      new ones are counted, and not kept
        #   hold                new ones are held in memory, and not acknowledged, until there is room
        dead_letters:
          max_entries: 1000000
          max_bytes: 1 GiB
          on_full: discard_commonest

        # What happens to a message that has expired while it waited: drop or dead_letter.
        on_expired: drop

        # The id of the binding. Its queue is stored under this id and the id of the session. The default is
        # route/binding. To rename the binding or its route, keep the old names here.
        id: telemetry/cloud

        # true: the binding takes nothing new and delivers what waits. Delete it when the bridge reports `removable`.
        retired: false

        # How waiting messages are sent after an outage, for a destination that cannot accept all of them at once.
        catch_up:
          # The highest rate for messages that have waited for more than a few seconds. Without this field there is no
          # limit. With oldest_first, the rate must be higher than the rate of new messages, or the queue never becomes
          # empty.
          rate: 500/s
          # oldest_first: new messages are sent after the waiting ones.
          # live_first: new messages are sent at once, except retained ones, and the waiting ones in between.
          order: oldest_first

        # How often a message may pass bindings with this setting. This ends a loop across several bridges, if at least one
        # of them has the setting. The count is in the user property `bridge-hops`, so every connection on the way needs
        # MQTT 5. Without this field, a message becomes a dead letter when it returns to a binding that has sent it.
        max_hops: 8

        # How often the destination may fail on a message without a verdict, as an HTTP server does with 500. After this
        # many failures, the message becomes a dead letter. A failure counts only if the destination accepts other
        # messages meanwhile, because the whole server may be down otherwise. An MQTT broker never fails like this.
        max_attempts: 10

        # Example. Headers for each message; in MQTT 5 they are user properties. The values are templates like `topic`.
        # An empty value removes the header.
        headers: { origin: "{session}" }

        # Example. The headers of a message that reach the destination. A `*` at the end of a name stands for any text.
        # The default is none if the source or the destination is HTTP, and else all.
        forward_headers: [unit, "x-device-*"]

        # The header for the message id, so that receivers can drop duplicates. "" means none. The default is
        # bridge-message-id, and none for MQTT.
        id_header: message-id

  # Example of a second route.
  alarms:
    from: { session: plant, topics: ["alarms/#"] }
    # The longest usual time between two messages. If the route receives nothing for longer, the bridge reports the
    # condition `route_silent`. Default: no check.
    expect_every: 15m
    bindings:
      cloud:
        session: cloud
        # Instead of `topic`: whole levels to remove from the beginning, and to add there. Example. Every filter of the
        # route must begin with strip_prefix.
        strip_prefix: "alarms/"
        add_prefix: "plants/7/alarms/"
        # Example; by default each message is published by itself. Packs and compresses the messages into bundles, for a
        # metered line. A bridge at the other end unpacks them.
        batch:
          # The default is bundles/<name of the route>.
          topic: bundles/plant-7
          # A bundle is sent when it has `max_messages` messages, or `max_bytes` before compression, or when its first
          # message has waited for `linger`.
          max_messages: 1000
          max_bytes: 512 KiB
          linger: 10ms

  # Example of a route that unpacks the bundles of another bridge.
  recipes:
    from:
      session: plant
      topics: ["bundles/office"]
      # With this field, the messages of `topics` are bundles. The route takes those messages inside them that match one of
      # these filters.
      unpack: ["recipes/#"]
    bindings:
      cloud:
        session: cloud

# Tests of the steps, each with a name. `mqtt-bridge check` runs them. Example; by default there are none.
# tests:
#   small-changes:
#     # The time at which the test begins. Set it near the times in the payloads.
#     start: 2026-01-01T00:00:00Z
#     # Required. The messages, in the order of their arrival.
#     messages:
#       - topic: sensors/boiler
#         payload: '{"temp": 20}'
#         headers: { unit: celsius }
#         retain: false
#         # The time since the message before.
#         after: 0s
#       - { topic: sensors/boiler, payload_base64: eyJ0ZW1wIjogMjAuMX0= }
#     # The time that passes after the last message.
#     wait: 0s
#     # Required. All messages that a binding sends, in their order. In place of a section, you can write only the
#     # payload of a message, or only the reason of a dead letter.
#     expect:
#       telemetry/cloud:
#         - { payload: '{"temp": 20}', topic: sensors/boiler, headers: { unit: celsius }, columns: {}, at: 0s }
