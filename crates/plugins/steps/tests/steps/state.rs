//! `on_change`, `sample` and `dedupe`.

use std::time::Duration;

use bridge_steps::{Dedupe, DedupeSettings, OnChange, OnChangeSettings, SampleSettings, Sampler};

use crate::chain::{TestChain, jq};

fn on_change(set: impl FnOnce(&mut OnChangeSettings)) -> TestChain {
    let mut settings = OnChangeSettings::default();
    set(&mut settings);
    TestChain::of(OnChange::new(settings).unwrap())
}

fn dedupe(id: Option<&str>) -> TestChain {
    let (id, within) = (id.map(jq), Duration::from_secs(60));
    TestChain::of(Dedupe::new(DedupeSettings { id, within }).unwrap())
}

/// `+` for each payload that passes, and `-` for each that is dropped.
fn pattern(chain: &mut TestChain, payloads: &[&str]) -> String {
    let mark = |payload| if chain.passes("t", payload) { '+' } else { '-' };
    payloads.iter().map(mark).collect()
}

#[test]
fn on_change_compares_any_bytes_with_the_last_ones_of_the_topic() {
    let mut chain = on_change(|_| {});
    assert_eq!(pattern(&mut chain, &["{a", "{a", "b", "{a"]), "+-++");
    assert!(chain.passes("other", "{a"));
    assert!(!chain.passes("t", "{a"));
}

#[test]
fn a_slow_drift_passes_when_it_has_left_the_deadband_of_the_last_value_that_passed() {
    let mut chain = on_change(|s| s.deadband = Some(0.5));
    let drift = ["20.1", "20.4", "20.6", "20.7", "20.3", "20.1"];
    assert_eq!(pattern(&mut chain, &drift), "+--+-+");
}

#[test]
fn a_deadband_hides_no_other_change() {
    let mut chain = on_change(|s| s.deadband = Some(1.0));
    let payloads = [
        r#"{"a":1,"b":[5],"s":"ok"}"#,
        r#"{"s":"ok","b":[5.5],"a":1.5}"#,
        r#"{"a":1,"b":[7],"s":"ok"}"#,
        r#"{"a":1,"b":[7],"s":"bad"}"#,
        r#"{"a":1,"b":[7,7],"s":"bad"}"#,
        r#"{"a":null,"b":[7,7],"s":"bad"}"#,
        "90071992547409930",
        "90071992547409932",
    ];
    assert_eq!(pattern(&mut chain, &payloads), "+-++++++");
}

#[test]
fn ignored_fields_are_no_change_and_only_at_their_place() {
    let mut chain = on_change(|s| s.ignore = vec![".ts".into(), ".m.seq".into()]);
    let payloads = [
        r#"{"ts":1,"v":1,"m":[{"seq":1,"ts":1}]}"#,
        r#"{"v":1.0,"m":[{"seq":2,"ts":1}]}"#,
        r#"{"v":1,"m":[{"seq":2,"ts":2}]}"#,
        r#"{"v":2,"m":[{"seq":2,"ts":2}]}"#,
    ];
    assert_eq!(pattern(&mut chain, &payloads), "+-++");
}

#[test]
fn on_change_takes_its_key_and_its_value_from_expressions() {
    let mut chain = on_change(|s| (s.key, s.value) = (Some(jq(".[0]")), Some(jq(".[1]"))));
    let payloads = ["[1,5,0]", "[2,5,0]", "[1,5,1]", "[\"1\",5]", "[1,6,1]"];
    assert_eq!(pattern(&mut chain, &payloads), "++-++");
}

#[test]
fn a_heartbeat_counts_from_the_last_message_that_passed() {
    let mut chain = on_change(|s| s.heartbeat = Some(Duration::from_secs(10)));
    for expected in [true, false, true, false] {
        assert_eq!(chain.passes("t", "1"), expected);
        chain.wait(5);
    }
}

#[test]
fn an_error_in_the_settings_names_its_field() {
    let invalid = |settings| OnChange::new(settings).unwrap_err().field;
    let value = Some(jq("("));
    let none = OnChangeSettings::default;
    assert_eq!(invalid(OnChangeSettings { value, ..none() }), Some("value"));
    for wrong in ["ts", "/time", ".items[0].ts", ""] {
        let ignore = vec![wrong.into()];
        assert_eq!(
            invalid(OnChangeSettings { ignore, ..none() }),
            Some("ignore")
        );
    }
}

#[test]
fn sample_passes_one_message_of_each_topic_in_an_interval() {
    let (every, key) = (Duration::from_secs(10), None);
    let mut chain = TestChain::of(Sampler::new(SampleSettings { every, key }).unwrap());
    assert!(chain.passes("a", "1"));
    chain.wait(9);
    assert!(!chain.passes("a", "2"));
    assert!(chain.passes("b", "2"));
    chain.wait(1);
    assert!(chain.passes("a", "3"));
}

#[test]
fn dedupe_drops_a_copy_also_behind_other_messages_until_its_time_is_over() {
    let mut chain = dedupe(None);
    assert_eq!(pattern(&mut chain, &["a", "b", "a"]), "++-");
    assert!(chain.passes("other", "a"));
    chain.wait(60);
    assert_eq!(pattern(&mut chain, &["a", "a"]), "+-");
}

#[test]
fn dedupe_tells_long_ids_apart_and_fails_without_an_id() {
    let mut chain = dedupe(Some(".id"));
    let payloads = [
        r#"{"id":9007199254740992}"#,
        r#"{"id":9007199254740993}"#,
        r#"{"id":9007199254740993,"retry":1}"#,
    ];
    assert_eq!(pattern(&mut chain, &payloads), "++-");
    assert!(chain.run("{}").unwrap_err().contains("`id` gave null"));
    let error = dedupe(Some("[$topic, .seq]")).run("{}").unwrap_err();
    assert!(error.contains("`id` gave null"), "{error}");
}

#[test]
fn i44_dedupe_drops_no_retained_message_that_changes_its_topic() {
    let mut step = dedupe(None);
    step.is_retained = true;
    let passed = ["on", "on", "off", "on", "on"].map(|it| step.passes("valve", it));
    assert_eq!(passed, [true, false, true, true, false]);
    step.wait(600);
    assert!(step.passes("valve", "on"));

    let mut step = dedupe(Some(".id"));
    step.is_retained = true;
    let (first, edited) = (r#"{"id":1,"v":1}"#, r#"{"id":1,"v":2}"#);
    let messages = [("a", first), ("b", first), ("a", first), ("a", edited)];
    let passed = messages.map(|(topic, payload)| step.passes(topic, payload));
    assert_eq!(passed, [true, true, false, true]);
}

#[test]
fn i44_only_a_state_that_was_not_delivered_passes_again() {
    let mut retained = dedupe(None);
    retained.is_retained = true;
    for (mut step, passes_again) in [
        (on_change(|_| ()), true),
        (retained, true),
        (dedupe(None), false),
    ] {
        assert!(step.passes("valve", "open"));
        step.lose_all();
        assert_eq!(step.passes("valve", "open"), passes_again);
        assert!(!step.passes("valve", "open"));
    }
}
