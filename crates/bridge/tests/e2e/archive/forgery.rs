//! The signed trail covers the archive.

use std::fs;

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{Mosquitto, RawPublish};

use super::ARCHIVE;
use crate::fixture::{CommandOutput, Fixture, assert_says, run};

const RESEND: &str = "resend --binding all/out --all --yes";

/// A bridge that has delivered these payloads.
async fn signing(deployment: Deployment, payloads: [&'static str; 3]) -> Fixture {
    let builder = Fixture::builder(|config| {
        config
            .top(ARCHIVE)
            .top("trail: { signing_key: private.pem }")
    });
    let path = |name| builder.installation.config_path().with_file_name(name);
    let [private, public] = ["private.pem", "public.pem"].map(|it| path(it).display().to_string());
    assert_eq!(
        run(&["trail", "keygen", &private, &public], &[], b"")
            .await
            .code,
        0
    );
    let env = builder.deployed(deployment).to(Mosquitto::builder()).await;
    env.publish(payloads.map(|it| RawPublish::new("t", it)))
        .await;
    env.drained(3).await;
    env
}

async fn with_file(env: &Fixture, words: &str) -> CommandOutput {
    let mut command = env.command_with_file(words);
    command.current_dir(env.installation.config_path().parent().unwrap());
    CommandOutput::of(command.spawn().unwrap()).await
}

async fn verify(env: &Fixture) -> CommandOutput {
    with_file(env, "trail verify --public-key public.pem").await
}

async fn an_audited_erasure_is_no_forgery(deployment: Deployment) {
    let mut env = signing(deployment, ["alice", "bob", "carol"]).await;
    env.run("delete --text alice --yes").await;
    assert_says(&env.run(RESEND).await, &["2 delivered"]);
    env.stop().await;
    if deployment == Deployment::Single {
        let deleted = with_file(&env, "delete --offline --text bob --yes").await;
        assert_eq!(deleted.code, 0, "{}", deleted.all());
    }
    let verified = verify(&env).await;
    assert_eq!(verified.code, 0, "{}", verified.all());
    assert_says(&verified.out, &["a recorded delete has erased messages"]);
    assert!(!verified.out.contains("unverified"), "{}", verified.out);
}

in_both_deployments!(an_audited_erasure_is_no_forgery);

#[tokio::test]
async fn a_swapped_archive_fails_the_check_and_is_resent_only_with_a_confirmation() {
    let mut env = signing(Deployment::Single, ["1", "2", "3"]).await;
    let mut forger = signing(Deployment::Single, ["7", "8", "9"]).await;
    env.stop().await;
    forger.stop().await;
    let archive = |env: &Fixture| env.installation.data_dir().join("archive");
    fs::remove_dir_all(archive(&env)).unwrap();
    fs::rename(archive(&forger), archive(&env)).unwrap();
    let verified = verify(&env).await;
    assert_eq!(verified.code, 1, "{}", verified.all());
    assert_says(
        &verified.out,
        &["deleted, and not by the retention", "unverified: "],
    );

    let aside = env.installation.data_dir().join("aside");
    fs::rename(archive(&env), &aside).unwrap();
    assert_eq!(verify(&env).await.code, 1, "without any archive");
    fs::rename(aside, archive(&env)).unwrap();

    env.start_again().await;
    let refused = env.ask(RESEND).await;
    assert_ne!(refused.code, 0);
    assert_says(
        &refused.all(),
        &["nothing was sent", "may be forged", "--unverified"],
    );
    assert_eq!(env.ledger().await.delivered, 0);
    let confirmed = env.ask(&format!("{RESEND} --unverified")).await;
    assert_says(
        &confirmed.all(),
        &["3 delivered", "the archive differs from the trail"],
    );
}
