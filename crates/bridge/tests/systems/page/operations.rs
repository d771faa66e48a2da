//! Pausing a binding, sending a test message, and redriving very many dead letters.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{BridgeProcess, RawPublish, wait_for};
use serde_json::json;

use crate::page::driver::PageDriver;
use crate::page::fixture::{FixtureOptions, PageFixture, TIMEOUT, subscriber, until_topic};

async fn a_binding_is_paused_and_resumed_and_a_test_message_tells_what_became_of_it(
    deployment: Deployment,
) {
    let fixture = PageFixture::start(deployment).await;
    let mut at_historian = subscriber(&fixture.historian).await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    let pause = "//button[@aria-label='Pause telemetry/historian']";
    browser.find(pause).await.click().await;
    page.sees_condition("binding_paused", "telemetry/historian")
        .await;
    fixture
        .publish([RawPublish::new("sensors/line-1/speed", "1")])
        .await;
    browser.sees("1 queued").await;

    page.go("#/test-message").await;
    browser
        .sees("all its bindings, like a message from the source")
        .await;
    page.fill("topic", "sensors/boiler").await;
    page.fill("payload", "<b>test</b>").await;
    page.click("button", "Send").await;
    browser.sees("It is stored. Its message id is").await;
    // The cloud refuses the message, and the other binding is paused.
    browser.sees("deferred").await;
    browser.sees("queued").await;

    // If the route does not take the topic, the page says so.
    page.fill("topic", "elsewhere").await;
    page.click("button", "Send").await;
    browser
        .until("document.querySelector('.result .bad') !== null")
        .await;

    page.go("#/").await;
    let resume = "//button[@aria-label='Resume telemetry/historian']";
    browser.find(resume).await.click().await;
    page.sees_no_condition("binding_paused").await;
    fixture
        .publish([RawPublish::new("sensors/line-1/last", "")])
        .await;
    let came = until_topic(&mut at_historian, "sensors/line-1/last").await;
    let own = |topic: &str, payload: &str| (topic.to_owned(), payload.to_owned());
    let expected = [
        own("sensors/line-1/speed", "1"),
        own("sensors/boiler", "<b>test</b>"),
    ];
    deployment.assert_arrived(came, expected.into());
    assert_eq!(page.violations().await, Vec::<String>::new());
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_binding_is_paused_and_resumed_and_a_test_message_tells_what_became_of_it
);

async fn a_large_selection_becomes_a_job_that_shows_its_progress(deployment: Deployment) {
    // One call answers for at most 10,000 dead letters. A part of a burst goes through the queue, and is deferred first.
    let fixture =
        PageFixture::with_cloud(deployment, ", deferred: { window: 1s, retry_interval: 1s }").await;
    let mut at_cloud = subscriber(&fixture.cloud).await;
    let numbers = 0..10_200_u32;
    let denied = numbers.map(|n| RawPublish::new("sensors/boiler", n.to_string()));
    fixture.publish(denied).await;
    fixture.dead_letters(10_200).await;
    fixture.mend().await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    page.go("#/dead-letters").await;
    browser.sees("10,200 dead letters").await;

    // Go to the next page and back. The newest dead letters come first.
    let first = "document.querySelector('tbody tr').dataset.id";
    let newest = browser.run(&format!("return {first}"), json!([])).await;
    page.click("button", "Older →").await;
    browser.sees("page 2").await;
    assert!(!browser.is(&format!("{first} === {newest}")).await);
    page.click("button", "← Newer").await;
    browser.sees("page 1").await;
    assert!(browser.is(&format!("{first} === {newest}")).await);

    page.click("button", "Send all 10,200 again").await;
    page.click("button", "Redrive").await;
    browser.sees("The job has started").await;
    page.click("a", "Show the jobs").await;
    // On a busy machine, the whole job takes longer than one timeout.
    let mut came = Vec::new();
    for _ in 0..10 {
        came.extend(at_cloud.collect(1_020, TIMEOUT).await.unwrap());
    }
    browser.sees("done").await;
    browser
        .sees("looked at 10,200 of 10,200, 10,200 match")
        .await;
    fixture.dead_letters(0).await;
    let numbers = came.iter().map(|it| it.text().parse().unwrap());
    deployment.assert_arrived(numbers.collect(), (0..10_200_u32).collect());
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_large_selection_becomes_a_job_that_shows_its_progress
);

async fn a_stalled_job_shows_where_and_why_until_it_continues(deployment: Deployment) {
    let bounds = ", queue: { max_entries: 4 }, dead_letters: { max_entries: 5 }";
    let fixture = PageFixture::with_cloud(deployment, bounds).await;
    let denied = (0..5).map(|n| RawPublish::new("sensors/boiler", n.to_string()));
    fixture.publish(denied).await;
    fixture.dead_letters(5).await;
    fixture.mend().await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    let pause = "//button[@aria-label='Pause telemetry/cloud']";
    browser.find(pause).await.click().await;
    page.sees_condition("binding_paused", "telemetry/cloud")
        .await;
    let path = "/api/v1/dead-letters/redrive";
    let body = json!({ "filter": { "topic": "sensors/boiler" }, "job": true }).to_string();
    let begun = fixture.ask("POST", path, &body).await.unwrap();
    assert_eq!(begun.status, 202, "{}", begun.body);

    page.go("#/jobs").await;
    browser.sees("held up at telemetry/cloud: queue full").await;
    browser.sees("running").await;
    // The job leaves half of the queue free for new messages.
    fixture.dead_letters(3).await;

    page.go("#/").await;
    let resume = "//button[@aria-label='Resume telemetry/cloud']";
    browser.find(resume).await.click().await;
    page.go("#/jobs").await;
    browser.sees("looked at 5 of 5, 5 match").await;
    browser
        .until("document.querySelector('tbody').innerText.includes('done')")
        .await;
    assert!(!browser.text().await.contains("held up"));
    fixture.dead_letters(0).await;
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_stalled_job_shows_where_and_why_until_it_continues
);

async fn the_queues_of_removed_bindings_are_reassigned_and_deleted(deployment: Deployment) {
    let routes = "  old: { from: { session: plant, topics: [old/#] }, delivery: outbox, \
                  bindings: { a: { session: cloud }, b: { session: cloud, topic: \"b/{topic}\" } } }\n";
    let fixture = PageFixture::with(FixtureOptions {
        deployment,
        routes,
        ..FixtureOptions::default()
    })
    .await;
    let mut at_historian = subscriber(&fixture.historian).await;
    for binding in ["a", "b"] {
        let path = format!("/api/v1/bindings/old/{binding}/pause");
        assert_eq!(fixture.ask("POST", &path, "{}").await.unwrap().status, 200);
    }
    fixture.publish([RawPublish::new("old/1", "x")]).await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    wait_for("both queues have it", TIMEOUT, async || {
        let depth =
            fixture
                .peers
                .metric(&fixture.bridge, "bridge_queue_depth", &[("route", "old")]);
        (depth.await == Some(2)).then_some(())
    })
    .await;
    fixture.installation.edit(|file| {
        file.split("  old: ").next().unwrap().to_owned() + "removed: [old/a, old/b]\n"
    });
    fixture
        .peers
        .with(&fixture.bridge)
        .for_each(BridgeProcess::sighup);
    page.sees_condition("queue_orphaned", "old/a (and 1 more)")
        .await;

    page.click("button", "Reassign").await;
    let target = "//select[@name='to']/option[@value='telemetry/historian']";
    browser.find(target).await.click().await;
    page.click("button", "Give the messages to it").await;
    assert_eq!(until_topic(&mut at_historian, "old/1").await, []);
    page.sees_condition("queue_orphaned", "the queue of old/b")
        .await;

    page.click("button", "Delete").await;
    browser.find("//*[@id='ask-sure']").await.click().await;
    page.click("button", "Delete for good").await;
    browser.sees("but not in the archive").await;
    page.go("#/").await;
    browser.sees("All is well").await;
    assert_eq!(page.violations().await, Vec::<String>::new());
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    the_queues_of_removed_bindings_are_reassigned_and_deleted
);
