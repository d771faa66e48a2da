//! The same options choose the same messages in every command.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{Mosquitto, RawPublish};
use serde_json::Value;

use super::ARCHIVE;
use crate::fixture::{Fixture, SHORT_DEFERRAL, assert_says, run};

/// The ids in a list of a JSON answer, sorted.
fn ids(list: &Value, field: &str) -> Vec<String> {
    let ids = list.as_array().unwrap().iter();
    let mut ids: Vec<_> = ids
        .map(|it| it[field].as_str().unwrap().to_owned())
        .collect();
    ids.sort();
    ids
}

async fn find_list_redrive_resend_and_delete_choose_the_same_dead_letters(deployment: Deployment) {
    let destination = Mosquitto::builder()
        .acl("topic readwrite big/#\n")
        .config_line("max_packet_size 200");
    let builder = Fixture::builder(|config| {
        let config = config.top(ARCHIVE).route("trail_key: .order");
        config.binding(SHORT_DEFERRAL)
    });
    let env = builder.deployed(deployment).to(destination).await;
    let order = |topic, number: u32, length| {
        let note = "x".repeat(length);
        RawPublish::new(topic, format!(r#"{{"order":{number},"note":"{note}"}}"#))
    };
    let refused = [
        ("big/a", 4711, 300),
        ("big/b", 4712, 300),
        ("denied/a", 4713, 1),
    ];
    for (count, (topic, number, length)) in (1..).zip(refused) {
        env.publish([order(topic, number, length)]).await;
        env.until("it is refused", |it| it.dead_letters == count)
            .await;
    }
    env.publish([order("big/a", 9, 1)]).await;
    env.until("three are refused", |it| {
        it.dead_letters == 3 && it.delivered == 1
    })
    .await;
    let json = async |words: String| env.json(&words).await;
    let all = json("dead-letters list".to_owned()).await;
    let letter = |topic: &str, field: &str| {
        let mut letters = all["dead_letters"].as_array().unwrap().iter();
        let letter = letters.find(|it| it["topic"] == topic).unwrap();
        letter[field].as_str().unwrap().to_owned()
    };
    let by_id = format!("--id {}", letter("big/b", "message_id"));
    let by_entries = format!("{} {}", letter("big/a", "id"), letter("denied/a", "id"));
    // This one came with the others, but was given up a second later.
    let given_up = letter("denied/a", "last_refusal");
    let [late, early] =
        ["since", "until"].map(|it| format!("--state dead_letter --{it} {given_up}"));

    for (selection, topics) in [
        ("+/a --state dead_letter", &["big/a", "denied/a"][..]),
        ("--reason packet_too_large", &["big/a", "big/b"]),
        ("--text 4712", &["big/b"]),
        ("--where .order>4711 --reason not_authorized", &["denied/a"]),
        ("--key 4711", &["big/a"]),
        (&by_id, &["big/b"]),
        (&late, &["denied/a"]),
        (&early, &["big/a", "big/b"]),
        (&by_entries, &["big/a", "denied/a"]),
    ] {
        let mut expected: Vec<_> = topics.iter().map(|it| letter(it, "id")).collect();
        expected.sort();
        let found = json(format!("find {selection}")).await;
        assert_eq!(
            ids(&found["messages"], "entry"),
            expected,
            "find {selection}"
        );
        let listed = json(format!("dead-letters list {selection}")).await;
        assert_eq!(
            ids(&listed["dead_letters"], "id"),
            expected,
            "list {selection}"
        );
        let redriven = json(format!("dead-letters redrive {selection} --dry-run")).await;
        assert_eq!(
            ids(&redriven["results"], "id"),
            expected,
            "redrive {selection}"
        );
        let resent = json(format!("resend --binding out {selection} --dry-run")).await;
        assert_eq!(resent["matched"], expected.len(), "resend {selection}");
        let deleted = json(format!("delete {selection} --dry-run")).await;
        let deleted = &deleted["deleted"]["dead_letters"];
        assert_eq!(*deleted, expected.len(), "delete {selection}");
        let found = json(format!("find {selection} --payload")).await;
        let counts = ["originals", "messages"].map(|it| found[it].as_array().unwrap().len());
        assert_eq!(counts, [expected.len(); 2], "find {selection} --payload");
    }
    for action in ["list", "export", "redrive --dry-run"] {
        let words = format!("dead-letters {action} --where .order.part");
        let said = env.ask(&words).await;
        assert_says(&said.all(), &["the expression fails on 3 dead letters"]);
    }
}
in_both_deployments!(gate_single: find_list_redrive_resend_and_delete_choose_the_same_dead_letters);

#[tokio::test]
async fn a_local_time_is_read_and_shown_in_the_zone_of_the_user() {
    let env = Fixture::start(|config| config.binding("add_prefix: plant-7/")).await;
    env.publish([RawPublish::new("t", "1")]).await;
    env.drained(1).await;
    let found = env.ask("find t --json").await;
    let received = found.json()["messages"][0]["received"].clone();
    let received: jiff::Timestamp = received.as_str().unwrap().parse().unwrap();
    // India is five and a half hours ahead, all year.
    let clock = received + jiff::SignedDuration::from_mins(330);
    let minute = clock.strftime("%H:%M").to_string();
    let config = env.installation.config_path();
    let variables = [
        ("BRIDGE_CONFIG", config.to_str().unwrap()),
        ("TZ", "Asia/Kolkata"),
    ];

    let since = run(&["find", "t", "--since", &minute], &variables, b"").await;
    let shown = |format| clock.strftime(format).to_string();
    assert_says(&since.err, &[&shown("since %FT%H:%M:00.000+05:30")]);
    assert_says(&since.out, &[&shown("%FT%T%.3f+05:30"), "delivered"]);
    let until = run(&["find", "t", "--until", &minute], &variables, b"").await;
    assert_eq!(until.code, 1, "{}", until.all());

    // Without an archive, a text is still found in the topic at the destination.
    assert_says(&env.run("find --text PLANT-7").await, &["delivered"]);
}
