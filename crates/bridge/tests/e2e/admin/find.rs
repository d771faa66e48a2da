//! `mqtt-bridge find` by what people know, and what it says about its gaps.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{RawProperty, RawPublish, wait_for};

use crate::fixture::{Fixture, GRANTING, SHORT_DEFERRAL, TIMEOUT, assert_says, run};

/// Waits until the first message of a search has this state, and returns the answer as text.
async fn until_state(env: &Fixture, search: &str, state: &str) -> String {
    wait_for(state, TIMEOUT, async || {
        let found = env.json(&format!("find {search}")).await;
        (found["messages"][0]["state"] == state).then_some(())
    })
    .await;
    env.ask(&format!("find {search}")).await.out
}

async fn i30_a_message_is_found_by_its_key_and_its_payload_wherever_it_is(deployment: Deployment) {
    let builder = Fixture::builder(|config| {
        let config = config.binding(SHORT_DEFERRAL).route("trail_key: .order.id");
        config.binding("topic: \"erp/{topic}\"")
    });
    let mut env = builder
        .with_admin()
        .deployed(deployment)
        .start_denying()
        .await;
    let order = |id: u32| format!(r#"{{"order": {{"id": "ORDER-{id}"}}}}"#);
    let payload = env.installation.config_path().with_file_name("payload");
    std::fs::write(&payload, order(4711)).unwrap();
    let by_payload = format!("--payload-file {}", payload.display());
    assert_eq!(env.ask("bindings pause all/out").await.code, 0);
    let messages = [4711, 4712].map(|id| RawPublish::new("orders", order(id)));
    env.publish(messages).await;

    for (command, state, lines) in [
        (None, "queued", 1),
        (Some("bindings resume all/out"), "dead_letter", 1),
        // The trail has the dead letter and the message that was redriven from it.
        (Some("dead-letters redrive --all --yes"), "delivered", 2),
    ] {
        if state == "delivered" {
            until_state(&env, "--key ORDER-4712", "dead_letter").await;
            env.destination.reload(GRANTING).await;
        }
        if let Some(command) = command {
            assert_eq!(env.ask(command).await.code, 0);
        }
        for search in ["--key ORDER-4711", &by_payload] {
            let found = until_state(&env, search, state).await;
            let expected = "ORDER-4711  orders  erp/orders";
            assert_eq!(found.matches(expected).count(), lines, "{found}");
            // The other order may be in progress at another replica, which a note below the table says.
            let table = found.lines().take_while(|it| !it.starts_with("incidents"));
            let table = table.filter(|it| !it.contains("at other replicas"));
            assert_eq!(table.count(), 1 + lines, "{found}");
        }
    }
    assert_eq!(env.ask("find --key ORDER-471").await.code, 1);

    // The rest reads the data folder.
    if deployment == Deployment::Replicas {
        return;
    }
    env.bridge.stop().await;
    let data = env.installation.data_dir();
    let path = data.to_str().unwrap();
    let found = run(
        &["find", "--key", "ORDER-4711", "--data-dir", path],
        &[],
        b"",
    )
    .await;
    assert_says(&found.out, &["delivered"]);

    // A deleted file is named.
    let folder = data.join("trail");
    let mut files = folder.read_dir().unwrap().map(|file| file.unwrap().path());
    let file = files.find(|file| file.extension().is_some()).unwrap();
    std::fs::remove_file(&file).unwrap();
    let config = env.installation.config_path();
    let find = [
        "find",
        "--key",
        "ORDER-4711",
        "-c",
        config.to_str().unwrap(),
    ];
    let offline = run(&find, &[], b"").await;
    let gap = format!("somebody has deleted or shortened {}", file.display());
    assert!(offline.out.contains(&gap), "{}", offline.all());
    assert!(offline.out.contains("the search is not complete"));
}
in_both_deployments!(i30_a_message_is_found_by_its_key_and_its_payload_wherever_it_is);

async fn i30_messages_that_no_binding_gets_are_found_with_the_reason(deployment: Deployment) {
    let builder = Fixture::builder(|config| {
        let config = config
            .binding(SHORT_DEFERRAL)
            .topics(&["good/#"])
            .except(&["good/test"]);
        let config = config.plant("max_packet_size: 2 KiB");
        let config = config.plant("on_too_large: report");
        config.route("trail_key: order-id")
    });
    let env = builder
        .with_admin()
        .deployed(deployment)
        .start_denying()
        .await;
    let header = RawProperty::user("Order-Id", "A-1");
    let messages = [
        RawPublish::new("good/test", "1").with(header),
        RawPublish::new("good/large", vec![0; 5_000]),
    ];
    env.publish(messages).await;
    for (search, why) in [
        ("good/test", "no route takes its topic"),
        ("--key A-1", "no route takes its topic"),
        ("good/large", "it was larger than max_packet_size"),
    ] {
        let found = until_state(&env, search, "dropped").await;
        assert!(found.contains(why), "{found}");
    }
    assert_eq!(env.ask("find --route all").await.code, 1);
}
in_both_deployments!(gate_single: i30_messages_that_no_binding_gets_are_found_with_the_reason);
