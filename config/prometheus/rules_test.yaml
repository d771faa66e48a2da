# Tests of the alert rules: promtool test rules rules_test.yaml
#
# Each test has a bridge for which the alert has to fire, and the most similar ones for which it must not. `exp_alerts`
# lists all alerts of that name, so any other alert is an error. There is one value a minute: `1x9` means ten times 1.

rule_files: [rules.yaml]
evaluation_interval: 30s

tests:
  - name: a healthy pair has no alert, also when one replica restarts
    interval: 1m
    input_series:
      - { series: 'up{job="bridge", instance="a:9090"}', values: 1x30 0 1x60 }
      - { series: 'up{job="bridge", instance="b:9090"}', values: 1x92 }
      - { series: 'process_start_time_seconds{job="bridge", instance="a:9090"}', values: 100x30 stale 1900x60 }
      - { series: 'process_start_time_seconds{job="bridge", instance="b:9090"}', values: 100x92 }
      - { series: 'bridge_build_info{job="bridge", instance="a:9090", bridge="plant-7", version="1.0.0"}', values: 1x30 stale }
      - { series: 'bridge_build_info{job="bridge", instance="a:9090", bridge="plant-7", version="1.0.1"}', values: _x31 1x60 }
      - { series: 'bridge_build_info{job="bridge", instance="b:9090", bridge="plant-7", version="1.0.0"}', values: 1x92 }
      - { series: 'bridge_lease_held{job="bridge", instance="a:9090"}', values: 1x30 stale 0x60 }
      - { series: 'bridge_lease_held{job="bridge", instance="b:9090"}', values: 0x30 1x61 }
      - { series: 'bridge_session_connected{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 1x30 stale 0x60 }
      - { series: 'bridge_session_connected{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 0x30 1x61 }
      - { series: 'bridge_session_connected{job="bridge", instance="a:9090", session="cloud", role="writer"}', values: 1x30 stale 0 1x59 }
      - { series: 'bridge_session_connected{job="bridge", instance="b:9090", session="cloud", role="writer"}', values: 1x92 }
      - { series: 'bridge_session_connect_failures_total{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 2x30 stale 0x60 }
      - { series: 'bridge_session_refused_subscriptions{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_session_lost_total{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_session_dropped_total{reason="too_large", job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_session_takeover_total{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_session_collision_suspected_total{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_queue_blocked{job="bridge", instance="a:9090", route="telemetry", binding="cloud"}', values: 0x30 stale 1 0x59 }
      - { series: 'bridge_queue_oldest_age_seconds{job="bridge", instance="a:9090", route="telemetry", binding="cloud"}', values: 0x30 stale 70 0x59 }
      - { series: 'bridge_dead_letters_held{job="bridge", instance="a:9090", route="telemetry", binding="cloud"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_binding_paused{job="bridge", instance="a:9090", route="telemetry", binding="cloud"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_journal_full{job="bridge", instance="a:9090"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_journal_free_bytes{job="bridge", instance="a:9090"}', values: 3e9x30 stale 3e9x60 }
      - { series: 'bridge_journal_disk_bytes{job="bridge", instance="a:9090"}', values: 2e10x30 stale 2e10x60 }
      - { series: 'bridge_journal_write_failures_total{job="bridge", instance="a:9090"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_journal_lost_records{job="bridge", instance="a:9090"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_journal_new_damage{job="bridge", instance="a:9090"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_database_failed{job="bridge", instance="a:9090"}', values: 0x30 stale 0x60 }
      - { series: 'bridge_config_last_reload_successful{job="bridge", instance="a:9090"}', values: 1x30 stale 1x60 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[90m])', eval_time: 90m, exp_samples: [] }

  - name: BridgeDown
    interval: 1m
    input_series:
      - { series: 'up{job="bridge", instance="a:9090"}', values: 1 0x9 }
      - { series: 'bridge_build_info{job="bridge", instance="a:9090", bridge="plant-7"}', values: 1 stale }
      # Another program has this port.
      - { series: 'up{job="bridge", instance="c:9090"}', values: _ 1x9 }
      # A restart of one minute, and a target of another job.
      - { series: 'up{job="bridge", instance="b:9090"}', values: 1 0 1x8 }
      - { series: 'bridge_build_info{job="bridge", instance="b:9090", bridge="plant-7"}', values: 1 stale 1x8 }
      - { series: 'up{job="node", instance="a:9100"}', values: 0x10 }
    alert_rule_test:
      - { alertname: BridgeDown, eval_time: 2m30s }
      - alertname: BridgeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090" }
            exp_annotations: { summary: "a:9090 does not answer with the metrics of a bridge", runbook: alerts.md#bridgedown }
          - exp_labels: { severity: page, job: bridge, instance: "c:9090" }
            exp_annotations: { summary: "c:9090 does not answer with the metrics of a bridge", runbook: alerts.md#bridgedown }

  - name: BridgeMissing
    interval: 1m
    input_series:
      # Another bridge gets the address of the vanished one.
      - { series: 'up{job="bridge", instance="a:9090"}', values: 1x20 }
      - { series: 'bridge_build_info{job="bridge", instance="a:9090", bridge="vanished"}', values: 1 stale }
      - { series: 'bridge_build_info{job="bridge", instance="a:9090", bridge="successor"}', values: _ 1x19 }
      # A rollout gives this bridge a new address.
      - { series: 'up{job="bridge", instance="b:9090"}', values: 1 stale }
      - { series: 'bridge_build_info{job="bridge", instance="b:9090", bridge="moved"}', values: 1 stale }
      - { series: 'up{job="bridge", instance="c:9090"}', values: _ _ 1x18 }
      - { series: 'bridge_build_info{job="bridge", instance="c:9090", bridge="moved"}', values: _ _ 1x18 }
      # BridgeDown reports this one.
      - { series: 'up{job="bridge", instance="d:9090"}', values: 1 0x19 }
      - { series: 'bridge_build_info{job="bridge", instance="d:9090", bridge="killed"}', values: 1 stale }
    alert_rule_test:
      - { alertname: BridgeMissing, eval_time: 2m30s }
      - alertname: BridgeMissing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, bridge: vanished }
            exp_annotations: { summary: "Prometheus has no target for the bridge vanished", runbook: alerts.md#bridgemissing }

  - name: BridgeMissing, if the job has another name
    interval: 1m
    input_series:
      - { series: 'up{job="mqtt", instance="a:9090"}', values: 1x9 }
      - { series: 'bridge_build_info{job="mqtt", instance="a:9090", bridge="plant-7"}', values: 1x9 }
    alert_rule_test:
      - alertname: BridgeMissing
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge }
            exp_annotations: { summary: "Prometheus has no target for the job `bridge`", runbook: alerts.md#bridgemissing }

  - name: BridgeSessionDown
    interval: 1m
    input_series:
      - { series: 'bridge_session_connected{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x20 }
      # The broker was unavailable for four minutes.
      - { series: 'bridge_session_connected{job="bridge", instance="a:9090", session="cloud", role="writer"}', values: 0x3 1x16 }
    alert_rule_test:
      - { alertname: BridgeSessionDown, eval_time: 4m30s }
      - alertname: BridgeSessionDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", session: plant, role: reader }
            exp_annotations:
              summary: Session plant (reader) of a:9090 has no connection
              runbook: alerts.md#bridgesessiondown

  - name: BridgeSessionDown on a standby is only for sessions that are not exclusive
    interval: 1m
    input_series:
      - { series: 'bridge_lease_held{job="bridge", instance="a:9090"}', values: 1x20 }
      - { series: 'bridge_lease_held{job="bridge", instance="b:9090"}', values: 0x20 }
      # The exclusive session.
      - { series: 'bridge_session_connected{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 1x20 }
      - { series: 'bridge_session_connected{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 0x20 }
      - { series: 'bridge_session_connect_failures_total{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 4x20 }
      # A session that each replica has for itself.
      - { series: 'bridge_session_connected{job="bridge", instance="b:9090", session="cloud", role="writer"}', values: 0x20 }
      - { series: 'bridge_session_connect_failures_total{job="bridge", instance="b:9090", session="cloud", role="writer"}', values: 0+1x20 }
    alert_rule_test:
      - alertname: BridgeSessionDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "b:9090", session: cloud, role: writer }
            exp_annotations:
              summary: Session cloud (writer) of b:9090 has no connection
              runbook: alerts.md#bridgesessiondown

  - name: BridgeSubscriptionRefused
    interval: 1m
    input_series:
      - { series: 'bridge_session_refused_subscriptions{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 1x10 }
      - { series: 'bridge_session_connected{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 1x10 }
      - { series: 'bridge_lease_held{job="bridge", instance="a:9090"}', values: 1x10 }
      # This replica was active before, and is on standby now.
      - { series: 'bridge_session_refused_subscriptions{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 1x10 }
      - { series: 'bridge_session_connected{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 0x10 }
      - { series: 'bridge_lease_held{job="bridge", instance="b:9090"}', values: 0x10 }
    alert_rule_test:
      - { alertname: BridgeSubscriptionRefused, eval_time: 1m30s }
      - alertname: BridgeSubscriptionRefused
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", session: plant, role: reader }
            exp_annotations:
              summary: "Session plant of a:9090: the broker refuses 1 of its topic filters"
              runbook: alerts.md#bridgesubscriptionrefused

  - name: BridgeQueueBlocked
    interval: 1m
    input_series:
      # The destination does not answer the message, so the bridge reconnects again and again.
      - { series: 'bridge_queue_blocked{job="bridge", instance="a:9090", route="telemetry", binding="cloud"}', values: 1x30 }
      - { series: 'bridge_session_connected{job="bridge", instance="a:9090", session="cloud", role="writer"}', values: 1 1 0 1 1 0 1 1 0 1x20 }
      # The destination has no connection any more.
      - { series: 'bridge_queue_blocked{job="bridge", instance="b:9090", route="telemetry", binding="cloud"}', values: 0x4 1x25 }
      - { series: 'bridge_session_connected{job="bridge", instance="b:9090", session="cloud", role="writer"}', values: 1x4 0x25 }
      - { series: 'bridge_session_connected{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 1x30 }
    alert_rule_test:
      - { alertname: BridgeQueueBlocked, eval_time: 4m30s }
      - &blocked
        alertname: BridgeQueueBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", route: telemetry, binding: cloud }
            exp_annotations:
              summary: telemetry/cloud of a:9090 cannot send the first message of its queue
              runbook: alerts.md#bridgequeueblocked
      - { <<: *blocked, eval_time: 10m }
      - { <<: *blocked, eval_time: 10m30s }
      - { <<: *blocked, eval_time: 20m }

  - name: BridgeMessagesStopped
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="source_held_up", severity="critical"}', values: 1x20 }
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="dead_letters", severity="warning"}', values: 1x20 }
      # It has ended after a minute.
      - { series: 'bridge_conditions{job="bridge", instance="b:9090", type="source_held_up", severity="critical"}', values: 1 0x20 }
    alert_rule_test:
      - { alertname: BridgeMessagesStopped, eval_time: 1m30s }
      - alertname: BridgeMessagesStopped
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", type: source_held_up }
            exp_annotations:
              summary: "Messages do not move at a:9090: source_held_up"
              runbook: alerts.md#bridgemessagesstopped

  - name: BridgeQueueFull
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="queue_full", severity="critical"}', values: 1x20 }
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="dead_letters", severity="warning"}', values: 1x20 }
      # It has ended after a minute.
      - { series: 'bridge_conditions{job="bridge", instance="b:9090", type="queue_full", severity="critical"}', values: 1 0x20 }
    alert_rule_test:
      - { alertname: BridgeQueueFull, eval_time: 1m30s }
      - alertname: BridgeQueueFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", type: queue_full }
            exp_annotations:
              summary: "A queue of a:9090 is full"
              runbook: alerts.md#bridgequeuefull

  - name: BridgeQueueUnattended
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="queue_orphaned", severity="warning"}', values: 1x20 }
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="dead_letters", severity="warning"}', values: 1x20 }
      # It has ended after a minute.
      - { series: 'bridge_conditions{job="bridge", instance="b:9090", type="queue_orphaned", severity="warning"}', values: 1 0x20 }
    alert_rule_test:
      - { alertname: BridgeQueueUnattended, eval_time: 14m30s }
      - alertname: BridgeQueueUnattended
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", type: queue_orphaned }
            exp_annotations:
              summary: "Messages wait at a:9090, and nobody sends them: queue_orphaned"
              runbook: alerts.md#bridgequeueunattended

  - name: BridgeMemberAway
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="member_away", severity="warning"}', values: 1x20 }
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="leaving", severity="info"}', values: 1x20 }
      # It has ended after a minute.
      - { series: 'bridge_conditions{job="bridge", instance="b:9090", type="member_away", severity="warning"}', values: 1 0x20 }
    alert_rule_test:
      - { alertname: BridgeMemberAway, eval_time: 1m30s }
      - alertname: BridgeMemberAway
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", type: member_away }
            exp_annotations:
              summary: "a:9090 reports that another replica is away, and the broker keeps its share of the messages"
              runbook: alerts.md#bridgememberaway

  - name: BridgeQueueOld
    interval: 1m
    input_series:
      - { series: 'bridge_queue_oldest_age_seconds{job="bridge", instance="a:9090", route="telemetry", binding="cloud"}', values: 0+60x40 }
      # This queue is long, but it moves.
      - { series: 'bridge_queue_oldest_age_seconds{job="bridge", instance="a:9090", route="alarms", binding="cloud"}', values: 900x40 }
    alert_rule_test:
      - { alertname: BridgeQueueOld, eval_time: 20m30s }
      - alertname: BridgeQueueOld
        eval_time: 21m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", route: telemetry, binding: cloud }
            exp_annotations:
              summary: telemetry/cloud of a:9090 has a message that has waited for 21m 0s
              runbook: alerts.md#bridgequeueold

  - name: BridgeDeadLetters
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="bridge", instance="a:9090"}', values: 100x90 }
      # The first dead letter with this reason: there was no time series before.
      - { series: 'bridge_queue_dead_lettered_total{job="bridge", instance="a:9090", route="telemetry", binding="cloud", reason="not_authorized"}', values: _x40 1x50 }
      # Old dead letters. One scrape has failed.
      - { series: 'bridge_queue_dead_lettered_total{job="bridge", instance="a:9090", route="telemetry", binding="cloud", reason="expired"}', values: 3x30 stale 3x59 }
    alert_rule_test:
      - { alertname: BridgeDeadLetters, eval_time: 39m30s }
      - &dead
        alertname: BridgeDeadLetters
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", route: telemetry, binding: cloud, reason: not_authorized }
            exp_annotations:
              summary: "telemetry/cloud of a:9090 has new dead letters: not_authorized"
              runbook: alerts.md#bridgedeadletters
      - { <<: *dead, eval_time: 41m }
      - { <<: *dead, eval_time: 49m30s }
      - { alertname: BridgeDeadLetters, eval_time: 50m }

  - name: BridgeDeadLetters after a restart
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="bridge", instance="a:9090"}', values: 100x40 stale 2500x60 }
      # One dead letter before the restart, and another one 13 minutes after it.
      - { series: 'bridge_queue_dead_lettered_total{job="bridge", instance="a:9090", route="telemetry", binding="cloud", reason="not_authorized"}', values: 1x40 stale _x12 1x47 }
      # Dead letters only before the restart.
      - { series: 'bridge_queue_dead_lettered_total{job="bridge", instance="a:9090", route="alarms", binding="cloud", reason="not_authorized"}', values: 7x40 stale }
    alert_rule_test:
      - { alertname: BridgeDeadLetters, eval_time: 40m }
      - { alertname: BridgeDeadLetters, eval_time: 53m }
      - { <<: *dead, eval_time: 54m }
      - { <<: *dead, eval_time: 63m30s }
      - { alertname: BridgeDeadLetters, eval_time: 65m }

  - name: BridgeDeadLettersFull
    interval: 1m
    input_series:
      - { series: 'bridge_dead_letters_held{job="bridge", instance="a:9090", route="telemetry", binding="cloud"}', values: 1x10 }
      # Many dead letters, but each of them is kept.
      - { series: 'bridge_dead_letters_held{job="bridge", instance="a:9090", route="alarms", binding="cloud"}', values: 0x10 }
      - { series: 'bridge_dead_letters{job="bridge", instance="a:9090", route="alarms", binding="cloud"}', values: 10000x10 }
    alert_rule_test:
      - { alertname: BridgeDeadLettersFull, eval_time: 4m30s }
      - alertname: BridgeDeadLettersFull
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", route: telemetry, binding: cloud }
            exp_annotations:
              summary: telemetry/cloud of a:9090 cannot keep refused messages as dead letters
              runbook: alerts.md#bridgedeadlettersfull

  - name: BridgeRetainedRecordsFull
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="retained_records_full", severity="warning"}', values: 0x5 1x10 }
    alert_rule_test:
      - { alertname: BridgeRetainedRecordsFull, eval_time: 3m }
      - alertname: BridgeRetainedRecordsFull
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090" }
            exp_annotations:
              summary: "a:9090 has more retained topics than its memory budget has room for"
              runbook: alerts.md#bridgeretainedrecordsfull

  - name: BridgeRetainedDiffers
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="retained_differs", severity="warning"}', values: 0x5 1x20 }
    alert_rule_test:
      - { alertname: BridgeRetainedDiffers, eval_time: 15m }
      - alertname: BridgeRetainedDiffers
        eval_time: 23m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090" }
            exp_annotations:
              summary: "a:9090 connects brokers whose retained messages differ"
              runbook: alerts.md#bridgeretaineddiffers

  - name: BridgeWrongClock
    interval: 1m
    input_series:
      # A device that has just started, and later one that stays wrong.
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="wrong_clock", severity="warning"}', values: 1x5 0x13 1x30 }
    alert_rule_test:
      - { alertname: BridgeWrongClock, eval_time: 30m }
      - alertname: BridgeWrongClock
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090" }
            exp_annotations:
              summary: "a:9090 or some of its devices have a wrong clock"
              runbook: alerts.md#bridgewrongclock

  - name: BridgeMessagesDropped
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="bridge", instance="a:9090"}', values: 100x90 }
      # The first message that this policy drops.
      - { series: 'bridge_dropped_total{job="bridge", instance="a:9090", route="telemetry", binding="cloud", policy="drop_oldest"}', values: _x40 1x50 }
      # Messages were dropped long ago.
      - { series: 'bridge_dropped_total{job="bridge", instance="a:9090", route="telemetry", binding="cloud", policy="expired"}', values: 500x90 }
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="messages_unrouted", severity="warning"}', values: 0x59 1x10 0x20 }
    alert_rule_test:
      - { alertname: BridgeMessagesDropped, eval_time: 39m30s }
      - alertname: BridgeMessagesDropped
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", route: telemetry, binding: cloud, policy: drop_oldest }
            exp_annotations:
              summary: "telemetry/cloud of a:9090 drops messages: drop_oldest"
              runbook: alerts.md#bridgemessagesdropped
      - { alertname: BridgeMessagesDropped, eval_time: 50m }
      - alertname: BridgeMessagesDropped
        eval_time: 60m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", policy: unrouted }
            exp_annotations:
              summary: "a:9090 drops messages: unrouted"
              runbook: alerts.md#bridgemessagesdropped

  - name: BridgeMessagesLostAtDestination
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="bridge", instance="a:9090"}', values: 100x200 }
      - { series: 'bridge_session_destination_dropped_total{job="bridge", instance="a:9090", session="cloud", role="writer"}', values: 0x69 861x130 }
    alert_rule_test:
      - { alertname: BridgeMessagesLostAtDestination, eval_time: 69m30s }
      - alertname: BridgeMessagesLostAtDestination
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", session: cloud, role: writer }
            exp_annotations:
              summary: Destination cloud of a:9090 has dropped messages during a backlog
              runbook: alerts.md#bridgemessageslostatdestination
      - { alertname: BridgeMessagesLostAtDestination, eval_time: 140m }

  - name: BridgeMessagesLostAtSource
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="bridge", instance="a:9090"}', values: 100x200 }
      - { series: 'bridge_session_lost_total{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x69 1x130 }
      # Lost long ago.
      - { series: 'bridge_session_lost_total{job="bridge", instance="a:9090", session="alarms", role="reader"}', values: 2x200 }
      - { series: 'bridge_session_dropped_total{reason="too_large", job="bridge", instance="a:9090", session="alarms", role="reader"}', values: 5x189 6x10 }
      # This bridge was offline for two hours. Meanwhile, the broker has deleted its session. That has happened before, too.
      - { series: 'process_start_time_seconds{job="bridge", instance="b:9090"}', values: 100x59 stale _x129 11460x10 }
      - { series: 'bridge_session_lost_total{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 1x59 stale _x129 1x10 }
    alert_rule_test:
      - { alertname: BridgeMessagesLostAtSource, eval_time: 69m30s }
      - alertname: BridgeMessagesLostAtSource
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", session: plant, role: reader }
            exp_annotations:
              summary: Session plant of a:9090 has lost messages before the bridge could take them
              runbook: alerts.md#bridgemessageslostatsource
      - { alertname: BridgeMessagesLostAtSource, eval_time: 189m30s }
      - alertname: BridgeMessagesLostAtSource
        eval_time: 192m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", session: alarms, role: reader, reason: too_large }
            exp_annotations:
              summary: Session alarms of a:9090 has lost messages before the bridge could take them
              runbook: alerts.md#bridgemessageslostatsource
          - exp_labels: { severity: ticket, job: bridge, instance: "b:9090", session: plant, role: reader }
            exp_annotations:
              summary: Session plant of b:9090 has lost messages before the bridge could take them
              runbook: alerts.md#bridgemessageslostatsource

  - name: BridgeMessagesLostAtSource for messages of QoS 0
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="bridge", instance="a:9090"}', values: 100x200 }
      - { series: 'bridge_session_dropped_total{reason="qos0_overflow", job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x69 40x130 }
    alert_rule_test:
      - { alertname: BridgeMessagesLostAtSource, eval_time: 69m30s }
      - alertname: BridgeMessagesLostAtSource
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", session: plant, role: reader, reason: qos0_overflow }
            exp_annotations:
              summary: Session plant of a:9090 has lost messages before the bridge could take them
              runbook: alerts.md#bridgemessageslostatsource
      - { alertname: BridgeMessagesLostAtSource, eval_time: 140m }

  - name: BridgeClientIdTaken
    interval: 1m
    input_series:
      - { series: 'bridge_session_takeover_total{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x20 1 2 2x20 }
      - { series: 'bridge_session_collision_suspected_total{job="bridge", instance="a:9090", session="plant", role="reader"}', values: 0x22 1x20 }
      # Two new instances started before the old ones had stopped.
      - { series: 'bridge_session_takeover_total{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 0x20 1 2 2x20 }
      - { series: 'bridge_session_collision_suspected_total{job="bridge", instance="b:9090", session="plant", role="reader"}', values: 0x43 }
    alert_rule_test:
      - { alertname: BridgeClientIdTaken, eval_time: 22m30s }
      - &taken
        alertname: BridgeClientIdTaken
        eval_time: 23m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", session: plant, role: reader }
            exp_annotations:
              summary: The line of session plant (reader) of a:9090 breaks again and again, or another client uses its client id
              runbook: alerts.md#bridgeclientidtaken
      - { <<: *taken, eval_time: 30m30s }

  - name: BridgeDiskAlmostFull
    interval: 1m
    input_series:
      - { series: 'bridge_journal_free_bytes{job="bridge", instance="a:9090"}', values: 2147483648 1073741824x10 }
      - { series: 'bridge_journal_disk_bytes{job="bridge", instance="a:9090"}', values: 16e9x11 }
      # A small disk with enough space, and a large one.
      - { series: 'bridge_journal_free_bytes{job="bridge", instance="b:9090"}', values: 1e8x11 }
      - { series: 'bridge_journal_disk_bytes{job="bridge", instance="b:9090"}', values: 5e8x11 }
      - { series: 'bridge_journal_free_bytes{job="bridge", instance="c:9090"}', values: 2e10x11 }
      - { series: 'bridge_journal_disk_bytes{job="bridge", instance="c:9090"}', values: 4e12x11 }
    alert_rule_test:
      - { alertname: BridgeDiskAlmostFull, eval_time: 5m30s }
      - alertname: BridgeDiskAlmostFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090" }
            exp_annotations:
              summary: The disk of a:9090 has only 1GiB left
              runbook: alerts.md#bridgediskalmostfull

  - name: BridgeDiskFull
    interval: 1m
    input_series:
      - { series: 'bridge_journal_full{job="bridge", instance="a:9090"}', values: 1x10 }
      # Writes fail for another reason.
      - { series: 'bridge_journal_full{job="bridge", instance="b:9090"}', values: 0x10 }
      - { series: 'bridge_journal_write_failures_total{job="bridge", instance="b:9090"}', values: 0+5x10 }
    alert_rule_test:
      - { alertname: BridgeDiskFull, eval_time: 30s }
      - alertname: BridgeDiskFull
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090" }
            exp_annotations: { summary: "The disk of a:9090 is full", runbook: alerts.md#bridgediskfull }

  - name: BridgeDiskFails
    interval: 1m
    input_series:
      - { series: 'bridge_journal_write_failures_total{job="bridge", instance="a:9090"}', values: 0x10 1x30 }
      - { series: 'bridge_journal_full{job="bridge", instance="a:9090"}', values: 0x40 }
      # The disk is full for five minutes, and then has space again.
      - { series: 'bridge_journal_write_failures_total{job="bridge", instance="b:9090"}', values: 0x10 9 20 31 42 55 60x30 }
      - { series: 'bridge_journal_full{job="bridge", instance="b:9090"}', values: 0x10 1x4 0x30 }
      # Writes failed long ago.
      - { series: 'bridge_journal_write_failures_total{job="bridge", instance="c:9090"}', values: 7x40 }
    alert_rule_test:
      - { alertname: BridgeDiskFails, eval_time: 10m30s }
      - &fails
        alertname: BridgeDiskFails
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090" }
            exp_annotations:
              summary: The disk of a:9090 has failed to write, or has damaged records
              runbook: alerts.md#bridgediskfails
      - { <<: *fails, eval_time: 17m }
      - { alertname: BridgeDiskFails, eval_time: 22m }
      - { alertname: BridgeDiskFails, eval_time: 26m }

  - name: BridgeDiskFails for records that were damaged at the start
    interval: 1m
    input_series:
      - { series: 'bridge_journal_lost_records{job="bridge", instance="a:9090"}', values: 1x5 }
      - { series: 'bridge_journal_new_damage{job="bridge", instance="a:9090"}', values: 1x5 }
      - { series: 'bridge_journal_lost_records{job="bridge", instance="b:9090"}', values: 0x5 }
      - { series: 'bridge_journal_new_damage{job="bridge", instance="b:9090"}', values: 0x5 }
    alert_rule_test:
      - { <<: *fails, eval_time: 0m }

  - name: BridgeDiskFails for a database that went back in time
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="store_damaged", severity="warning"}', values: 1x5 0x5 }
    alert_rule_test:
      - { <<: *fails, eval_time: 0m }
      - { alertname: BridgeDiskFails, eval_time: 8m }

  - name: BridgeDatabaseFails
    interval: 1m
    input_series:
      - { series: 'bridge_database_failed{job="bridge", instance="a:9090"}', values: 0 1x10 }
      # The database was restarted.
      - { series: 'bridge_database_failed{job="bridge", instance="b:9090"}', values: 0 1x3 0x7 }
    alert_rule_test:
      - { alertname: BridgeDatabaseFails, eval_time: 5m30s }
      - alertname: BridgeDatabaseFails
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090" }
            exp_annotations:
              summary: "a:9090 cannot use the database with its queue"
              runbook: alerts.md#bridgedatabasefails

  - name: BridgeNoActiveReplica
    interval: 1m
    input_series:
      - { series: 'bridge_build_info{job="bridge", instance="a:9090", bridge="plant-7", version="1.0.0"}', values: 1x10 }
      - { series: 'bridge_build_info{job="bridge", instance="b:9090", bridge="plant-7", version="1.0.0"}', values: 1x10 }
      - { series: 'bridge_lease_held{job="bridge", instance="a:9090"}', values: 1 0x9 }
      - { series: 'bridge_lease_held{job="bridge", instance="b:9090"}', values: 0x10 }
      # Another pair, with an active replica.
      - { series: 'bridge_build_info{job="bridge", instance="c:9090", bridge="plant-8", version="1.0.0"}', values: 1x10 }
      - { series: 'bridge_build_info{job="bridge", instance="d:9090", bridge="plant-8", version="1.0.0"}', values: 1x10 }
      - { series: 'bridge_lease_held{job="bridge", instance="c:9090"}', values: 0x10 }
      - { series: 'bridge_lease_held{job="bridge", instance="d:9090"}', values: 1x10 }
      # A bridge without exclusive sessions.
      - { series: 'bridge_build_info{job="bridge", instance="e:9090", bridge="plant-9", version="1.0.0"}', values: 1x10 }
    alert_rule_test:
      - { alertname: BridgeNoActiveReplica, eval_time: 2m30s }
      - alertname: BridgeNoActiveReplica
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, bridge: plant-7 }
            exp_annotations:
              summary: No replica of plant-7 holds the lease, so its exclusive sessions carry nothing
              runbook: alerts.md#bridgenoactivereplica

  - name: BridgeCredentialsNotRenewed
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="credentials_not_renewed", severity="warning"}', values: 0 1x10 }
      # The token server was away for three minutes.
      - { series: 'bridge_conditions{job="bridge", instance="b:9090", type="credentials_not_renewed", severity="warning"}', values: 0 1x2 0x8 }
    alert_rule_test:
      - { alertname: BridgeCredentialsNotRenewed, eval_time: 5m30s }
      - alertname: BridgeCredentialsNotRenewed
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090" }
            exp_annotations:
              summary: "a:9090 cannot renew a password, a token or a certificate; do not restart it"
              runbook: alerts.md#bridgecredentialsnotrenewed

  # The time in these tests begins at 0. 14 days are 1209600 seconds.
  - name: BridgeCertificateEnds
    interval: 1m
    input_series:
      - { series: 'bridge_tls_certificate_expiry_timestamp_seconds{job="bridge", instance="a:9090", field="sessions.cloud.tls.certificate_file", kind="own", session="cloud"}', values: 1209660x10 }
      - { series: 'bridge_tls_certificate_expiry_timestamp_seconds{job="bridge", instance="b:9090", field="lease.crl_file", kind="revocation_list"}', values: 120x10 }
      # A list of one day is no reason for an alert.
      - { series: 'bridge_tls_certificate_expiry_timestamp_seconds{job="bridge", instance="d:9090", field="lease.crl_file", kind="revocation_list"}', values: 86400x10 }
      # This one ends one day later.
      - { series: 'bridge_tls_certificate_expiry_timestamp_seconds{job="bridge", instance="c:9090", field="sessions.cloud.tls.certificate_file", kind="own", session="cloud"}', values: 1296060x10 }
    alert_rule_test:
      - alertname: BridgeCertificateEnds
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "b:9090", field: lease.crl_file, kind: revocation_list }
            exp_annotations:
              summary: A revocation list of lease.crl_file at b:9090 ends in 1m 0s
              runbook: alerts.md#bridgecertificateends
      - alertname: BridgeCertificateEnds
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", field: sessions.cloud.tls.certificate_file, kind: own, session: cloud }
            exp_annotations:
              summary: A certificate (own) of sessions.cloud.tls.certificate_file at a:9090 ends in 13d 23h 59m 0s
              runbook: alerts.md#bridgecertificateends
          - exp_labels: { severity: ticket, job: bridge, instance: "b:9090", field: lease.crl_file, kind: revocation_list }
            exp_annotations:
              summary: A revocation list of lease.crl_file at b:9090 has ended
              runbook: alerts.md#bridgecertificateends

  - name: BridgeChoiceMissing
    interval: 1m
    input_series:
      - { series: 'bridge_conditions{job="bridge", instance="a:9090", type="choice_missing", severity="critical"}', values: 1x5 }
      - { series: 'bridge_conditions{job="bridge", instance="b:9090", type="choice_missing", severity="critical"}', values: 0x5 }
    alert_rule_test:
      - { alertname: BridgeChoiceMissing, eval_time: 30s }
      - alertname: BridgeChoiceMissing
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: page, job: bridge, instance: "a:9090", type: choice_missing }
            exp_annotations:
              summary: The configuration of a:9090 leaves a choice open that has no safe default
              runbook: alerts.md#bridgechoicemissing

  - name: BridgeConfigurationNotApplied
    interval: 1m
    input_series:
      - { series: 'bridge_config_last_reload_successful{job="bridge", instance="a:9090"}', values: 0x10 }
      # The error was corrected after four minutes.
      - { series: 'bridge_config_last_reload_successful{job="bridge", instance="b:9090"}', values: 0x3 1x6 }
    alert_rule_test:
      - { alertname: BridgeConfigurationNotApplied, eval_time: 4m30s }
      - alertname: BridgeConfigurationNotApplied
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090" }
            exp_annotations:
              summary: a:9090 does not use its current configuration file
              runbook: alerts.md#bridgeconfigurationnotapplied

  - name: BridgeBindingPaused
    interval: 1m
    input_series:
      - { series: 'bridge_binding_paused{job="bridge", instance="a:9090", route="telemetry", binding="cloud"}', values: 1x90 }
      # Paused for 50 minutes.
      - { series: 'bridge_binding_paused{job="bridge", instance="a:9090", route="alarms", binding="cloud"}', values: 1x49 0x40 }
    alert_rule_test:
      - { alertname: BridgeBindingPaused, eval_time: 59m30s }
      - alertname: BridgeBindingPaused
        eval_time: 60m
        exp_alerts:
          - exp_labels: { severity: ticket, job: bridge, instance: "a:9090", route: telemetry, binding: cloud }
            exp_annotations:
              summary: telemetry/cloud of a:9090 has been paused for more than an hour
              runbook: alerts.md#bridgebindingpaused
