//! `mqtt-bridge health`, the health check for containers.

use bridge_testkit::{Installation, Mosquitto, TestConfig, wait_for};

use crate::fixture::{BRIDGE, CommandOutput, TIMEOUT, assert_says, run};

async fn health(args: &[&str]) -> CommandOutput {
    run(&[&["health"], args].concat(), &[], b"").await
}

fn said(output: &CommandOutput) -> String {
    format!("{}{}", output.out, output.err)
}

/// An installation whose file says that the monitor listens on every address.
fn everywhere(config: &TestConfig) -> Installation {
    Installation::with(|port| {
        let yaml = config.to_yaml(port);
        let here = format!("127.0.0.1:{port}");
        assert!(yaml.contains(&here));
        yaml.replace(&here, &format!("0.0.0.0:{port}"))
    })
}

#[tokio::test]
async fn a_health_check_says_whether_the_bridge_is_ready_and_why_not() {
    let mut source = Mosquitto::start().await;
    let destination = Mosquitto::start().await;
    let config = TestConfig::between(source.url(), destination.url());
    let installation = everywhere(&config);
    let file = installation.config_path();
    let file = file.to_str().unwrap();

    let before = health(&["--config", file]).await;
    assert_eq!(before.code, 1);
    assert_says(&said(&before), &["cannot connect to 127.0.0.1"]);
    assert_eq!(
        said(&before).matches("os error").count(),
        1,
        "the cause is said once: {}",
        said(&before)
    );

    let mut bridge = installation.bridge(BRIDGE).start().await;
    let url = format!("http://127.0.0.1:{}", bridge.monitor_port());
    for args in [
        ["--config", file].as_slice(),
        &["--config", file, "--level", "live"],
        &["--url", &url, "--timeout", "9s"],
    ] {
        let ready = health(args).await;
        assert_eq!(ready.code, 0, "{args:?}: {}", said(&ready));
        assert!(said(&ready).starts_with("ready\n"), "{}", said(&ready));
    }

    source.stop().await;
    wait_for("the check fails without the source", TIMEOUT, async || {
        let unready = health(&["--config", file]).await;
        let expected = "not ready\ncritical: source plant is not connected: ";
        (said(&unready).starts_with(expected) && unready.code == 1).then_some(())
    })
    .await;
    let live = health(&["--config", file, "--level", "live"]).await;
    assert_eq!(live.code, 0, "{}", said(&live));

    // An error in the configuration file does not make a running bridge unready.
    let text = std::fs::read_to_string(file).unwrap();
    std::fs::write(file, format!("{text}nonsense: true\n")).unwrap();
    let still = health(&["--config", file, "--level", "live"]).await;
    assert_eq!(still.code, 0, "{}", said(&still));

    // A halted bridge does not answer.
    bridge.pause();
    let late = health(&["--config", file, "--level", "live", "--timeout", "300ms"]).await;
    bridge.resume();
    assert_eq!(late.code, 1);
    assert_says(&said(&late), &["no complete answer within 300ms"]);
    bridge.kill().await;
}

#[tokio::test]
async fn a_health_check_that_cannot_ask_says_what_is_missing() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("bridge.yaml");
    let file = file.to_str().unwrap();
    for (text, why) in [
        (None, "the file cannot be read"),
        (Some("bridge: { id: x }\n"), "has no `data_dir`"),
        (
            Some("monitor: { listen: \"127.0.0.1:0\" }\n"),
            "lets the operating system choose the port of the monitor",
        ),
        (
            Some("{ monitor: { listen: here }, sessions: { s: { password: hunter2 } } }\n"),
            "`here` is not an address to listen on",
        ),
        (Some("monitor: [\n"), "not valid YAML"),
    ] {
        if let Some(text) = text {
            std::fs::write(file, text).unwrap();
        }
        let answer = health(&["--config", file]).await;
        assert_eq!(answer.code, 1, "{}", said(&answer));
        assert!(said(&answer).contains(why), "{why}: {}", said(&answer));
        assert!(!said(&answer).contains("hunter2"), "{}", said(&answer));
    }
    let elsewhere = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", elsewhere.local_addr().unwrap());
    let answering = std::thread::spawn(move || {
        use std::io::{Read, Write};
        let (mut peer, _) = elsewhere.accept().unwrap();
        assert!(peer.read(&mut [0; 1024]).unwrap() > 0);
        peer.write_all(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")
            .unwrap();
    });
    let answer = health(&["--url", &url]).await;
    answering.join().unwrap();
    assert_eq!(answer.code, 1, "{}", said(&answer));
    assert_says(&said(&answer), &["is not the monitor of a bridge"]);
    let wrong = health(&["--url", "https://127.0.0.1:9090"]).await;
    assert_says(&said(&wrong), &["http://127.0.0.1:9090"]);
}
