use std::fmt::Write as _;

use super::*;
use crate::ConfigDiff;
use crate::config::tests::good;

/// A configuration with routes in the form `name:session:filter`. Routes whose names begin with the
/// same letter publish to the same place.
fn config(routes: &str) -> Config {
    let mut yaml = "bridge: { id: test }\ndata_dir: data\nsessions:\n".to_owned();
    for name in ["a", "b", "c", "cloud"] {
        writeln!(
            yaml,
            "  {name}: {{ url: 'mqtt://broker', client_id: {name} }}"
        )
        .unwrap();
    }
    yaml.push_str("routes:\n");
    for route in routes.split(' ') {
        let [name, session, filter] = route.split(':').collect::<Vec<_>>()[..] else {
            panic!("{route}");
        };
        let from = format!("session: {session}, topics: ['{filter}']");
        let out = format!("session: cloud, topic: '{name:.1}/{{topic}}'");
        writeln!(
            yaml,
            "  {name}: {{ from: {{ {from} }}, bindings: {{ out: {{ {out} }} }} }}"
        )
        .unwrap();
    }
    good(&yaml)
}

fn records(routes: &str) -> Vec<SourceRecord> {
    let config = config(routes);
    present_records(&config, &sourced_routes(&config))
}

/// Applies `routes` to the records. Returns the routes that get messages of the first session, with a
/// `!` if they do not wait for them.
fn change(all: &mut [SourceRecord], routes: &str) -> String {
    let (sourced, mut present) = (sourced_routes(&config(routes)), records(routes));
    let (before, mut shown) = (all.to_vec(), Vec::new());
    for record in all {
        let found = record.take_from(&mut present, &before);
        let (next, targets) = record.changed(found, &before, &sourced, &QueueNames::default());
        let names = targets.iter().map(|it| {
            let mark = if next.is_awaited_by(it) { "" } else { "!" };
            format!("{}{mark}", it.binding.route)
        });
        shown.push(names.collect::<Vec<_>>().join(" "));
        *record = next;
    }
    shown.remove(0)
}

#[test]
fn i08_a_new_move_waits_although_an_earlier_one_has_stopped_waiting() {
    let mut all = records("x:a:x z:a:z");
    assert_eq!(change(&mut all, "x:b:x z:a:z"), "x");
    all[0].stop_waiting();
    assert_eq!(change(&mut all, "x:b:x z:c:z"), "x! z");
    assert_eq!(all[0].stage, HandoverStage::CatchingUp);
}

#[test]
fn i08_a_split_at_another_session_neither_gets_the_backlog_nor_ends_the_catch_up() {
    let mut all = records("x:a:t/# z:b:t/+");
    assert_eq!(change(&mut all, "x:c:t/# z:b:t/+"), "x");
    assert_eq!(change(&mut all, "x:c:t/# z:b:t/1 part:b:t/2"), "x");
    assert_eq!(all[0].stage, HandoverStage::CatchingUp);
}

#[test]
fn a_new_route_gets_only_the_topics_that_a_narrower_route_has_lost() {
    assert_eq!(change(&mut records("x:a:t/#"), "x:a:t/1 z:b:t/1"), "");
    assert_eq!(change(&mut records("x:a:t/#"), "x:a:t/1 z:b:t/2"), "z");
}

#[test]
fn i08_a_part_of_a_split_route_gets_no_backlog_of_another_route() {
    let has_handover =
        |routes| !PlannedHandover::between(&config("x:a:t/# z:b:t/+"), &config(routes)).is_empty();
    assert!(!has_handover("x:a:t/1 z:b:t/1 z2:b:t/2"));
    assert!(has_handover("x:a:t/1 z:b:t/1 new:b:t/2"));
    assert!(has_handover("x:a:t/1 z:b:t/1 x2:b:t/2"));
}

#[test]
fn the_flags_of_a_stored_handover_are_read_and_written() {
    for (caught_up, overtaken) in [(false, false), (true, false), (true, true)] {
        let feed = r#"{"binding":"x/out","topics":{"filters":["x"],"except":[]}}"#;
        let text = format!(
            r#"[{{"session":"a","client_id":"a","servers":["broker:1883"],"expiry":{{"secs":60,"nanos":0}},
            "is_exclusive":false,"replica":null,"feeds":[],"earlier":[{{"feed":{feed},"others":[]}}],
            "caught_up":{caught_up},"overtaken":{overtaken},"unreachable_since":5}}]"#
        );
        let all = document::parse(Some(&text)).unwrap();
        let is_caught_up = all[0].stage == HandoverStage::Subscribing;
        assert_eq!((is_caught_up, !all[0].is_awaited()), (caught_up, overtaken));
        let written: serde_json::Value = serde_json::from_str(&document::to_text(all)).unwrap();
        assert_eq!(written[0]["caught_up"], caught_up);
        assert_eq!(written[0]["overtaken"], overtaken);
    }
}

#[test]
fn the_plan_names_a_handover_and_nothing_else_as_one() {
    let plan = |routes| {
        let difference = ConfigDiff::between(&config("x:a:t/#"), &config(routes));
        difference.planned(&|_| 0).changes.join("\n")
    };
    assert!(plan("x:b:t/#").contains("session a: hands topics over to session b;"));
    assert!(!plan("renamed:a:t/1 z:b:other").contains("hands"));
}
