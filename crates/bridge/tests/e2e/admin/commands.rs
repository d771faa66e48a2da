//! Commands that ask a running bridge.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{CertificateAuthority, Mosquitto, RawClient, RawPublish, numbered, wait_for};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};

use crate::fixture::{
    Fixture, GRANTING, Grant, SHORT_DEFERRAL, TIMEOUT, TOKEN, assert_says, dead_letter_id,
    dead_letter_ids, messages, on_a_terminal, run, subscriber,
};

async fn topics_of(client: &mut RawClient, count: usize) -> Vec<String> {
    let mut topics = Vec::new();
    for _ in 0..count {
        topics.push(client.recv(TIMEOUT).await.unwrap().topic);
    }
    topics
}

async fn an_operator_resolves_an_incident_from_the_command_line(deployment: Deployment) {
    let env = Fixture::denying_in(deployment).await;
    let mut subscriber = subscriber(env.destination.port()).await;
    let topics = ["worse/\u{202e}x", "bad/2", "bad/1"];
    env.refused(&topics).await;
    let letters = env.json("dead-letters list").await;
    let ids = topics.map(|topic| dead_letter_id(&letters, topic));

    let listed = env.ask("dead-letters list").await;
    assert_eq!(listed.code, 0, "{}", listed.all());
    assert_says(&listed.out, &["not_authorized"]);
    assert_says(&listed.out, &[r"worse/\u{202e}x"]);
    let one = env.ask("dead-letters list bad/# --limit 1").await;
    assert!(
        one.out.ends_with("1 of 2; more with --limit or --all\n"),
        "{}",
        one.out
    );
    let none = env.ask("dead-letters list --until 1h").await;
    assert_eq!((none.code, none.out.as_str()), (0, "no dead letters\n"));

    let shown = env.ask(&format!("dead-letters show {}", ids[2])).await;
    for part in [&ids[2], "topic:             bad/1", "    21.5", "all/out"] {
        assert!(shown.out.contains(part), "{part}: {}", shown.all());
    }
    let raw = env
        .ask(&format!("dead-letters show {} --raw", ids[2]))
        .await;
    assert_eq!(raw.out, "21.5");

    env.destination.reload(GRANTING).await;
    let dry = env.ask("dead-letters redrive bad/# --dry-run").await;
    assert!(dry.out.ends_with("2 of 2 would move\n"), "{}", dry.all());
    let redriven = env.ask("dead-letters redrive bad/# --yes --wait 20s").await;
    assert_eq!(redriven.code, 0, "{}", redriven.all());
    assert!(
        redriven.out.ends_with("2 of 2 moved: delivered 2\n"),
        "{}",
        redriven.out
    );
    let mut arrived = topics_of(&mut subscriber, 2).await;
    arrived.sort();
    assert_eq!(arrived, ["bad/1", "bad/2"]);

    // A second redrive of the same dead letter does nothing.
    let again = env
        .ask(&format!("dead-letters redrive {} --yes", ids[1]))
        .await;
    assert_eq!(again.code, 1);
    assert_says(&again.out, &["already_redriven"]);

    let asked = env.ask("delete --state dead_letter").await;
    assert_eq!(asked.code, 2, "{}", asked.all());
    assert_says(&asked.err, &["use --yes"]);
    let dry = env.ask("delete --state dead_letter --dry-run").await;
    assert_says(&dry.out, &["1 of 1 would be deleted"]);
    let deleted = env.ask("delete --state dead_letter --yes --json").await;
    assert_eq!((deleted.code, &deleted.json()["done"]), (0, &1.into()));
    assert_eq!(env.ask("dead-letters list").await.out, "no dead letters\n");
    let shown = env.ask(&format!("dead-letters show {}", ids[0])).await;
    assert_eq!(shown.code, 1, "{}", shown.all());
}
in_both_deployments!(an_operator_resolves_an_incident_from_the_command_line);

async fn a_redrive_that_is_refused_again_says_so_and_names_the_new_entry(deployment: Deployment) {
    let grant = Grant::default();
    let withholding = grant.withholding(0x99, |publish| publish.topic.starts_with("bad"));
    let builder = Fixture::builder(|config| config)
        .with_admin()
        .deployed(deployment);
    let env = builder.start_scripted(withholding).await;
    env.publish(messages(&["bad/1", "bad/2"])).await;
    let reason = [("reason", "payload_format_invalid")];
    env.until_metric("bridge_queue_dead_lettered_total", &reason, 2)
        .await;
    let redrive = "dead-letters redrive --all --yes --wait 20s";
    let refused = env.ask(redrive).await;
    assert_eq!(refused.code, 1, "{}", refused.all());
    assert!(
        refused.out.ends_with("2 of 2 moved: refused 2\n"),
        "{}",
        refused.out
    );
    let listed = env.json("dead-letters list").await;
    for id in dead_letter_ids(&listed) {
        let line = refused.out.lines().find(|line| line.ends_with(&id));
        let line = line.unwrap_or_else(|| panic!("{id} is not named: {}", refused.out));
        assert!(
            line.contains("moved    refused: payload_format_invalid"),
            "{line}"
        );
    }
    grant.give();
    let delivered = env.ask(redrive).await;
    assert_eq!(delivered.code, 0, "{}", delivered.all());
    assert!(
        delivered.out.ends_with("2 of 2 moved: delivered 2\n"),
        "{}",
        delivered.out
    );
}
in_both_deployments!(gate_single: a_redrive_that_is_refused_again_says_so_and_names_the_new_entry);

async fn i21_a_job_does_not_redrive_what_was_refused_again(deployment: Deployment) {
    // Each replica has more dead letters than a job reads at once.
    const MANY: u64 = 1_200;
    let withholding = Grant::default().withholding(0x99, |_| true);
    let builder = Fixture::builder(|config| config)
        .with_admin()
        .deployed(deployment);
    let env = builder.start_scripted(withholding).await;
    env.publish((0..MANY).map(|n| numbered("bad", n, 64))).await;
    env.until("all are refused", |it| it.dead_letters == MANY)
        .await;
    // The replica with the lowest numbers runs the job, so the new dead letters come before the last one.
    let letters = env.json("dead-letters list --all").await;
    let lowest = letters["dead_letters"].as_array().unwrap().last().unwrap();
    let url = match lowest["replica"].as_str() {
        Some(replica) => env.peers.admin_url(replica),
        None => env.admin_url(),
    };
    let redrive = ["dead-letters", "redrive", "--all", "--yes", "--url", &url];
    let redriven = run(&redrive, &[("BRIDGE_ADMIN_TOKEN", TOKEN)], b"").await;
    assert_says(&redriven.all(), &[&format!("done; {MANY} of {MANY} moved")]);
}
in_both_deployments!(
    #[ignore = "long suite: the destination refuses 1,200 messages twice"]
    i21_a_job_does_not_redrive_what_was_refused_again
);

async fn a_large_redrive_is_a_job_that_is_followed_to_its_end(deployment: Deployment) {
    const MANY: usize = 1_100;
    let env = Fixture::denying_in(deployment).await;
    let topics: Vec<String> = (0..MANY).map(|n| format!("bad/{n}")).collect();
    let topics: Vec<&str> = topics.iter().map(String::as_str).collect();
    env.refused(&topics).await;
    assert_eq!(
        env.ask("jobs show").await.out,
        "no jobs since the bridge was started\n"
    );
    env.destination.reload(GRANTING).await;
    let redriven = env.ask("dead-letters redrive --all --yes").await;
    assert_eq!(redriven.code, 0, "{}", redriven.all());
    assert_eq!(
        redriven.out,
        format!(
            "redrive of all dead letters: done; {MANY} of {MANY} moved\n{MANY} messages queued: {MANY} delivered\n"
        )
    );
    assert_says(&redriven.err, &["100 %"]);
    let jobs = env.json("jobs show").await;
    let id = jobs["jobs"][0]["id"].as_str().unwrap();
    let shown = env.ask(&format!("jobs show {id}")).await;
    assert_eq!(shown.code, 0, "{}", shown.all());
    // A job that has ended cannot be cancelled.
    let cancelled = env.ask(&format!("jobs cancel {id}")).await;
    assert_eq!(cancelled.code, 1, "{}", cancelled.all());
    let nothing = "019ad4a2-5614-7707-8707-070707070707";
    let shown = env.ask(&format!("jobs show {nothing}")).await;
    assert_eq!(shown.code, 1, "{}", shown.all());
}
in_both_deployments!(gate_single: a_large_redrive_is_a_job_that_is_followed_to_its_end);

async fn a_job_continues_when_the_command_stops_watching_it(deployment: Deployment) {
    const MANY: usize = 1_010;
    let builder = Fixture::builder(|config| {
        // A job fills only half of the queue, and then waits.
        config
            .binding(SHORT_DEFERRAL)
            .binding("queue: { max_entries: 10 }")
            .binding("dead_letters: { max_entries: 10000 }")
    });
    let env = builder
        .with_admin()
        .deployed(deployment)
        .start_denying()
        .await;
    let topics: Vec<String> = (0..MANY).map(|n| format!("bad/{n}")).collect();
    let topics: Vec<&str> = topics.iter().map(String::as_str).collect();
    env.refused(&topics).await;
    env.ask("bindings pause all/out").await;
    let mut watching = env
        .command("dead-letters redrive --all --yes")
        .spawn()
        .unwrap();
    let mut errors = BufReader::new(watching.stderr.take().unwrap());
    let mut first = String::new();
    errors.read_line(&mut first).await.unwrap();
    assert!(first.contains("looked at"), "{first}");
    // Send the signal at once: the command listens for it before it prints anything.
    let pid = Pid::from_raw(watching.id().unwrap().cast_signed()).unwrap();
    kill_process(pid, Signal::INT).unwrap();
    let mut rest = String::new();
    errors.read_to_string(&mut rest).await.unwrap();
    assert!(rest.contains("the job continues in the bridge"), "{rest}");
    assert_eq!(watching.wait().await.unwrap().code(), Some(1));

    let job = wait_for("the job has filled the queue", TIMEOUT, async || {
        let jobs = env.json("jobs show").await;
        let job = &jobs["jobs"][0];
        (job["done"] == 5 && job["held_up"] != json!([])).then(|| job.clone())
    })
    .await;
    assert_eq!(job["state"], "running");
    let id = job["id"].as_str().unwrap();
    let shown = env.ask(&format!("jobs show {id}")).await;
    assert_eq!(shown.code, 0, "{}", shown.all());
    assert_says(&shown.out, &["running; 5 of"]);
    let held = "all/out by queue_full since";
    assert!(shown.out.contains(held), "{}", shown.out);
    let cancelled = env.ask(&format!("jobs cancel {id}")).await;
    assert_eq!(cancelled.code, 0, "{}", cancelled.all());
    assert_says(&cancelled.out, &["cancelled; 5 of"]);
    let actions = env.json("actions --action cancel").await;
    assert_eq!(actions["items"][0]["outcome"], "cancelled", "{actions}");
    let listed = env.json("dead-letters list --limit 1").await;
    assert_eq!(listed["total"], MANY - 5);
}
in_both_deployments!(a_job_continues_when_the_command_stops_watching_it);

async fn a_delete_asks_for_confirmation_on_a_terminal(deployment: Deployment) {
    let env = Fixture::denying_in(deployment).await;
    env.refused(&["bad/1"]).await;
    let config = env.installation.config_path();
    let delete = ["delete", "--all", "--config", config.to_str().unwrap()];
    let (code, shown) = tokio::task::block_in_place(|| on_a_terminal(&delete, || "no\n"));
    assert_eq!(code, Some(1), "{shown}");
    assert!(
        shown.contains("1 dead letter and 0 archived messages of the bridge at http://127.0.0.1:"),
        "{shown}"
    );
    assert!(shown.contains("nothing was done"), "{shown}");
    let (code, shown) = tokio::task::block_in_place(|| on_a_terminal(&delete, || "y\n"));
    assert_eq!(code, Some(0), "{shown}");
    assert!(shown.contains("1 of 1 deleted"), "{shown}");
}
in_both_deployments!(gate_single: a_delete_asks_for_confirmation_on_a_terminal);

async fn a_binding_is_paused_and_a_test_message_waits_until_it_is_resumed(deployment: Deployment) {
    let env = Fixture::denying_in(deployment).await;
    let mut subscriber = subscriber(env.destination.port()).await;
    let paused = env.ask("bindings pause all/out").await;
    assert_eq!(
        (paused.code, paused.out.as_str()),
        (0, "all/out is paused\n")
    );
    let again = env.ask("bindings pause all/out").await;
    assert_eq!(again.out, "all/out is paused already\n");
    let injected = env.ask("inject all good/t hello --wait 1s").await;
    assert_eq!(injected.code, 0, "{}", injected.all());
    assert_says(&injected.out, &["all/out  queued"]);
    let listed = env.ask("status").await;
    assert_says(&listed.out, &["paused"]);
    let resumed = env.ask("bindings resume all/out").await;
    assert_eq!(resumed.out, "all/out is no longer paused\n");
    let message = subscriber.recv(TIMEOUT).await.unwrap();
    assert_eq!(
        (message.topic.as_str(), message.text()),
        ("good/t", "hello")
    );
    let deferred = env.ask("inject all bad/t x --wait 20s").await;
    assert_eq!(deferred.code, 1, "{}", deferred.all());
    assert_says(&deferred.out, &["all/out  deferred"]);
    for wrong in ["bindings pause all/gone", "inject gone t x"] {
        let said = env.ask(wrong).await;
        assert_eq!(said.code, 1, "{wrong}: {}", said.all());
    }
}
in_both_deployments!(a_binding_is_paused_and_a_test_message_waits_until_it_is_resumed);

async fn a_failed_request_is_explained_without_showing_the_token(deployment: Deployment) {
    let mut env = Fixture::denying_in(deployment).await;
    let url = env.admin_url();
    let config = env.installation.config_path();
    let config = config.to_str().unwrap();
    let list = ["dead-letters", "list"];
    let with = |more: &[&'static str]| [&list[..], more].concat();

    // The configuration file has the address and the token.
    let here = run(&[&list[..], &["--config", config]].concat(), &[], b"").await;
    assert_eq!(here.code, 0, "{}", here.all());
    let here = run(
        &list,
        &[("BRIDGE_ADMIN_URL", &url), ("BRIDGE_ADMIN_TOKEN", TOKEN)],
        b"",
    )
    .await;
    assert_eq!(here.code, 0, "{}", here.all());

    let cases = [
        (vec![("BRIDGE_ADMIN_URL", url.as_str())], "no token", 3),
        (
            vec![
                ("BRIDGE_ADMIN_URL", &url),
                ("BRIDGE_ADMIN_TOKEN", "wr0ng-0123456789abcdef"),
            ],
            "sent the token in BRIDGE_ADMIN_TOKEN",
            3,
        ),
        (
            vec![
                ("BRIDGE_CONFIG", config),
                ("BRIDGE_ADMIN_TOKEN", "wr0ng 0123"),
            ],
            "cannot be used",
            3,
        ),
        (
            vec![
                ("BRIDGE_ADMIN_URL", "http://user:s3cret@h"),
                ("BRIDGE_ADMIN_TOKEN", TOKEN),
            ],
            "is not the URL",
            2,
        ),
    ];
    for (environment, told, code) in cases {
        let said = run(&list, &environment, b"").await;
        assert_eq!(said.code, code, "{}", said.all());
        assert!(said.err.contains(told), "{told}: {}", said.all());
        for secret in ["swordfish", "wr0ng", "s3cret"] {
            assert!(!said.all().contains(secret), "{}", said.all());
        }
    }
    let nowhere = run(&with(&["--config", "/nowhere.yaml"]), &[], b"").await;
    assert_eq!(nowhere.code, 3, "{}", nowhere.all());
    // This is the address of the monitor, not of the admin API.
    let monitor = format!("http://127.0.0.1:{}", env.bridge.monitor_port());
    let said = run(
        &[&list[..], &["--url", &monitor]].concat(),
        &[("BRIDGE_ADMIN_TOKEN", TOKEN)],
        b"",
    )
    .await;
    assert_eq!(said.code, 3, "{}", said.all());
    assert_says(&said.err, &["not of `monitor`"]);

    // The other replicas would still answer.
    if deployment == Deployment::Replicas {
        return;
    }
    env.bridge.stop().await;
    let gone = env.ask("dead-letters list").await;
    assert_eq!(gone.code, 3);
    assert_says(
        &gone.err,
        &[
            "With a shared queue, ask another replica",
            "dead letters can be read with --data-dir",
        ],
    );
}
in_both_deployments!(gate_single: a_failed_request_is_explained_without_showing_the_token);

#[tokio::test]
async fn a_listener_with_a_private_ca_is_trusted_if_that_ca_is_given() {
    let authority = CertificateAuthority::new();
    let server = authority.server();
    let (certificate, key) = (server.certificate.display(), server.key.display());
    let fields =
        format!("token_file: token, tls: {{ certificate_file: {certificate}, key_file: {key} }}");
    let builder = Fixture::builder(|config| config).with_admin_fields(&fields);
    let env = builder.start_denying().await;
    let config = env.installation.config_path();
    let ca = authority.certificate();
    let list = ["dead-letters", "list", "--config", config.to_str().unwrap()];
    let trusted = [&list[..], &["--ca-file", ca.to_str().unwrap()]].concat();
    let said = run(&trusted, &[], b"").await;
    assert_eq!(
        (said.code, said.out.as_str()),
        (0, "no dead letters\n"),
        "{}",
        said.err
    );
    let said = run(&list, &[], b"").await;
    assert_eq!(said.code, 3, "{}", said.all());
    assert_says(&said.err, &["--ca-file"]);
    let plain = env.ask("dead-letters list").await;
    assert_eq!(plain.code, 3, "{}", plain.all());
}

#[tokio::test]
async fn a_redrive_of_six_times_its_queue_moves_all_if_the_destination_is_healthy() {
    let builder = Fixture::builder(|config| {
        config
            .binding("queue: { max_entries: 100 }")
            .binding("dead_letters: { max_entries: 1000 }")
            .binding(SHORT_DEFERRAL)
    });
    let env = builder.with_admin().start_denying().await;
    let topics: Vec<String> = (0..600).map(|n| format!("bad/{n}")).collect();
    // A burst would wait in the short queue, where a refused message is deferred first.
    for (count, some) in (1..).zip(topics.chunks(50)) {
        env.publish(some.iter().map(|topic| RawPublish::new(topic, "1")))
            .await;
        env.until("they are refused", |it| it.dead_letters == 50 * count)
            .await;
    }
    env.destination.reload(GRANTING).await;
    let mut receiver = env.subscriber().await;

    let said = env.run("dead-letters redrive --all --yes").await;

    assert_says(&said, &["600 of 600 moved"]);
    let mut arrived = std::collections::BTreeSet::new();
    while arrived.len() < topics.len() {
        assert!(arrived.insert(receiver.recv(TIMEOUT).await.unwrap().topic));
    }
}

#[tokio::test]
async fn i41_an_unknown_name_or_an_option_that_cannot_apply_is_an_error() {
    let env = Fixture::denying().await;
    env.refused(&["bad/1"]).await;
    for words in [
        "find --binding typo",
        "find --route typo --by-topic",
        "find --route typo --export csv",
        "dead-letters list --binding all/typo",
        "dead-letters export --route typo",
        "dead-letters redrive --binding typo --yes",
    ] {
        assert_says(&env.ask(words).await.all(), &["exit 1", "no such binding"]);
    }
    let said = env.ask("dead-letters redrive --where .a.b==1 --yes").await;
    assert_says(
        &said.all(),
        &["exit 1", "the expression fails on 1 dead letter"],
    );
    for (path, status) in [
        ("/tap?binding=all/typo", 404),
        ("/dead-letters/groups?route=typo", 404),
        ("/messages?steps=true", 422),
        ("/messages?since=1h&until=2h", 422),
        ("/actions?action=remove", 422),
        ("/actions?since=1h&until=2h", 422),
    ] {
        assert_eq!(
            env.admin().ask("GET", path, "").await.status,
            status,
            "{path}"
        );
    }
    let ignored = env
        .admin()
        .ask("POST", "/config/reload", r#"{"dry_run":true}"#)
        .await;
    assert_eq!(ignored.status, 422, "{ignored:?}");
    let page = env.admin().get("/dead-letters?where=.a.b%3D%3D1").await;
    assert_eq!(page["expression_failures"], 1);
    for command in ["list", "export"] {
        assert_eq!(
            env.ask(&format!("dead-letters {command} --where .a.b==1"))
                .await
                .code,
            1
        );
    }
}

#[tokio::test]
async fn wherever_a_refusal_is_shown_the_error_of_its_step_is_too() {
    let builder =
        Fixture::builder(|config| config.route("steps: [transform: 'error(\"too-high\")']"));
    let env = builder.to(Mosquitto::builder()).await;
    for words in [
        "inject all t 1 --wait 20s",
        "dead-letters list",
        "dead-letters redrive --all --yes --wait 20s",
        "find t",
    ] {
        assert_says(&env.ask(words).await.out, &["step_failed", "too-high"]);
    }
}
