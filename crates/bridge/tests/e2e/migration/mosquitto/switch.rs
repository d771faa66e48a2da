//! The steps of the book for the switch from Mosquitto's bridge, with values that change meanwhile.

use std::fs;
use std::process::Command;

use bridge_testkit::{BridgeProcess, Mosquitto, PortLease, RawPublish, wait_for};

use crate::fixture::{BRIDGE, TIMEOUT, eventually, publish, subscriber, values_below};

async fn write(broker: &Mosquitto, name: &str, payload: &'static str) {
    publish(
        broker.port(),
        [RawPublish::new(format!("a/{name}"), payload).retained()],
    )
    .await;
}

async fn until_both_have(brokers: [&Mosquitto; 2], expected: &[&str]) {
    for broker in brokers {
        wait_for(
            &format!("the values are {expected:?}"),
            TIMEOUT,
            async || (values_below(broker.port(), "a/").await == expected).then_some(()),
        )
        .await;
    }
}

async fn switch(options: &str, persistence: bool) {
    let (folder, remote) = (
        tempfile::tempdir().unwrap(),
        Mosquitto::builder().stock().start().await,
    );
    let path = |name| folder.path().join(name);
    let block = format!(
        "connection c\naddress 127.0.0.1:{}\n{options}\n",
        remote.port()
    );
    fs::write(path("bridge.conf"), &block).unwrap();
    let include = format!("include_dir {}", folder.path().display());
    let mut local = Mosquitto::builder()
        .stock()
        .persistence(persistence)
        .config_line(include)
        .start()
        .await;
    for name in ["busy", "down", "same", "up"] {
        write(&local, name, "old").await;
    }
    until_both_have(
        [&local, &remote],
        &["busy=old", "down=old", "same=old", "up=old"],
    )
    .await;

    let head = format!("listener {} 127.0.0.1\nallow_anonymous true", local.port());
    fs::write(path("old"), format!("{head}\n{block}")).unwrap();
    Command::new(BRIDGE)
        .args(["import", "old"])
        .current_dir(&folder)
        .output()
        .unwrap();
    let (file, monitor) = (path("bridge.yaml"), PortLease::take());
    let yaml = fs::read_to_string(&file).unwrap();
    fs::write(
        &file,
        format!(
            "{yaml}monitor: {{ listen: \"127.0.0.1:{}\" }}\n",
            monitor.port()
        ),
    )
    .unwrap();
    let command = |name| {
        BridgeProcess::builder(BRIDGE)
            .arg(name)
            .arg("--config")
            .arg(&file)
    };
    let mut recorder = command("record-values").spawn();
    eventually("it records", || recorder.output().contains("recording")).await;
    write(&local, "busy", "later").await;
    until_both_have(
        [&local, &remote],
        &["busy=later", "down=old", "same=old", "up=old"],
    )
    .await;
    fs::remove_file(path("bridge.conf")).unwrap();
    local.restart().await;
    assert!(recorder.wait().await.success(), "{}", recorder.output());

    write(&local, "busy", "new").await;
    write(&local, "up", "new").await;
    write(&remote, "down", "new").await;
    let mut watchers = [
        subscriber(local.port()).await,
        subscriber(remote.port()).await,
    ];
    let _bridge = command("run").monitor_port(monitor.port()).start().await;
    until_both_have(
        [&local, &remote],
        &["busy=new", "down=new", "same=old", "up=new"],
    )
    .await;
    for (watcher, other) in watchers.iter_mut().zip([&remote, &local]) {
        let (end, mut renewed) = (format!("a/end/{}", other.port()), Vec::new());
        publish(other.port(), [RawPublish::new(&end, "")]).await;
        loop {
            let message = watcher.recv(TIMEOUT).await.unwrap();
            if message.topic == end {
                break;
            } else if message.text() == "new" {
                renewed.push(message.topic);
            } else {
                assert!(!renewed.contains(&message.topic), "reverted: {message:?}");
            }
        }
    }
}

#[tokio::test]
async fn the_switch_reverts_no_value_with_the_defaults() {
    tokio::join!(
        switch("topic a/# both", true),
        switch("topic a/# both", false)
    );
}

#[tokio::test]
async fn the_switch_reverts_no_value_with_qos_1() {
    tokio::join!(
        switch("topic a/# both 1", true),
        switch("topic a/# both 1", false)
    );
}

#[tokio::test]
async fn the_switch_reverts_no_value_with_mqtt_5_or_a_clean_session() {
    tokio::join!(
        switch("bridge_protocol_version mqttv50\ntopic a/# both 1", true),
        switch("cleansession true\ntopic a/# both 1", true),
    );
}
