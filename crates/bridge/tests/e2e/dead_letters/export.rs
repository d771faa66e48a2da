//! Exporting and importing dead letters.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use crate::fixture::{Fixture, TIMEOUT, TOKEN, assert_says, run};

/// An export from the data folder has the same fields as `lines`, except those that only a running
/// bridge knows.
async fn assert_the_folder_has(env: &Fixture, lines: &[Value]) {
    let data = env.installation.data_dir();
    let data = data.to_str().unwrap();
    let offline = run(&["dead-letters", "export", "--data-dir", data], &[], b"").await;
    assert_eq!(offline.code, 0, "{}", offline.all());
    let offline: Vec<Value> = offline
        .out
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let mut known = lines.to_vec();
    for line in &mut known {
        line.as_object_mut().unwrap().remove("configured");
        line.as_object_mut().unwrap().remove("destination_topic");
    }
    assert_eq!(offline, known);
    for what in ["id", "message_id"].map(|it| lines[2][it].as_str().unwrap()) {
        let shown = run(
            &["dead-letters", "show", "--data-dir", data, "--raw", what],
            &[],
            b"",
        )
        .await;
        assert_eq!(shown.out, "21.5", "{}", shown.all());
    }
    let redriven = run(&["dead-letters", "redrive", data, "--yes"], &[], b"").await;
    assert_eq!(redriven.code, 2);
    assert_says(&redriven.err, &["use --offline"]);
}

async fn what_is_exported_is_imported_again_also_out_of_the_folder(deployment: Deployment) {
    let mut env = Fixture::denying_in(deployment).await;
    let ids = env.refused(&["bad/1", "bad/2", "bad/3"]).await;
    let folder = tempfile::tempdir().unwrap();
    let file = format!("{}/out.ndjson", folder.path().display());
    let exported = env
        .ask(&format!("dead-letters export --output {file}"))
        .await;
    assert_eq!(exported.code, 0, "{}", exported.all());
    let text = std::fs::read_to_string(&file).unwrap();
    let lines: Vec<Value> = text
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(lines.len(), 3);
    assert_eq!(lines[0]["id"], ids[2], "the oldest comes first");
    let again = env
        .ask(&format!("dead-letters export --output {file}"))
        .await;
    assert_eq!(again.code, 2, "a file is not replaced: {}", again.all());

    if deployment == Deployment::Single {
        assert_the_folder_has(&env, &lines).await;
    }

    let deleted = env.ask("delete --state dead_letter --yes").await;
    assert_says(&deleted.out, &["3 of 3 deleted"]);
    let imported = env.ask(&format!("dead-letters import {file}")).await;
    assert_eq!(
        (imported.code, imported.out.as_str()),
        (0, "3 of 3 kept: imported 3\n"),
        "{}",
        imported.err
    );
    let listed = env.json("dead-letters list").await;
    assert_eq!(listed["total"], 3);
    let causes: Vec<&Value> = listed["dead_letters"]
        .as_array()
        .unwrap()
        .iter()
        .map(|entry| &entry["cause"]["message_id"])
        .collect();
    assert!(
        lines
            .iter()
            .all(|line| causes.contains(&&line["message_id"]))
    );

    // One line has a binding that does not exist, and one is for a dead letter that could not be
    // read.
    let (url, token) = (env.admin_url(), env.token_file());
    let token = token.to_str().unwrap();
    let import = [
        "dead-letters",
        "import",
        "-",
        "--url",
        &url,
        "--token-file",
        token,
    ];
    let elsewhere = text.lines().next().unwrap().replace("\"out\"", "\"gone\"");
    let lost = "{\"id\":\"all~out~1~9c1f03ab\",\"unreadable\":true}";
    let imported = run(&import, &[], format!("\n{elsewhere}\n{lost}\n").as_bytes()).await;
    assert_eq!(imported.code, 1, "{}", imported.all());
    assert_says(&imported.out, &["2  binding_not_found"]);
    assert!(
        imported.out.contains("3  unreadable") && imported.out.contains("1 could not be read"),
        "{}",
        imported.out
    );
    let imported = run(&import, &[], format!("\n{elsewhere}\n{{}}\n").as_bytes()).await;
    assert_eq!(imported.code, 1, "{}", imported.all());
    let refusal = "line 3 is not valid, so lines 2 to 3 were not imported";
    assert_says(&imported.err, &[refusal, "missing field"]);
    env.bridge.stop().await;
}
in_both_deployments!(gate_single: what_is_exported_is_imported_again_also_out_of_the_folder);

#[tokio::test]
async fn an_import_waits_for_the_end_of_another_one() {
    let env = Fixture::denying().await;
    env.refused(&["bad/1"]).await;
    let file = env.installation.config_path().with_file_name("one.ndjson");
    let exported = env.ask("dead-letters export").await;
    std::fs::write(&file, &exported.out).unwrap();
    env.run("delete --state dead_letter --yes").await;
    // The first import has not sent its body yet.
    let mut first = TcpStream::connect(("127.0.0.1", env.admin().0))
        .await
        .unwrap();
    let head = format!(
        "POST /api/v1/dead-letters/import HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {TOKEN}\r\n\
         content-type: application/x-ndjson\r\nexpect: 100-continue\r\ncontent-length: 9\r\n\r\n"
    );
    first.write_all(head.as_bytes()).await.unwrap();
    // The bridge is ready for its body, so this import has begun.
    let mut status = [0; 12];
    first.read_exact(&mut status).await.unwrap();
    assert_eq!(&status, b"HTTP/1.1 100");
    let mut second = env
        .command("dead-letters import")
        .arg(file)
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(second.stderr.take().unwrap()).lines();
    let told = tokio::time::timeout(TIMEOUT, lines.next_line()).await;
    let told = told.unwrap().unwrap();
    assert_eq!(
        told.as_deref(),
        Some("another import is running; waiting for its end")
    );
    drop(first);
    let ended = tokio::time::timeout(TIMEOUT, second.wait_with_output()).await;
    let ended = ended.unwrap().unwrap();
    assert!(ended.status.success());
    assert_eq!(ended.stdout, b"1 of 1 kept: imported 1\n");
}
