//! Each reading counts once, and no alarm is missed or invented (I38).

use bridge_testkit::readings::SparkplugNode;
use bridge_testkit::{Mosquitto, RawPacket, RawPublish, ScriptedBroker, TestConfig, wait_for};
use serde_json::json;

use super::{AVERAGES, FIRST, add_a_paused_route, change, next, reading, until_merged};
use crate::fixture::{Bridge, Fixture, TIMEOUT, assert_says, subscriber};

const ARCHIVE: &str = "archive: { keep: 1h }";

#[tokio::test]
async fn i38_readings_behind_a_message_for_a_full_queue_count_once_after_a_restart() {
    let mut env =
        Fixture::start(|config| config.topics(&["t/#"]).route(AVERAGES).top(ARCHIVE)).await;
    add_a_paused_route(&env).await;
    let mut receiver = env.subscriber().await;
    // The source gets its acknowledgements in order, so it keeps all readings.
    let readings = (0..10).map(|second| reading(second, second));
    env.publish(
        vec![RawPublish::new("h", "1"); 2]
            .into_iter()
            .chain(readings),
    )
    .await;
    env.until_metric("bridge_step_merged_total", &[], 10).await;
    // While it stops, the bridge would acknowledge the readings, if it could reach the source.
    env.source.stop().await;
    env.bridge.stop().await;

    env.source.restart().await;
    env.bridge.start_again().await;
    env.publish([reading(60, 0)]).await;
    let result = json!({ "n": 10, "mean": 4.5 });
    assert_eq!(next(&mut receiver).await, result);
    let repeats = env.metric("bridge_step_dropped_total", &[]).await;
    assert_eq!(repeats, Some(10));

    env.run("resend --all --binding all/out --yes").await;
    assert_eq!(
        next(&mut receiver).await,
        result,
        "the archive has the repeats too"
    );
}

#[tokio::test]
async fn i38_an_alarm_follows_the_new_readings_behind_a_redelivery() {
    // The first all-clear is older than the alarm, which follows it again.
    let readings = [
        ("90", false),
        ("70", true),
        ("90", true),
        ("70", true),
        ("78", false),
        ("95", false),
    ];
    let readings = readings.into_iter().zip(1..);
    let readings = readings.map(|((value, dup), id)| RawPublish {
        dup,
        id,
        ..RawPublish::new("t/a", value)
    });
    let (source, destination) = tokio::join!(ScriptedBroker::accepting(), Mosquitto::start());
    let config = TestConfig::between(source.url(), destination.url())
        .route("steps: [alarm: { raise: . > 80, clear: . < 75 }]");
    let _bridge = Bridge::start(&config).await;
    let mut receiver = subscriber(destination.port()).await;
    for reading in readings {
        source
            .send_packet_to_all(&RawPacket::Publish(reading))
            .await;
    }
    for (state, value) in [("raised", 90), ("cleared", 70), ("raised", 95)] {
        let result = next(&mut receiver).await;
        assert_eq!(
            (&result["state"], &result["reading"]),
            (&json!(state), &json!(value))
        );
    }
}

#[tokio::test]
async fn i38_a_retired_route_or_binding_sends_its_open_windows_before_it_is_removable() {
    for is_of_binding in [false, true] {
        let env = Fixture::start(|config| {
            if is_of_binding {
                config.binding(AVERAGES)
            } else {
                config.route(AVERAGES)
            }
        })
        .await;
        let mut receiver = env.subscriber().await;
        env.publish([reading(0, 10), reading(1, 20)]).await;
        until_merged(&env, 2).await;
        env.installation.edit(|text| {
            if is_of_binding {
                text.replace(
                    "      out:\n",
                    "      new: { session: cloud }\n      out:\n        retired: true\n",
                )
            } else {
                text.replace("  all:\n", "  all:\n    retired: true\n")
            }
        });
        env.run("reload").await;
        env.until_status("all/out is retired and empty").await;
        let delivered = env.metric("bridge_delivered_total", &[]).await;
        assert_eq!(delivered, Some(1));
        assert_eq!(next(&mut receiver).await, json!({ "n": 2, "mean": 15 }));
    }
}

#[tokio::test]
async fn i38_an_alarm_behind_an_aggregate_sees_each_result_despite_stops_and_a_retirement() {
    let steps = "steps: [time: .t, aggregate: { every: 1m, value: .v, idle: 1h }, alarm: { raise: .mean > 80 }]";
    let mut env = Fixture::start(|config| config.route(steps)).await;
    let mut receiver = env.subscriber().await;
    env.publish([reading(0, 90), reading(60, 10)]).await;
    assert_eq!(change(&mut receiver).await, "t/a condition raised");
    // Each late reading corrects the mean. The stop usually comes before the alarm has seen that correction.
    // The values differ, because a reading that the broker delivers again counts only if no equal one was counted.
    for (value, state) in [
        (10, "cleared"),
        (200, "raised"),
        (0, "cleared"),
        (300, "raised"),
    ] {
        env.publish([reading(1, value)]).await;
        env.bridge.restart().await;
        assert_eq!(next(&mut receiver).await["state"], state);
    }
    env.replace("  all:\n", "  all:\n    retired: true\n");
    env.run("reload").await;
    assert_eq!(change(&mut receiver).await, "t/a condition cleared");
}

#[tokio::test]
async fn a_removable_binding_with_windows_can_be_removed_while_another_one_has_open_windows() {
    let env = Fixture::start(|config| config.binding(AVERAGES)).await;
    let second = format!("      second: {{ session: cloud, {AVERAGES} }}\n");
    let retired = second.replace("session:", "retired: true, session:");
    env.replace("      out:\n", &format!("{second}      out:\n"));
    env.run("reload").await;
    env.publish([reading(0, 10)]).await;
    until_merged(&env, 2).await;
    env.replace(&second, &retired);
    env.run("reload").await;
    env.until_status("all/second is retired and empty").await;
    env.replace(&retired, "");
    env.run("reload").await;
}

#[tokio::test]
async fn i38_a_resend_sends_whole_windows_and_none_that_a_gap_touches() {
    let steps = AVERAGES.replace("every: 1m", "every: 1s, lateness: 1s");
    let mut env = Fixture::start(|config| config.route(&steps).top(ARCHIVE)).await;
    let mut receiver = env.subscriber().await;
    let at = |seconds: f64, value: u64| {
        RawPublish::new("t/a", json!({ "t": seconds, "v": value }).to_string())
    };
    env.publish([reading(0, 1)]).await;
    until_merged(&env, 1).await;
    env.run("find --text v").await;
    env.bridge.kill().await;
    env.bridge.start_again().await;
    // This window begins after the gap.
    let now = || std::time::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
    let start = (now() + 1.0).ceil();
    let is_over = async || (now() > start + 2.0).then_some(());
    wait_for("the window and its lateness are over", TIMEOUT, is_over).await;
    env.publish([at(start, 10), at(start + 0.5, 770), at(start + 1.0, 0)])
        .await;
    let whole = json!({ "n": 2, "mean": 390 });
    assert_eq!(next(&mut receiver).await, json!({ "n": 1, "mean": 1 }));
    assert_eq!(next(&mut receiver).await, whole);

    let of_one = "resend --binding all/out --yes --where .v==770";
    env.ask(of_one).await;
    assert_eq!(
        next(&mut receiver).await,
        whole,
        "one reading selects its window"
    );
    let said = env.ask("resend --binding all/out --yes --all").await;
    assert_says(
        &said.all(),
        &["incomplete_windows", "some windows get no result"],
    );
    assert_eq!(
        next(&mut receiver).await,
        whole,
        "and not the window before the kill"
    );

    env.run("delete --where .v==10 --yes").await;
    let said = env.ask(of_one).await;
    assert_says(&said.all(), &["exit 1", "incomplete_windows 1"]);
}

#[tokio::test]
async fn i38_the_resend_of_a_late_reading_of_a_counter_corrects_the_next_window_too() {
    // The field `new` begins in the next window, so it has no reading before it.
    let steps = "steps: [time: .t, aggregate: { every: 1m, value: 'if .v > 80 then {v, new: 1} else {v} end', \
        kind: counter, lateness: 1s }, transform: .fields.v.increase]";
    let env = Fixture::start(|config| config.route(steps).top(ARCHIVE)).await;
    let mut receiver = env.subscriber().await;
    env.publish([
        reading(0, 10),
        reading(120, 85),
        reading(180, 86),
        reading(60, 35),
    ])
    .await;
    for increase in [0.0, 37.5, 37.5, 1.0] {
        assert_eq!(next(&mut receiver).await.as_f64(), Some(increase));
    }
    env.until("the late reading", |it| it.dead_letters == 1)
        .await;
    env.replace("lateness: 1s", "lateness: 1h");
    env.run("reload").await;
    env.run("resend --reason step_failed --binding all/out --yes")
        .await;
    for increase in [25, 50] {
        assert_eq!(next(&mut receiver).await, increase);
    }
}

#[tokio::test]
async fn i38_a_resend_sends_no_window_that_has_begun_before_the_archive() {
    let mut env = Fixture::start(|config| config.route(AVERAGES)).await;
    env.publish([reading(0, 1)]).await;
    until_merged(&env, 1).await;
    env.bridge.stop().await;
    env.installation.edit(|text| format!("{text}\n{ARCHIVE}\n"));
    env.bridge.start_again().await;
    env.publish([reading(1, 1), reading(60, 1)]).await;
    until_merged(&env, 2).await;
    let said = env.ask("resend --all --binding all/out --yes").await;
    assert_says(&said.all(), &["incomplete_windows"]);
}

/// With QoS 2 to a broker, `influx_line` would keep its state only in memory.
async fn with_qos_1(steps: &str) -> Fixture {
    let builder = Fixture::builder(|config| config.route(steps).top(ARCHIVE));
    builder
        .replace("qos: 2", "qos: 1")
        .between_persistent_brokers()
        .await
}

#[tokio::test]
async fn readings_with_one_time_keep_their_points_after_a_kill_a_restart_and_a_resend() {
    let steps = "steps: [time: .t, influx_line: { measurement: m, fields: '{v}' }]";
    let mut env = with_qos_1(steps).await;
    let mut receiver = env.subscriber().await;
    let point = |value: u64, nanoseconds: u64| format!("m v={value} {}{nanoseconds:09}", *FIRST);
    let values = [1, 0, 1, 0, 2, 0];
    let points: Vec<_> = values
        .into_iter()
        .zip(0..)
        .map(|(value, at)| point(value, at))
        .collect();
    for (at, value) in values.into_iter().enumerate() {
        env.publish([reading(0, value)]).await;
        // A kill may repeat an earlier point.
        loop {
            let got = receiver.recv(TIMEOUT).await.unwrap().text().to_owned();
            assert!(points[..=at].contains(&got), "{got} is not in {points:?}");
            if got == points[at] {
                break;
            }
        }
        if at == 0 {
            // The search waits until the archive has the reading.
            env.run("find --text v").await;
            env.bridge.kill().await;
            env.start_again().await;
        } else if at == 2 {
            env.restart().await;
        }
    }
    // The kill has left a gap in the archive.
    let said = env
        .ask("resend --where .v==2 --binding all/out --yes")
        .await;
    assert_says(&said.all(), &["1 of 1 resent"]);
    assert_eq!(receiver.recv(TIMEOUT).await.unwrap().text(), point(2, 4));
}

#[tokio::test]
async fn a_point_is_written_although_influx_line_has_no_room_for_its_state() {
    const SERIES: u64 = 1_500;
    let steps = "steps: [time: .t, influx_line: { measurement: m, tags: '{id}', fields: '{v}' }]";
    let builder = Fixture::builder(|config| config.route(steps).top("limits: { memory: 64 MiB }"));
    let env = builder
        .replace("qos: 2", "qos: 1")
        .between_persistent_brokers()
        .await;
    let mut receiver = env.subscriber().await;
    let reading = |id: u64| {
        let payload = json!({ "t": *FIRST, "id": id.to_string(), "v": 1 });
        // The state of a series has its topic.
        RawPublish::new(format!("t/{id:02000}"), payload.to_string())
    };

    for first in (0..SERIES).step_by(100) {
        env.publish((first..first + 100).map(reading)).await;
        for _ in 0..100 {
            receiver.recv(TIMEOUT).await.unwrap();
        }
    }

    assert_eq!(env.bridge.logs().matches("step_state_not_saved").count(), 1);
    let status = env.run("status").await;
    assert!(!status.contains("step_memory_full"), "{status}");
}

#[tokio::test]
async fn redriven_readings_with_one_time_get_points_of_their_own_and_a_removed_step_leaves_no_queue()
 {
    let steps = "steps: [time: .t, influx_line: { measurement: m, fields: '{v: (.v | if . > 1 then error end)}' }]";
    let mut env = with_qos_1(steps).await;
    let mut receiver = env.subscriber().await;
    let mut expect = async |value: u64| {
        let point = format!("m v={value} {}{:09}", *FIRST, value - 1);
        assert_eq!(receiver.recv(TIMEOUT).await.unwrap().text(), point);
    };
    env.publish([1, 2, 3].map(|value| reading(0, value))).await;
    expect(1).await;
    env.until_metric("bridge_dead_letters", &[], 2).await;

    env.replace(". > 1", "false");
    env.run("reload").await;
    env.run("dead-letters redrive --all --yes").await;
    env.publish([reading(0, 4)]).await;
    for value in 2..=4 {
        expect(value).await;
    }

    env.replace(&steps.replace(". > 1", "false"), "");
    env.run("reload").await;
    env.restart().await;
    let status = env.run("status").await;
    assert!(!status.contains("claims"), "{status}");
}

#[tokio::test]
async fn i38_old_sparkplug_data_never_gets_the_names_of_a_new_birth() {
    let steps =
        "steps: [decode: sparkplug_values, filter: '.value > 0', transform: '{name, value}']";
    let env = Fixture::start(|config| config.route(steps).top(ARCHIVE)).await;
    let mut receiver = env.subscriber().await;
    let birth = |births| {
        RawPublish::new(
            "spBv1.0/g/NBIRTH/n",
            SparkplugNode { births }.birth(*FIRST + births, 0),
        )
    };
    let data = |value| RawPublish::new("spBv1.0/g/NDATA/n", SparkplugNode::data(*FIRST, 1, value));
    env.publish([data(3), birth(0), data(6), birth(1), data(9)])
        .await;
    let named = [
        json!({ "name": "m0", "value": 6 }),
        json!({ "name": "m1", "value": 9 }),
    ];
    for expected in &named {
        assert_eq!(next(&mut receiver).await, *expected);
    }
    env.until("data without a birth", |it| it.dead_letters == 1)
        .await;
    env.run("dead-letters redrive --all --yes").await;
    env.ask("resend spBv1.0/g/NDATA/n --binding all/out --yes")
        .await;
    for expected in &named {
        assert_eq!(next(&mut receiver).await, *expected);
    }
    env.until("it has no name yet", |it| {
        it.dead_letters == 1 && it.is_drained()
    })
    .await;
}

#[tokio::test]
async fn i43_swapped_sparkplug_messages_keep_their_names_and_a_real_gap_ends_them() {
    let steps =
        "steps: [decode: sparkplug_values, filter: '.value > 0', transform: '{name, value}']";
    let env = Fixture::start(|config| config.route(steps)).await;
    let mut receiver = env.subscriber().await;
    let node = SparkplugNode { births: 0 };
    let birth = RawPublish::new("spBv1.0/g/NBIRTH/n", node.birth(*FIRST, 0));
    let data = |seq| {
        let payload = SparkplugNode::data(*FIRST + seq, seq, seq);
        RawPublish::new("spBv1.0/g/NDATA/n", payload)
    };
    env.publish([birth]).await;
    env.publish([1, 3, 2, 4, 7, 6, 5].map(data)).await;
    for value in 1..=7 {
        let expected = json!({ "name": node.name_of(value), "value": value });
        assert_eq!(next(&mut receiver).await, expected);
    }
    env.publish([data(9)]).await;
    env.until("data behind a gap", |it| it.dead_letters == 1)
        .await;
}

#[tokio::test]
async fn i43_a_stop_loses_no_sparkplug_message_of_qos_0_that_waits_for_an_earlier_one() {
    let steps = "steps: [decode: sparkplug_values, filter: '.value > 0']";
    let mut env = Fixture::start(|config| config.route(steps)).await;
    let birth = SparkplugNode { births: 0 }.birth(*FIRST, 0);
    let data = SparkplugNode::data(*FIRST + 2, 2, 1);
    let messages = [("NBIRTH", birth), ("NDATA", data)]
        .map(|(kind, it)| RawPublish::new(format!("spBv1.0/g/{kind}/n"), it).qos(0));
    let behind = RawPublish::new("spBv1.0/STATE/host", "{}");
    env.publish(messages.into_iter().chain([behind])).await;
    wait_for("the message behind it is taken", TIMEOUT, async || {
        (env.metric("bridge_source_received_total", &[]).await >= Some(2)).then_some(())
    })
    .await;
    env.bridge.restart().await;
    env.until("it is a dead letter", |it| it.dead_letters == 1)
        .await;
}

#[tokio::test]
async fn gaps_of_many_sparkplug_nodes_do_not_hold_up_a_source_with_a_small_window() {
    let steps = "steps: [decode: sparkplug_values, filter: '.value > 0']";
    let builder = Fixture::builder(|config| config.plant("protocol: '3.1.1'").route(steps));
    let builder = builder.replace("qos: 2", "qos: 1");
    let env = builder.between_persistent_brokers().await;
    let messages = (0..400).flat_map(|node| {
        let birth = SparkplugNode { births: 0 }.birth(*FIRST, 0);
        let data = SparkplugNode::data(*FIRST + 2, 2, 1);
        [("NBIRTH", birth), ("NDATA", data)]
            .map(|(kind, it)| RawPublish::new(format!("spBv1.0/g/{kind}/{node}"), it))
    });
    let began = std::time::Instant::now();
    env.publish(messages).await;
    env.until("each gap is seen", |it| it.dead_letters == 400)
        .await;
    // A wait of 2 s for each window of 20 messages would take 80 s.
    assert!(began.elapsed().as_secs() < 40);
}

#[tokio::test]
async fn i43_a_backlog_in_the_repeated_hour_is_read_in_order_across_a_restart() {
    let steps = "steps: [time: { from: .t, zone: Europe/Berlin, max_age: 9000d }, transform: '[$time | todate]']";
    let builder = Fixture::builder(|config| config.route(steps));
    let mut env = builder
        .replace("qos: 2", "qos: 1")
        .between_persistent_brokers()
        .await;
    let mut receiver = env.subscriber().await;
    for (local, utc) in [("02:40", "00:40"), ("02:00", "01:00"), ("02:20", "01:20")] {
        let payload = format!(r#"{{"t": "2025-10-26T{local}:00"}}"#);
        env.publish([RawPublish::new("t/a", payload)]).await;
        assert_eq!(
            next(&mut receiver).await,
            json!([format!("2025-10-26T{utc}:00Z")])
        );
        env.bridge.stop().await;
        env.bridge.start_again().await;
    }
}

#[tokio::test]
async fn status_lists_the_raised_alarms_and_the_devices_with_a_wrong_clock() {
    let env =
        Fixture::start(|config| config.route("steps: [time: .t, alarm: { raise: .v > 80 }]")).await;
    let mut receiver = env.subscriber().await;
    let in_2000 = RawPublish::new("t/reset", r#"{"t": 946684800, "v": 120}"#);
    env.publish([reading(0, 90), reading(1, 70), in_2000]).await;
    for expected in [
        "t/a condition raised",
        "t/a condition cleared",
        "t/reset condition raised",
    ] {
        assert_eq!(change(&mut receiver).await, expected);
    }
    let status = env.until_status("have a wrong clock: “t/reset”").await;
    let mut rows = status
        .lines()
        .skip_while(|it| !it.to_lowercase().contains("raised alarm"));
    assert_says(rows.nth(1).unwrap(), &["t/reset", "all", "condition"]);
    assert_eq!(rows.next(), Some(""));
}

#[tokio::test]
async fn i42_a_false_count_is_left_out_although_the_bridge_is_killed_behind_it() {
    let steps = "steps: [time: .t, aggregate: { every: 1m, value: .v, kind: counter }, \
        transform: '[.increase, .resets, .outliers]']";
    let mut env = Fixture::start(|config| config.route(steps)).await;
    let mut receiver = env.subscriber().await;
    env.publish([reading(10, 9_000), reading(20, 9_001), reading(30, 0)])
        .await;
    until_merged(&env, 3).await;
    env.bridge.kill().await;
    env.bridge.start_again().await;
    env.publish([reading(40, 9_003), reading(60, 9_004)]).await;
    assert_eq!(next(&mut receiver).await, json!([4, 0, 1]));
    env.until_status("is left out: “t/a”").await;
}

#[tokio::test]
async fn a_shorter_timer_applies_to_the_keys_that_are_already_stored() {
    let env = Fixture::start(|config| config.route(AVERAGES)).await;
    let mut receiver = env.subscriber().await;
    env.publish([reading(0, 10)]).await;
    until_merged(&env, 1).await;
    env.replace("idle: 1h", "idle: 1s");
    env.run("reload").await;
    assert_eq!(next(&mut receiver).await, json!({ "n": 1, "mean": 10 }));
}
