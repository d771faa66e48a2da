//! The log never stops the bridge.

use bridge_testkit::{
    BridgeProcess, Installation, Mosquitto, PortLease, TestConfig, numbered, wait_for,
};

use crate::fixture::{BRIDGE, TIMEOUT, publish, subscriber};

/// The bridge starts, delivers and stops after the shell command `redirect` has broken both of its
/// outputs. `$PIPE` is a named pipe.
async fn works_after(redirect: &str, loses_lines: bool) {
    let (source, destination) = (Mosquitto::start().await, Mosquitto::start().await);
    let monitor = PortLease::take();
    let config = TestConfig::between(source.url(), destination.url());
    let installation = Installation::with(|_| config.to_yaml(monitor.port()));
    let file = installation.config_path();
    let script = format!(r#"mkfifo "$PIPE"; {redirect}; exec "$0" run "$1" --log debug"#);
    let mut bridge = BridgeProcess::builder("sh")
        .args(["-c", &script, BRIDGE])
        .arg(&file)
        .env("PIPE", file.with_file_name("pipe"))
        .monitor_port(monitor.port())
        .start()
        .await;

    let mut receiver = subscriber(destination.port()).await;
    publish(source.port(), (0..100).map(|n| numbered("t", n, 16))).await;
    receiver.collect(100, TIMEOUT).await.unwrap();
    wait_for("only lost lines are counted", TIMEOUT, async || {
        let lost = bridge
            .metrics()
            .await
            .whole("bridge_log_lines_lost_total", &[])?;
        ((lost > 0) == loses_lines).then_some(())
    })
    .await;
    bridge.sigterm();
    assert_eq!(bridge.wait().await.code(), Some(0));

    std::fs::write(&file, "not: a configuration").unwrap();
    bridge.relaunch();
    assert_eq!(bridge.wait().await.code(), Some(1));
}

#[tokio::test]
async fn a_log_on_a_full_disk_stops_nothing() {
    works_after("exec >/dev/full 2>&1", true).await;
}

#[tokio::test]
async fn a_log_whose_reader_has_gone_stops_nothing() {
    works_after(r#"exec 3<>"$PIPE" >"$PIPE" 2>&1 3<&-"#, true).await;
}

#[tokio::test]
async fn a_log_whose_reader_hangs_stops_nothing() {
    // `dd` fills the pipe, so the first line already blocks. The others wait in the buffer.
    let full = r#"exec 1<>"$PIPE"; dd if=/dev/zero of="$PIPE" oflag=nonblock; exec 2>&1"#;
    works_after(full, false).await;
}
