//! Declared limits and presets, against scripted brokers that enforce the limits of the vendors.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::Duration;

use bridge_testkit::{
    Behaviour, EnforcedLimits, Installation, LimitedBroker, MessageCollector, Mosquitto,
    ProtocolLevel, Proxy, PublishReply, RawPacket, RawPublish, ScriptedBroker, TestConfig,
    number_of, numbered, wait_for,
};
use tokio::time::Instant;

use crate::fixture::{Bridge, BridgeBuilder, TIMEOUT, eventually, json_of, publish, stdout_of};

// These values are written down independently of the presets.
const AWS_IOT: EnforcedLimits = EnforcedLimits {
    rate: 100,
    bandwidth: 512 * 1024,
    discards: true,
    packet_size: 128 * 1024,
    filters: 50,
    filters_per_subscribe: 8,
    connect_interval: Duration::from_secs(1),
    ..EnforcedLimits::NONE
};
const IOT_HUB: EnforcedLimits = EnforcedLimits {
    protocol: Some(ProtocolLevel::V311),
    client_id: Some("gw"),
    rate: 100,
    packet_size: 256 * 1024,
    filters: 5,
    ..EnforcedLimits::NONE
};
const EVENT_GRID: EnforcedLimits = EnforcedLimits {
    rate: 1_000,
    bandwidth: 1_000_000,
    packet_size: 512 * 1024,
    filters: 50,
    filters_per_subscribe: 10,
    subscribe_rate: 5,
    ..EnforcedLimits::NONE
};
const THINGSBOARD: EnforcedLimits = EnforcedLimits {
    rate: 10,
    packet_size: 64 * 1024,
    ..EnforcedLimits::NONE
};

/// The topics of IoT Hub, which the other brokers accept too.
const UP: &str = "devices/gw/messages/events";
const DOWN: &str = "devices/gw/messages/devicebound";
const COMMANDS: u16 = 20;
/// The rate is measured over this time.
const MEASURED: Duration = Duration::from_secs(3);

/// Two routes lead to the cloud, and one with `filters` filters leads back.
fn two_way(preset: &str, urls: [&str; 2], filters: usize) -> BridgeBuilder {
    let [plant, cloud] = urls;
    let filters: Vec<_> = (0..filters).map(|n| format!("{DOWN}/{n}/#")).collect();
    BridgeBuilder::from_yaml(&format!(
        r#"sessions:
  plant: {{ url: "{plant}", client_id: bridge }}
  cloud:
    url: "{cloud}"
    preset: {preset}
    client_id: gw
    reconnect: {{ min: 20ms, max: 200ms }}
    status: {{ topic: {UP}/status }}
routes:
  one:
    from: {{ session: plant, topics: ["one/#"], qos: 2 }}
    bindings: {{ out: {{ session: cloud, topic: "{UP}/{{topic}}" }} }}
  two:
    from: {{ session: plant, topics: ["two/#"], qos: 2 }}
    bindings: {{ out: {{ session: cloud, topic: "{UP}/{{topic}}" }} }}
  down:
    from: {{ session: cloud, topics: {filters:?}, qos: 2 }}
    bindings: {{ out: {{ session: plant, topic: "commands/{{topic[4..]}}" }} }}
"#
    ))
}

/// The highest number of messages per second over [`MEASURED`], without the first ones. The best
/// period counts, so that a busy machine does not fail the test.
fn best_rate(accepted: &[(Instant, RawPublish)]) -> f64 {
    let times: Vec<_> = accepted.iter().map(|(at, _)| *at).collect();
    let counts = (times.len() / 10..times.len())
        .map(|first| times[first..].partition_point(|at| *at < times[first] + MEASURED));
    f64::from(u32::try_from(counts.max().unwrap()).unwrap()) / MEASURED.as_secs_f64()
}

/// Queues five seconds of messages with all QoS and one that is too large. While the bridge sends
/// them, the cloud sends commands. `allowed` is the number of such messages that fit into a second.
async fn carries_a_backlog(preset: &str, limits: EnforcedLimits, size: usize, allowed: u32) {
    let plant = Mosquitto::start().await;
    let cloud = LimitedBroker::start(limits).await;
    let mut line = Proxy::start(cloud.broker.port()).await;
    line.delay(Duration::from_millis(5));
    line.refuse().await;
    let (urls, filters) = ([plant.url(), line.url()], limits.filters.min(50));
    let mut builder = two_way(preset, [&urls[0], &urls[1]], filters);
    if preset == "azure-event-grid" {
        // A source there has to accept that the cloud can delete its session.
        builder = builder.replace(
            "client_id: gw",
            "client_id: gw\n    session_mode: persistent",
        );
    }
    let commands = MessageCollector::start(plant.port(), "commands/#").await;
    let mut bridge = builder.spawn();
    bridge.first_metrics().await;
    eventually("the plant is subscribed", || plant.log().contains("two/#")).await;

    let backlog = u64::from(allowed) * 5;
    let message = |number: u64| {
        let route = if number < backlog / 2 { "one" } else { "two" };
        numbered(route, number, size).qos(u8::try_from(number % 3).unwrap())
    };
    publish(plant.port(), [numbered("one", backlog, limits.packet_size)]).await;
    for first in (0..backlog).step_by(250) {
        let end = backlog.min(first + 250);
        publish(plant.port(), (first..end).map(message)).await;
        bridge
            .until_metric("bridge_queue_depth", &[], end + 1)
            .await;
    }
    line.accept().await;
    eventually("all filters are granted", || {
        cloud.filters().len() == filters || !cloud.violations().is_empty()
    })
    .await;
    for id in 1..=COMMANDS {
        let command = numbered(&format!("{DOWN}/0"), u64::from(id - 1), 64).id(id);
        let command = RawPacket::Publish(command);
        cloud.broker.send_packet_to_all(&command).await;
    }
    commands.until(COMMANDS.into(), TIMEOUT).await;
    bridge.until_metric("bridge_queue_depth", &[], 0).await;
    let dead_letters = stdout_of(&bridge.installation, "dead-letters list DATA --json").await;
    assert!(dead_letters.contains("packet_too_large"), "{dead_letters}");
    bridge.stop().await;

    let log = bridge.output();
    assert_eq!(cloud.violations(), [""; 0], "{log}");
    assert_eq!(cloud.broker.connections(), 1, "{log}");
    let (status, accepted): (Vec<_>, Vec<_>) =
        (cloud.accepted().into_iter()).partition(|(_, message)| message.topic.ends_with("/status"));
    assert_eq!(status.last().unwrap().1.text(), "offline");
    let numbers = accepted
        .iter()
        .map(|(_, one)| number_of(&one.payload).unwrap());
    let numbers: Vec<_> = numbers.collect();
    assert_eq!(BTreeSet::from_iter(numbers.clone()), (0..backlog).collect());
    assert_eq!(numbers.len() as u64, backlog, "each message arrives once");
    let first_half = &numbers[..numbers.len() / 2];
    let of_one = first_half.iter().filter(|n| **n < backlog / 2).count();
    let percent = of_one * 100 / first_half.len();
    assert!((35..=65).contains(&percent), "route one got {percent} %");
    let share = best_rate(&accepted) / f64::from(allowed);
    println!("{preset}: {share:.3} of {allowed} messages a second");
    assert!(share >= 0.9, "{share}");
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn the_preset_for_aws_iot_carries_a_backlog_at_the_allowed_rate() {
    carries_a_backlog("aws-iot", AWS_IOT, 64, 100).await;
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn the_preset_for_aws_iot_carries_large_messages_at_the_allowed_bandwidth() {
    // With its header, a message has a little less than 16 KiB.
    carries_a_backlog("aws-iot", AWS_IOT, 16 * 1024 - 64, 32).await;
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn the_preset_for_azure_iot_hub_carries_a_backlog_at_the_allowed_rate() {
    carries_a_backlog("azure-iot-hub", IOT_HUB, 64, 100).await;
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn the_preset_for_azure_event_grid_carries_large_messages_at_the_allowed_bandwidth() {
    carries_a_backlog("azure-event-grid", EVENT_GRID, 10_000 - 64, 100).await;
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn the_preset_for_azure_event_grid_carries_a_backlog_at_the_allowed_rate() {
    carries_a_backlog("azure-event-grid", EVENT_GRID, 64, 1_000).await;
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn the_preset_for_thingsboard_carries_a_backlog_at_the_allowed_rate() {
    carries_a_backlog("thingsboard", THINGSBOARD, 64, 10).await;
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn reconnects_and_a_reload_of_all_filters_keep_to_the_limits() {
    let plant = Mosquitto::start().await;
    let cloud = LimitedBroker::start(AWS_IOT).await;
    let urls = [plant.url(), cloud.broker.url()];
    let builder = two_way("aws-iot", [&urls[0], &urls[1]], 50);
    let bridge = builder.start().await;
    for connections in 2..=3 {
        cloud.broker.close_all();
        eventually("the bridge connects again", || {
            cloud.broker.connects().len() >= connections && cloud.filters().len() == 50
        })
        .await;
    }
    let changed = bridge.yaml().replace("devicebound", "other");
    std::fs::write(bridge.installation.config_path(), changed).unwrap();
    bridge.sighup();
    eventually("the new filters are granted", || {
        let new = cloud.filters().into_iter().filter(|f| f.contains("other"));
        new.count() == 50 || !cloud.violations().is_empty()
    })
    .await;
    assert_eq!(cloud.violations(), [""; 0]);
    assert_eq!(cloud.broker.connections(), 3);
}

/// Publishes 300 readings at once, half of them with QoS 0, to a broker that discards what exceeds
/// 100 a second.
async fn burst(cloud_line: &str) -> (LimitedBroker, Bridge, Mosquitto) {
    let plant = Mosquitto::start().await;
    let cloud = LimitedBroker::start(AWS_IOT).await;
    let config = TestConfig::between(plant.url(), cloud.broker.url()).cloud(cloud_line);
    let bridge = Bridge::start(&config).await;
    let readings = (0..300).map(|n| numbered("t", n, 64).qos(u8::from(n % 2 == 0)));
    publish(plant.port(), readings).await;
    (cloud, bridge, plant)
}

#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn a_burst_of_live_messages_is_sent_at_the_declared_rate() {
    let (unlimited, _bridge, _plant) = burst("keep_alive: 30s").await;
    eventually("without a limit, the broker discards", || {
        !unlimited.violations().is_empty()
    })
    .await;

    let (cloud, bridge, _plant) = burst("limits: { rate: 100/s }").await;
    assert_eq!(bridge.drained(300).await.delivered, 300);
    eventually("the last one arrives", || cloud.accepted_count() == 300).await;
    assert_eq!(cloud.violations(), [""; 0]);
    assert_eq!(cloud.broker.connections(), 1);
}

/// Five bindings share one message a second, so each waits for longer than a destination may be
/// silent, and longer than `answer_timeout`.
#[tokio::test]
#[ignore = "long suite: it waits for messages at one a second"]
async fn i31_i32_waiting_for_the_rate_holds_no_source_and_is_named_but_hides_no_stall() {
    const ANSWERED: usize = 7;
    let plant = Mosquitto::builder().stock().start().await;
    let cloud = ScriptedBroker::behaving(Behaviour::new().reply(|received| {
        if received.nth < ANSWERED {
            PublishReply::Accept
        } else {
            PublishReply::Silence
        }
    }))
    .await;
    let config = TestConfig::between(plant.url(), cloud.url())
        .plant("protocol: 3.1.1")
        .cloud("limits: { rate: 1/s }")
        .cloud("answer_timeout: 4s");
    let builder = BridgeBuilder::new(&|monitor| {
        let mut yaml = config.to_yaml(monitor);
        for n in 1..5 {
            writeln!(
                yaml,
                "      b{n}: {{ session: cloud, topic: \"{n}/{{topic}}\" }}"
            )
            .unwrap();
        }
        yaml
    });
    let bridge = builder.start().await;
    publish(plant.port(), (0..200).map(|n| numbered("t", n, 64))).await;
    wait_for(
        "the source is read although its window is 20",
        TIMEOUT,
        async || {
            let queued = bridge.metric("bridge_queue_depth", &[]).await;
            (queued >= Some(990)).then_some(())
        },
    )
    .await;
    eventually("every binding has had a turn", || {
        cloud.publish_count() >= ANSWERED
    })
    .await;
    let log = bridge.output();
    assert!(
        log.contains("at 1 per second for the whole session (limits.rate)"),
        "{log}"
    );
    for wrong in ["destination_stalled", "queue_blocked", "source_held_up"] {
        assert!(!log.contains(wrong), "{wrong}: {log}");
    }
    assert_eq!(cloud.connections(), 1);
    eventually("the silence of the broker is reported", || {
        let log = bridge.output();
        log.contains("destination_stalled") || log.contains("did not answer a PUBLISH")
    })
    .await;
}

#[tokio::test]
async fn check_shows_the_values_of_a_preset() {
    let config = TestConfig::between("mqtt://localhost:1", "mqtt://localhost:2")
        .cloud("preset: aws-iot")
        .cloud("limits: { rate: 80/s }");
    let installation = Installation::new(&config);
    let text = stdout_of(&installation, "check FILE --verbose").await;
    for line in [
        "limits.rate: 80/s",
        "limits.bandwidth: 512 KiB/s",
        "max_in_flight: 100",
    ] {
        assert!(text.contains(line), "{text}");
    }
    let json = json_of(&installation, "check FILE").await;
    assert_eq!(json["limits"]["cloud"]["limits.connect_interval"], "1s");
}
