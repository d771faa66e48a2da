//! An operator sees what was sent, and knows what sending it again will do.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{Mosquitto, RawPublish, TestConfig};
use tokio::runtime::Handle;
use tokio::task::block_in_place;

use super::{ARCHIVE, order};
use crate::fixture::{Fixture, TIMEOUT, assert_says, on_a_terminal};

const ORDER: &str = r#"{"order":4711,"cents":1299}"#;

/// The second step divides by 10 instead of 100.
fn spoiling(config: TestConfig) -> TestConfig {
    let steps = "steps: [{ filter: '.cents > 0' }, { transform: '{order, price: (.cents / 10)}' }]";
    config.top(ARCHIVE).route(steps)
}

#[tokio::test]
async fn find_shows_what_was_sent_until_the_steps_change_and_then_says_so() {
    let env = Fixture::start(spoiling).await;
    let mut receiver = env.subscriber().await;
    env.publish([RawPublish::new("orders", ORDER)]).await;
    let arrived = receiver.recv(TIMEOUT).await.unwrap();
    assert_says(arrived.text(), &["129.9"]);
    env.drained(1).await;

    let sent = format!("sent: {}", arrived.text());
    let file = env.installation.config_path().with_file_name("sent");
    std::fs::write(&file, arrived.text()).unwrap();
    let by_result = format!("find --payload-file {} --payload", file.display());
    for search in ["find --text 4711", "find orders --payload", &by_result] {
        let found = env.run(search).await;
        assert_says(&found, &[ORDER, &sent, "changed by route.2.transform;"]);
    }

    env.replace("/ 10)", "/ 100)");
    env.run("reload").await;
    let found = env.run("find --text 4711").await;
    let corrected = r#"{"order":4711,"price":12.99}"#;
    let now = format!("now they give: {corrected}");
    assert_says(&found, &["the steps or the clock have changed since", &now]);
    assert!(!found.contains("sent: {"), "{found}");
}

async fn each_part_of_a_split_is_shown_with_its_own_payload_also_while_it_waits(
    deployment: Deployment,
) {
    let mut env = Fixture::start_in(deployment, |it| {
        it.top(ARCHIVE).route("steps: [{ split: '.items[]' }]")
    })
    .await;
    env.destination.stop().await;
    env.publish([RawPublish::new("orders", r#"{"items":[{"a":1},{"b":2}]}"#)])
        .await;
    env.queued(2).await;
    let found = env.run("find --text items").await;
    assert_says(
        &found,
        &[r#"to send: {"a":1}"#, r#"to send: {"b":2}"#, "(all~out~"],
    );
}
in_both_deployments!(gate_single: each_part_of_a_split_is_shown_with_its_own_payload_also_while_it_waits);

#[tokio::test]
async fn nothing_is_sent_again_while_a_corrected_step_is_only_in_the_file() {
    let env = Fixture::start(spoiling).await;
    let mut receiver = env.subscriber().await;
    env.publish([RawPublish::new("orders", ORDER)]).await;
    assert_says(receiver.recv(TIMEOUT).await.unwrap().text(), &["129.9"]);

    let file = env.installation.config_path();
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(file, text.replace("/ 10)", "/ 100)")).unwrap();
    let resend = "resend --binding out --text 4711 --yes";
    for words in [resend, "dead-letters redrive --all --yes"] {
        let said = env.ask(words).await;
        assert_says(&said.all(), &["exit 1", "differs from what runs", "reload"]);
    }

    env.run("reload").await;
    env.run(resend).await;
    assert_says(receiver.recv(TIMEOUT).await.unwrap().text(), &["12.99"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn messages_that_arrive_during_the_confirmation_prompt_are_not_resent() {
    let destination = Mosquitto::builder().config_line("max_packet_size 150");
    let env = Fixture::to(destination, |config| config.top(ARCHIVE)).await;
    // Each round adds one delivered message and one dead letter.
    let round = async |count: u64| {
        env.publish([order(1, 90), RawPublish::new("large", "x".repeat(200))])
            .await;
        env.until("both have settled", |it| {
            it.dead_letters == count && it.is_drained()
        })
        .await;
    };
    round(1).await;
    let config = env.installation.config_path();
    for (count, words, expected) in [
        (
            2,
            "resend orders/# --binding out",
            ["Send 1 message to", "1 of 1 resent"],
        ),
        (
            3,
            "dead-letters redrive --all --wait 20s",
            ["Redrive 2 dead letters", "2 of 2 moved"],
        ),
    ] {
        let args: Vec<_> = words
            .split(' ')
            .chain(["-c", config.to_str().unwrap()])
            .collect();
        let (_, shown) = block_in_place(|| {
            on_a_terminal(&args, || {
                Handle::current().block_on(round(count));
                "y\n"
            })
        });
        assert_says(&shown, &expected);
    }
}

async fn messages_delivered_during_the_confirmation_prompt_are_not_resent(deployment: Deployment) {
    let env = Fixture::start_in(deployment, |config| config.top(ARCHIVE)).await;
    env.publish([order(1, 90)]).await;
    env.drained(1).await;
    env.run("bindings pause all/out").await;
    env.publish([order(2, 90), order(3, 90)]).await;
    env.queued(2).await;
    let config = env.installation.config_path();
    let words = "resend --binding out --state delivered -c".split(' ');
    let args: Vec<_> = words.chain(config.to_str()).collect();
    let (_, shown) = block_in_place(|| {
        on_a_terminal(&args, || {
            Handle::current().block_on(async {
                env.run("bindings resume all/out").await;
                env.drained(3).await;
            });
            "y\n"
        })
    });
    assert_says(&shown, &["Send 1 message to", "1 of 1 resent"]);
}
in_both_deployments!(gate_single: messages_delivered_during_the_confirmation_prompt_are_not_resent);

#[tokio::test]
async fn a_resend_of_a_period_that_the_archive_does_not_cover_is_no_success() {
    let mut env = Fixture::start(|config| config).await;
    env.publish([order(1, 90)]).await;
    env.drained(1).await;
    env.bridge.stop().await;
    env.installation.edit(|text| format!("{ARCHIVE}\n{text}"));
    env.bridge.start_again().await;
    env.publish([order(2, 90)]).await;
    env.drained(1).await;

    let words = "resend --binding out --yes --since 1h";
    let said = env.ask(words).await.all();
    assert_says(
        &said,
        &[
            "exit 1",
            "1 delivered",
            "missing in 1 gap",
            "the archive begins at",
        ],
    );
    // This asks only for what the archive has.
    env.run("resend --binding out --yes --all").await;

    env.bridge.kill().await;
    env.bridge.start_again().await;
    let words = "resend --binding out --yes --all";
    let said = env.ask(words).await.all();
    assert_says(&said, &["exit 1", "the bridge was killed"]);
}
