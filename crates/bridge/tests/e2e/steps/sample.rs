//! `sample` in the running program.

use bridge_testkit::{Mosquitto, RawPublish};

use crate::fixture::{Fixture, TIMEOUT, until_acknowledged, values_below};

#[tokio::test]
async fn i44_sample_ends_with_the_last_state_also_after_a_kill_and_an_edit() {
    // The source retains nothing, so only the step can know the last state.
    let steps = "steps: [sample: { every: 1h }]";
    let builder = Fixture::builder(|config| config.route(steps).binding("retain: always"));
    let mut env = builder
        .replace("qos: 2", "qos: 1")
        .to(Mosquitto::builder())
        .await;
    let mut receiver = env.subscriber().await;
    let states = ["on", "dimmed", "off"].map(|it| RawPublish::new("lamp", it));
    env.publish(states).await;
    until_acknowledged(&env.source, "bridge-plant", 3).await;
    env.bridge.kill().await;
    env.bridge.start_again().await;
    assert_eq!(values_below(env.destination.port(), "").await, ["lamp=on"]);

    env.replace("every: 1h", "every: 100ms");
    env.run("reload").await;
    loop {
        let message = receiver.recv(TIMEOUT).await.unwrap();
        if message.text() == "off" {
            break;
        }
        assert_eq!(message.text(), "on");
    }
    assert_eq!(values_below(env.destination.port(), "").await, ["lamp=off"]);
}
