//! The page on tables, and steps that fail.

use std::fs;

use bridge_system_tests::recipe::{
    CLOUD, PLANT, Recipe, TIMEOUT, block, next, publish, publish_as_in, subscriber,
};
use bridge_testkit::{Installation, Mosquitto, wait_for};
use tokio::process::Command;

use crate::PROGRAM;

const PAGE: &str = "docs/src/tables.md";

/// Waits until `status` has these words, and returns it.
pub(super) async fn until_status(installation: &Installation, words: &str) -> String {
    wait_for(words, TIMEOUT, async || {
        let mut status = Command::new(PROGRAM);
        status
            .args(["status", "--json", "-c"])
            .arg(installation.config_path());
        let status = String::from_utf8(status.output().await.unwrap().stdout).unwrap();
        status.contains(words).then_some(status)
    })
    .await
}

#[tokio::test]
async fn a_table_names_the_customer_and_is_reloaded_like_the_configuration() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let (folder, rows) = (tempfile::tempdir().unwrap(), block(PAGE, "csv"));
    let [file, new] = ["customers.csv", "new"].map(|name| folder.path().join(name));
    fs::write(&file, &rows).unwrap();
    let text = block(PAGE, "yaml").replace("customers.csv", file.to_str().unwrap());
    let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
    let recipe = Recipe::of_text(PROGRAM, text + "archive: { keep: 1h }\n", &ports).await;
    let (place, mut reader) = (&recipe.installation, subscriber(&cloud, "#").await);
    let replace = |text: &str| {
        fs::write(&new, text).unwrap();
        fs::rename(&new, &file).unwrap();
    };
    let reading = |meter, name| [format!(r#"meters/{meter} {{"kwh":3,"customer":"{name}"}}"#)];

    replace(&format!("{rows}17,Twice,0\n"));
    let status = until_status(place, "reload_rejected").await;
    assert!(
        status.contains("the rows 1 and 3 have the same lookup value"),
        "{status}"
    );
    publish_as_in(PAGE, &[&plant]).await;
    assert_eq!(next(&mut reader, 1).await, reading(17, "Ada Lovelace"));
    publish(&plant, &[("meters/19", r#"{"kwh": 3}"#)]).await;
    recipe.settled("readings", "cloud", 1, 1).await;

    fs::write(&file, format!("{rows}19,Half")).unwrap();
    let mut redrive = Command::new(PROGRAM);
    redrive.env("BRIDGE_CONFIG", place.config_path());
    let redrive = redrive.args(["dead-letters", "redrive", "--all", "--yes"]);
    let refusal = String::from_utf8(redrive.output().await.unwrap().stderr).unwrap();
    assert!(refusal.contains("reload"), "{refusal}");
    until_status(place, "reload_waiting").await;
    replace(&format!("{rows}19,Grace Hopper,0.3\n"));
    let search = r#"find --where lookup("customers";$levels[1]).tariff=="0.3""#;
    wait_for("a search reads the new table", TIMEOUT, async || {
        let mut find = Command::new(PROGRAM);
        find.env("BRIDGE_CONFIG", place.config_path())
            .args(search.split(' '));
        let found = String::from_utf8(find.output().await.unwrap().stdout).unwrap();
        (found.contains("meters/19") && !found.contains("meters/17")).then_some(())
    })
    .await;
    recipe.command("dead-letters redrive --all --yes").await;
    assert_eq!(next(&mut reader, 1).await, reading(19, "Grace Hopper"));
}

#[tokio::test]
async fn a_step_that_fails_on_all_messages_is_blamed_and_not_the_destination() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("customers.csv");
    fs::write(&file, "meter,name\n1,Ada\n").unwrap();
    let text = block(PAGE, "yaml").replace("customers.csv", file.to_str().unwrap());
    let recipe = Recipe::of_text(
        PROGRAM,
        text,
        &[(PLANT, plant.port()), (CLOUD, cloud.port())],
    )
    .await;
    publish(&plant, &[("meters/2", "{}"); 3]).await;
    let status = until_status(&recipe.installation, "route.1.transform: unknown meter").await;
    assert!(status.contains("step_failing"), "{status}");
    assert!(!status.contains("refusing"), "{status}");
    let log = recipe.bridge.stderr();
    assert!(
        log.contains(r#"event="step_failed""#) && !log.contains(r#"event="refused""#),
        "{log}"
    );

    publish(&plant, &[("meters/1", "{}")]).await;
    recipe.settled("readings", "cloud", 1, 3).await;
    let status = until_status(&recipe.installation, "dead_letters").await;
    assert!(!status.contains("step_failing"), "{status}");
}
