# Alert rules for Prometheus. docs/src/alerts.md has a runbook for each.
#
#   severity: page     somebody has to act now: messages are lost, or soon will be
#   severity: ticket   somebody has to act within days
#
# The job of the bridge has the name `bridge`; see prometheus.yaml beside this file. rules_test.yaml has the tests.
#
# `increase` misses events: some counters have no time series before their first event, and after a restart a counter can
# have the same value as before. So the rules for refused, dropped and lost messages compare the counter with its value
# some time ago. If the bridge has restarted since then, every event counts as new.

groups:
  - name: bridge
    rules:
      - alert: BridgeDown
        # A target that answers without the metrics of a bridge counts too: its port may be that of another program.
        expr: up{job="bridge"} unless on (job, instance) bridge_build_info
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} does not answer with the metrics of a bridge"
          runbook: alerts.md#bridgedown

      - alert: BridgeMissing
        # A target that leaves the service discovery has no `up` any more. Replicas come and go, so this rule looks for a
        # bridge of the last day that has no target left. Its last line fires while the job has no target at all.
        expr: >-
          group by (job, bridge) (last_over_time(bridge_build_info{job="bridge"}[1d])) unless group by (job, bridge) (
            bridge_build_info or (last_over_time(bridge_build_info[1d]) and on (job, instance) up == 0)
          )
          or on () absent(up{job="bridge"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "Prometheus has no target for {{ if $labels.bridge }}the bridge {{ $labels.bridge }}{{ else }}the job `bridge`{{ end }}"
          runbook: alerts.md#bridgemissing

      - alert: BridgeSessionDown
        # A standby does not connect its exclusive sessions. If it tries to connect a session, the session is not exclusive.
        expr: >-
          bridge_session_connected == 0 unless on (job, instance) bridge_lease_held == 0
          or (bridge_session_connected == 0 and increase(bridge_session_connect_failures_total[3m]) > 0)
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "Session {{ $labels.session }} ({{ $labels.role }}) of {{ $labels.instance }} has no connection"
          runbook: alerts.md#bridgesessiondown

      - alert: BridgeSubscriptionRefused
        # A replica that has lost the lease still shows the last answer of the broker.
        expr: >-
          bridge_session_refused_subscriptions > 0
          unless (bridge_session_connected == 0 and on (job, instance) bridge_lease_held == 0)
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "Session {{ $labels.session }} of {{ $labels.instance }}: the broker refuses {{ $value }} of its topic filters"
          runbook: alerts.md#bridgesubscriptionrefused

      - alert: BridgeQueueBlocked
        # The queue also counts as blocked while its destination has no connection. BridgeSessionDown reports that.
        expr: >-
          bridge_queue_blocked == 1 unless on (job, instance)
          max by (job, instance) (max_over_time(bridge_session_connected{role=~"writer|both"}[5m])) == 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.route }}/{{ $labels.binding }} of {{ $labels.instance }} cannot send the first message of its queue"
          runbook: alerts.md#bridgequeueblocked

      - alert: BridgeMessagesStopped
        expr: sum without (severity) (bridge_conditions{type=~"source_held_up|destination_stalled|destination_refusing|step_failing|step_memory_full|route_silent"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "Messages do not move at {{ $labels.instance }}: {{ $labels.type }}"
          runbook: alerts.md#bridgemessagesstopped

      - alert: BridgeChoiceMissing
        expr: sum without (severity) (bridge_conditions{type="choice_missing"}) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The configuration of {{ $labels.instance }} leaves a choice open that has no safe default"
          runbook: alerts.md#bridgechoicemissing

      - alert: BridgeQueueFull
        expr: sum without (severity) (bridge_conditions{type="queue_full"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "A queue of {{ $labels.instance }} is full"
          runbook: alerts.md#bridgequeuefull

      - alert: BridgeQueueUnattended
        expr: sum without (severity) (bridge_conditions{type=~"queue_orphaned|queue_unattended|session_left_behind"}) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "Messages wait at {{ $labels.instance }}, and nobody sends them: {{ $labels.type }}"
          runbook: alerts.md#bridgequeueunattended

      - alert: BridgeMemberAway
        expr: sum without (severity) (bridge_conditions{type="member_away"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} reports that another replica is away, and the broker keeps its share of the messages"
          runbook: alerts.md#bridgememberaway

      - alert: BridgeQueueOld
        expr: bridge_queue_oldest_age_seconds > 900
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: >-
            {{ $labels.route }}/{{ $labels.binding }} of {{ $labels.instance }} has a message that has waited for
            {{ $value | humanizeDuration }}
          runbook: alerts.md#bridgequeueold

      - alert: BridgeDeadLetters
        expr: >-
          bridge_queue_dead_lettered_total > 0 unless (
            bridge_queue_dead_lettered_total == last_over_time(bridge_queue_dead_lettered_total[10m] offset 10m)
            and on (job, instance) changes(process_start_time_seconds[20m]) == 0
          )
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.route }}/{{ $labels.binding }} of {{ $labels.instance }} has new dead letters: {{ $labels.reason }}"
          runbook: alerts.md#bridgedeadletters

      - alert: BridgeDeadLettersFull
        expr: >-
          bridge_dead_letters_held > 0
          or sum without (policy) (increase(bridge_dead_letter_overflow_total{policy!="hold"}[10m])) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.route }}/{{ $labels.binding }} of {{ $labels.instance }} cannot keep refused messages as dead letters"
          runbook: alerts.md#bridgedeadlettersfull

      - alert: BridgeWrongClock
        expr: sum without (type, severity) (bridge_conditions{type=~"wrong_clock|clock_behind|clock_corrected"}) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} or some of its devices have a wrong clock"
          runbook: alerts.md#bridgewrongclock

      - alert: BridgeRetainedRecordsFull
        expr: sum without (type, severity) (bridge_conditions{type="retained_records_full"}) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has more retained topics than its memory budget has room for"
          runbook: alerts.md#bridgeretainedrecordsfull

      - alert: BridgeRetainedDiffers
        expr: sum without (type, severity) (bridge_conditions{type="retained_differs"}) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} connects brokers whose retained messages differ"
          runbook: alerts.md#bridgeretaineddiffers

      - alert: BridgeMessagesDropped
        expr: >-
          bridge_dropped_total{policy!~"skipped|replaced"} > 0 unless (
            bridge_dropped_total == last_over_time(bridge_dropped_total[10m] offset 10m)
            and on (job, instance) changes(process_start_time_seconds[20m]) == 0
          )
          or label_replace(sum without (type, severity) (bridge_conditions{type="messages_unrouted"}) > 0, "policy", "unrouted", "", "")
        labels: { severity: ticket }
        annotations:
          summary: "{{ if $labels.route }}{{ $labels.route }}/{{ $labels.binding }} of {{ end }}{{ $labels.instance }} drops messages: {{ $labels.policy }}"
          runbook: alerts.md#bridgemessagesdropped

      - alert: BridgeMessagesLostAtSource
        expr: >-
          bridge_session_lost_total > 0 unless (
            bridge_session_lost_total == last_over_time(bridge_session_lost_total[1h] offset 1h)
            and on (job, instance) changes(process_start_time_seconds[2h]) == 0
          )
          or bridge_session_dropped_total > 0 unless (
            bridge_session_dropped_total == last_over_time(bridge_session_dropped_total[1h] offset 1h)
            and on (job, instance) changes(process_start_time_seconds[2h]) == 0
          )
        labels: { severity: ticket }
        annotations:
          summary: "Session {{ $labels.session }} of {{ $labels.instance }} has lost messages before the bridge could take them"
          runbook: alerts.md#bridgemessageslostatsource

      - alert: BridgeMessagesLostAtDestination
        expr: >-
          bridge_session_destination_dropped_total > 0 unless (
            bridge_session_destination_dropped_total == last_over_time(bridge_session_destination_dropped_total[1h] offset 1h)
            and on (job, instance) changes(process_start_time_seconds[2h]) == 0
          )
        labels: { severity: ticket }
        annotations:
          summary: "Destination {{ $labels.session }} of {{ $labels.instance }} has dropped messages during a backlog"
          runbook: alerts.md#bridgemessageslostatdestination

      - alert: BridgeClientIdTaken
        # `increase` is an estimate: it can be a little more than 2 after two events.
        expr: >-
          increase(bridge_session_takeover_total[15m]) + increase(bridge_session_collision_suspected_total[15m]) >= 3
        labels: { severity: page }
        annotations:
          summary: "The line of session {{ $labels.session }} ({{ $labels.role }}) of {{ $labels.instance }} breaks again and again, or another client uses its client id"
          runbook: alerts.md#bridgeclientidtaken

      - alert: BridgeDiskAlmostFull
        # A tenth of a large disk is a lot of space, so the rule also wants less than 5 GB.
        expr: bridge_journal_free_bytes < 5e9 and bridge_journal_free_bytes < 0.1 * bridge_journal_disk_bytes
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B left"
          runbook: alerts.md#bridgediskalmostfull

      - alert: BridgeDiskFull
        expr: bridge_journal_full == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          runbook: alerts.md#bridgediskfull

      - alert: BridgeDiskFails
        # A write that fails because the disk is full does not count, also not in the first minutes with space again.
        expr: >-
          (increase(bridge_journal_write_failures_total[10m]) > 0 unless max_over_time(bridge_journal_full[10m]) == 1)
          or bridge_journal_lost_records > 0 or bridge_journal_new_damage > 0
          or (sum without (type, severity) (bridge_conditions{type="store_damaged"}) > 0 unless bridge_journal_full)
        labels: { severity: page }
        annotations:
          summary: "The disk of {{ $labels.instance }} has failed to write, or has damaged records"
          runbook: alerts.md#bridgediskfails

      - alert: BridgeDatabaseFails
        # This is about the queue in PostgreSQL. BridgeNoActiveReplica reports a lease that cannot be renewed.
        expr: bridge_database_failed == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot use the database with its queue"
          runbook: alerts.md#bridgedatabasefails

      - alert: BridgeNoActiveReplica
        # All replicas of a bridge have the same bridge.id. One job may have several bridges, each with its own lease.
        expr: max by (job, bridge) (bridge_lease_held * on (job, instance) group_left (bridge) bridge_build_info) == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "No replica of {{ $labels.bridge }} holds the lease, so its exclusive sessions carry nothing"
          runbook: alerts.md#bridgenoactivereplica

      - alert: BridgeCredentialsNotRenewed
        expr: sum without (type, severity) (bridge_conditions{type="credentials_not_renewed"}) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot renew a password, a token or a certificate; do not restart it"
          runbook: alerts.md#bridgecredentialsnotrenewed

      - alert: BridgeCertificateEnds
        expr: >-
          bridge_tls_certificate_expiry_timestamp_seconds{kind!="revocation_list"} - time() < 14 * 86400
          or bridge_tls_certificate_expiry_timestamp_seconds - time() < 3600
        labels: { severity: ticket }
        annotations:
          summary: >-
            {{ if eq $labels.kind "revocation_list" }}A revocation list{{ else }}A certificate ({{ $labels.kind }}){{ end }}
            of {{ $labels.field }} at {{ $labels.instance }}
            {{ if gt $value 0.0 }}ends in {{ $value | humanizeDuration }}{{ else }}has ended{{ end }}
          runbook: alerts.md#bridgecertificateends

      - alert: BridgeConfigurationNotApplied
        expr: bridge_config_last_reload_successful == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not use its current configuration file"
          runbook: alerts.md#bridgeconfigurationnotapplied

      - alert: BridgeBindingPaused
        expr: bridge_binding_paused == 1
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.route }}/{{ $labels.binding }} of {{ $labels.instance }} has been paused for more than an hour"
          runbook: alerts.md#bridgebindingpaused
